package bench

import (
	"encoding/binary"
	"time"

	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// A record of the input is a key and two flags.
const (
	reportFlag = 1 << 31 // the job emits its checksum
	insertFlag = 1 << 30 // the key is new, so the job need not read it
	keyMask    = insertFlag - 1
)

const (
	stateJob    = "state"
	keyedStep   = "update"
	commitEvery = 2 * time.Millisecond
)

var keyedTask = msgid.Alias{Operator: keyedStep}

// state returns the topology that updates values by key. State.java is Flink's.
func (j job) state() topology.Topology {
	t := stream.New(stateJob)
	records := stream.KeyBy(stream.From(t, "keys", fromObserver(j.Server)), func(record int64) int64 { return record & keyMask })
	sums := stream.Process(keyedStep, func() *updater { return new(updater) }, stream.OnKeyed(records, (*updater).update)).Parallel(1)
	stream.To(sums.Global(), "results", toObserver(j.Server, commitEvery, checksum.result))
	if j.Budget > 0 {
		sums.OnDisk(disk.New(j.Budget))
	}
	if j.Standby {
		t.Standby()
	}
	return t
}

// A value is words that follow from its key and its version and do not compress, and that version.
type value [8*words + 4]byte

const (
	words     = 12
	entrySize = 8 + int64(len(value{})) // bytes of a key and its value
)

func word(key, version uint32, i int) uint64 {
	return mix(uint64(key)<<34 + uint64(version)<<4 + uint64(i))
}

// mix maps no two numbers to the same.
func mix(x uint64) uint64 {
	x *= 0x9e3779b97f4a7c15
	x = (x ^ x>>32) * 0xd6e8feb86659fd93
	return x ^ x>>32
}

// rewrite makes a value its next version, and returns the sum of the words that it had.
func (v *value) rewrite(key uint32) (read uint64) {
	version := binary.LittleEndian.Uint32(v[8*words:]) + 1
	binary.LittleEndian.PutUint32(v[8*words:], version)
	for i := range words {
		read += binary.LittleEndian.Uint64(v[8*i:])
		binary.LittleEndian.PutUint64(v[8*i:], word(key, version, i))
	}
	return read
}

// A checksum counts records, and has a digest of the values that they found.
type checksum struct {
	Records int64
	Digest  uint64
}

func (t *checksum) add(read uint64) { t.Records, t.Digest = t.Records+1, mix(t.Digest+read) }

func (t checksum) result() triple {
	return triple{uint32(t.Records >> 32), uint32(t.Records), uint32(t.Digest)}
}

type updater struct {
	values   *stream.State[int64, value]
	checksum checksum
}

// Open opens the state.
func (u *updater) Open(ctx *stream.Context) (err error) {
	u.values, err = stream.OpenState[int64, value](ctx, "values")
	return err
}

func (u *updater) update(_ *stream.Context, record int64, out func(checksum)) error {
	if key := record & keyMask; record&insertFlag != 0 {
		var v value
		u.checksum.add(v.rewrite(uint32(key)))
		u.values.Put(key, v)
	} else {
		u.checksum.add(u.values.At(key).rewrite(uint32(key)))
	}
	if record&reportFlag != 0 {
		out(u.checksum)
	}
	return nil
}

// Snapshot implements bolt.Snapshotter.
func (u *updater) Snapshot() ([]byte, error) { return binary.Append(nil, binary.BigEndian, u.checksum) }

// Restore implements bolt.Snapshotter.
func (u *updater) Restore(data []byte) error {
	_, err := binary.Decode(data, binary.BigEndian, &u.checksum)
	return err
}
