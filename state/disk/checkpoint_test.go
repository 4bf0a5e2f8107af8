package disk_test

import (
	"errors"
	"io"
	"maps"
	"os"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

// grow adds entries up to n, with a snapshot after each hundred, and does all work that follows.
func (l ledger) grow(n int) {
	for l.m.Len() < n {
		l.fill(min(n, l.m.Len()+100))
		must.Do(l.t, l.snapshot())
		for must.Get(l.work(4096)) {
		}
	}
}

// checkpointed returns a job of so many entries, with a long changelog and local checkpoints.
func checkpointed(t *testing.T, n int) *job {
	j := newJob(t, withCache(4<<20)) // no base is due while it caches all entries
	j.blocks = true
	l := j.ledger()
	l.grow(n)
	l.log.Close()
	return j
}

// restores checks a new incarnation of n entries, and returns how many bytes it has read from the log.
func (j *job) restores(n int) int64 {
	j.t.Helper()
	l, read := j.ledger(), new(atomic.Int64)
	defer l.log.Close()
	from := j.source()
	from.Fetch = func(f changelog.File, w io.Writer) error { read.Add(f.Size); return j.source().Fetch(f, w) }
	must.Get(l.log.Restore(must.Get(changelog.Read(j.chain)), from))
	l.check(n)
	return read.Load()
}

func TestRestoreReadsLittleAtAnySize(t *testing.T) {
	for _, n := range []int{1000, 8000} {
		j := checkpointed(t, n)
		if read := j.restores(n); read > 600*int64(len(payload{})+20) {
			t.Errorf("%d entries: it has read %d bytes", n, read)
		}
		if lists := j.glob("base/*.list"); len(lists) > 2 {
			t.Errorf("checkpoints are left: %v", lists)
		}
		if j.dir = t.TempDir(); j.restores(n) < int64(n*len(payload{})) {
			t.Errorf("%d entries: the log does not have them all", n)
		}
	}
}

func TestHarmedCheckpointIsPassedOver(t *testing.T) {
	const n = 2000
	for pattern, harm := range map[string]func(string){
		"base/*.list": func(path string) { damage(t, path, 100) },
		"base/0*list": func(path string) { must.Do(t, os.Truncate(path, 3)) },
		"base/*.sst":  func(path string) { must.Do(t, os.Remove(path)) },
		"base/*-*sst": func(path string) { damage(t, path, -30) },
	} {
		j := checkpointed(t, n)
		for _, path := range j.glob(pattern) {
			harm(path)
		}
		if j.restores(n) < n*int64(len(payload{})) {
			t.Errorf("%s: the harm was not met", pattern)
		}
	}
}

func TestWrongProgramLeavesTheCheckpoints(t *testing.T) {
	j := checkpointed(t, 2000)
	before, k := j.restores(2000), j.start()
	must.Get(state.Open[string, payload](k, "ledger"))
	if err := k.restore(); !errors.Is(err, state.ErrKind) {
		t.Fatalf("got %v", err)
	}
	if k.log.Close(); j.restores(2000) != before {
		t.Error("they are gone")
	}
}

// The log goes back to each of its snapshots, and goes on in another way, while the host keeps its files.
func TestCheckpointOfAnotherHistoryIsNotUsed(t *testing.T) {
	for back := 100; back <= 800; back += 100 {
		j := newJob(t, withCache(4<<20))
		j.blocks = true
		l := j.ledger()
		l.grow(back)
		chain, files, host := slices.Clone(j.chain), maps.Clone(j.files), j.dir
		for range 6 { // while a checkpoint is written too
			l.m.Put(-1-l.m.Len(), payload{})
			l.m.Put(0, payload{})
			for key := range 100 {
				l.m.Entry(key)
			}
			must.Do(t, l.snapshot())
		}
		l.log.Close()
		j.chain, j.files, j.dir = chain, files, t.TempDir()
		other := j.ledger()
		must.Do(t, other.restore())
		other.grow(back + 900)
		j.dir = host
		j.restores(back + 900)
	}
}

// A checkpoint may have changes of the next snapshot. If that is never stored, it does not count.
func TestCheckpointNeedsTheNextSnapshot(t *testing.T) {
	j := newJob(t, withCache(4<<20))
	j.blocks = true
	l := j.ledger()
	for len(j.glob("base/*.list")) == 0 {
		n := l.m.Len() + 100
		l.fill(n)
		must.Do(t, l.snapshot())
		chain, files := slices.Clone(j.chain), maps.Clone(j.files)
		l.m.Put(0, payload{})
		for must.Get(l.work(4096)) {
		}
		l.m.Put(0, payloadOf(0))
		l.fill(n + 1)
		must.Do(t, l.snapshot())
		l.log.Close()
		(&job{t: t, disk: j.disk, dir: j.dir, fileSize: j.fileSize, chain: chain, files: files, writers: 1000}).restores(n)
		l = j.ledger()
		must.Do(t, l.restore())
	}
}

// lasting returns a restored task whose tables come when a gate is closed, unless it gives an error.
func (j *job) lasting(gate chan error) ledger {
	j.dir = j.t.TempDir()
	l, files := j.ledger(), maps.Clone(j.files)
	must.Get(l.log.Restore(must.Get(changelog.Read(j.chain)), changelog.Source{Ahead: 2, Wake: l.wake, Fetch: func(f changelog.File, w io.Writer) error {
		if f.Name != "" && f.Size > 4000 { // not that with the list of maps
			if err := <-gate; err != nil {
				return err
			}
		}
		_, err := w.Write(files[f.ID])
		return err
	}}))
	return l
}

func TestHostBeginsBeforeItHasItsTables(t *testing.T) {
	j, gate := newJob(t, withCache(32<<10)).withBase(), make(chan error)
	l := j.lasting(gate)
	if l.m.Len() != based || len(j.glob("base/*.sst")) > 1 {
		t.Errorf("%d entries, and the tables %v", l.m.Len(), j.glob("base/*.sst"))
	}
	close(gate)
	l.check(based)
	if l.log.Close(); j.recovers() != 0 {
		t.Error("it has not kept the tables")
	}
}

func TestFailedDownloadIsNoFaultOfTheDisk(t *testing.T) {
	gate, lost := make(chan error, 100), errors.New("the log has lost the file")
	l := newJob(t, withCache(32<<10)).withBase().lasting(gate)
	for range cap(gate) {
		gate <- lost
	}
	<-l.woken
	if err := try(func() { l.check(based) }); !errors.Is(err, lost) || errors.Is(err, changelog.ErrLocal) || !errors.Is(l.snapshot(), lost) {
		t.Errorf("got %v", err)
	}
}

// A new base lists tables that are still on their way.
func TestBaseOfTablesThatAreStillToCome(t *testing.T) {
	j, gate := newJob(t, withCache(32<<10)).withBase(), make(chan error)
	l := j.lasting(gate)
	l.log.Reset()
	l.freeze(true)
	<-l.woken
	for close(gate); l.frozen; {
		must.Get(l.work(4096))
	}
	if j.dir = t.TempDir(); j.recovers() == 0 || (*keyed.Store)(l.Store).DiskBytes() == 0 {
		t.Error("there are no tables")
	}
}
