package natstest

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/must"
)

// A Damage returns what becomes of a block of messages. At is where a text of one of them begins, and
// start is where the record of that message does.
type Damage func(block []byte, start, at int) []byte

// FlipData flips a bit of the message. The server passes over it, and goes on counting it.
func FlipData(block []byte, _, at int) []byte {
	block[at] ^= 1
	return block
}

// FlipLength flips a bit of the record's length. The server cuts the block there when it reads it.
func FlipLength(block []byte, start, _ int) []byte {
	block[start+3] ^= 64
	return block
}

// Tear cuts the block within the message, as a power cut may.
func Tear(block []byte, _, at int) []byte { return block[:at] }

// Spoil damages the last message of a stream that has a text. Dir is the store of a server that is stopped.
func Spoil(t testing.TB, dir, stream, text string, damage Damage) {
	t.Helper()
	blocks := must.Get(filepath.Glob(filepath.Join(streamDir(dir, stream), "*.blk")))
	for _, path := range blocks {
		block := must.Get(os.ReadFile(path))
		at := bytes.LastIndex(block, []byte(text))
		if at >= 0 {
			must.Do(t, os.WriteFile(path, damage(block, recordAt(block, at), at), 0o600))
			return
		}
	}
	t.Fatalf("no block of stream %s has %q", stream, text)
}

// ForgetIndex leaves a stream as a server does that was killed: at its next start it checks each message.
func ForgetIndex(t testing.TB, dir, stream string) {
	t.Helper()
	must.Do(t, os.Remove(filepath.Join(streamDir(dir, stream), "index.db")))
}

func streamDir(dir, stream string) string {
	return filepath.Join(dir, "jetstream", "$G", "streams", stream, "msgs")
}

// recordAt returns where the record begins that holds a byte of a block. Each begins with its length.
func recordAt(block []byte, at int) (start int) {
	const hasHeaders = 1 << 31
	for {
		length := int(binary.LittleEndian.Uint32(block[start:]) &^ hasHeaders)
		if start+length > at {
			return start
		}
		start += length
	}
}

// Lead makes a server the leader of a stream, and waits until all replicas are up to date.
func (c *Cluster) Lead(nc *nats.Conn, stream string, i int) {
	c.t.Helper()
	name := c.members[i].Name
	stepDown := fmt.Appendf(nil, `{"placement":{"preferred":%q}}`, name)
	await(c.t, name+" does not lead stream "+stream, func() bool {
		var info jetstream.StreamInfo
		reply, err := nc.Request("$JS.API.STREAM.INFO."+stream, nil, time.Second)
		if err != nil || json.Unmarshal(reply.Data, &info) != nil || !allCurrent(info.Cluster) {
			return false
		}
		if info.Cluster.Leader == name {
			return true
		}
		_, _ = nc.Request("$JS.API.STREAM.LEADER.STEPDOWN."+stream, stepDown, time.Second) // the next round tells
		return false
	})
}

// Spoil restarts a server, and meanwhile damages its copy of a stream's last message with each text.
func (c *Cluster) Spoil(nc *nats.Conn, i int, stream string, damage Damage, texts ...string) {
	c.t.Helper()
	c.Lead(nc, stream, i) // so it has all messages
	c.Lead(nc, stream, (i+1)%len(c.members))
	c.Stop(i)
	for _, text := range texts {
		Spoil(c.t, c.members[i].Dir, stream, text, damage)
	}
	c.Start(i)
}

func allCurrent(group *jetstream.ClusterInfo) bool {
	behind := func(peer *jetstream.PeerInfo) bool { return !peer.Current || peer.Offline }
	return group != nil && group.Leader != "" && !slices.ContainsFunc(group.Replicas, behind)
}
