package disk_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
	"github.com/askback/askback/state/disk"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// withCache returns a disk whose entries take so many bytes of memory.
func withCache(bytes int64) *state.Disk {
	d := disk.New(keyed.LeastMemory)
	(*keyed.Disk)(d).Settings().Cache = bytes
	(*keyed.Disk)(d).Settings().Strict = bytes == 1
	return d
}

// A job is what outlives the incarnations of a task: its directory, and what its log holds.
type job struct {
	t        testing.TB
	disk     *state.Disk // nil: in memory
	dir      string
	fileSize int
	blocks   bool // its tasks wait for their bases, and are not woken

	files   map[changelog.ID][]byte // nil: they are thrown away
	chain   [][]byte
	writers uint64

	uploaded int64        // bytes
	tables   atomic.Int64 // how many were downloaded
}

func newJob(t testing.TB, d *state.Disk) *job {
	return &job{t: t, disk: d, dir: t.TempDir(), fileSize: 16 << 10, files: map[changelog.ID][]byte{}}
}

// A task drives a store and its log as the runtime does.
type task struct {
	*job
	*state.Store
	log          *changelog.Log
	woken        chan struct{}
	frozen, full bool
}

func (j *job) start() *task { return j.startAs(false) }

func (j *job) startAs(standby bool) *task {
	j.writers++
	k := &task{job: j, Store: state.NewStore(), woken: make(chan struct{}, 1)}
	k.log = changelog.New(changelog.Options{Incarnation: uint32(j.writers), Writer: j.writers, FileSize: j.fileSize})
	if j.disk == nil {
		k.log.Attach((*keyed.Store)(k.Store).InMemory(k.log, standby))
	} else {
		at := keyed.Place{Dir: j.dir}
		if !j.blocks {
			at.Wake = k.wake
		}
		k.log.Attach((*keyed.Store)(k.Store).OnDisk((*keyed.Disk)(j.disk), at, k.log))
	}
	j.t.Cleanup(k.log.Close)
	return k
}

func (k *task) wake() {
	select {
	case k.woken <- struct{}{}:
	default:
	}
}

func (j *job) source() changelog.Source {
	return changelog.Source{Ahead: 2, Fetch: func(f changelog.File, w io.Writer) error {
		data, ok := j.files[f.ID]
		if !ok {
			return fmt.Errorf("file %v is not stored", f.ID)
		}
		if f.Name != "" {
			j.tables.Add(1)
		}
		_, err := w.Write(data)
		return err
	}}
}

func (k *task) restore() error {
	_, err := k.log.Restore(must.Get(changelog.Read(k.chain)), k.source())
	return err
}

func (k *task) freeze(full bool) { k.frozen, k.full = true, k.log.Freeze(full) }

// work goes on a little, and stores the snapshot if it is ready.
func (k *task) work(budget int) (worked bool, err error) {
	if worked, err = k.log.Work(budget, false); err != nil {
		return false, err
	}
	if up, ok := k.log.Next(); ok {
		if err := k.upload(up); err != nil {
			return false, err
		}
		k.uploaded += k.log.Stored()
		worked = true
	}
	if !k.log.Ready() {
		return worked, nil
	}
	keyed := k.log.Take()
	if k.frozen = false; k.full {
		needs, _ := changelog.NeedsOf(keyed)
		maps.DeleteFunc(k.files, func(id changelog.ID, _ []byte) bool { return !needs.Has(id) })
		k.chain = nil
	}
	k.chain = append(k.chain, keyed)
	return true, nil
}

func (j *job) upload(up changelog.Upload) error {
	r, err := up.Open()
	if err != nil {
		return err
	}
	if j.files == nil {
		_, err = io.Copy(io.Discard, r)
	} else {
		j.files[up.ID] = make([]byte, up.Size)
		_, err = io.ReadFull(r, j.files[up.ID])
	}
	return errors.Join(err, r.Close())
}

func (k *task) snapshot() error {
	for k.freeze(false); k.frozen; {
		if worked, err := k.work(4096); err != nil {
			return err
		} else if !worked {
			<-k.woken
		}
	}
	return nil
}

// try returns the error with which a method of a map has panicked.
func try(f func()) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = r.(error)
		}
	}()
	f()
	return nil
}
