package disk_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

type payload [100]byte

// payloadOf returns bytes that cannot be compressed.
func payloadOf(key int) (p payload) {
	var r rand.PCG
	r.Seed(uint64(key), 1)
	for i := range p {
		p[i] = byte(r.Uint64())
	}
	return p
}

// A ledger is a task with one map, of the payloads of the keys from 0 on.
type ledger struct {
	*task
	m *state.Map[int, payload]
}

func (j *job) ledger() ledger {
	k := j.start()
	return ledger{k, must.Get(state.Open[int, payload](k, "ledger"))}
}

func (l ledger) fill(n int) {
	for key := l.m.Len(); key < n; key++ {
		l.m.Put(key, payloadOf(key))
	}
}

func (l ledger) check(n int) {
	l.t.Helper()
	want := 0
	for key, v := range l.m.All() {
		if key != want || v != payloadOf(key) {
			l.t.Fatalf("entry %d is wrong, and has the key %d", want, key)
		}
		want++
	}
	if want != n || l.m.Len() != n {
		l.t.Fatalf("%d entries, and Len is %d: want %d", want, l.m.Len(), n)
	}
}

const based = 1000

// withBase has the job store a base of so many entries.
func (j *job) withBase() *job {
	l := j.ledger()
	l.fill(based)
	must.Do(j.t, l.snapshot())
	l.log.Close()
	return j
}

// recovers checks that a new incarnation has that base, and returns how many tables it has downloaded.
func (j *job) recovers() int64 {
	j.t.Helper()
	j.tables.Store(0)
	l := j.ledger()
	defer l.log.Close()
	must.Do(j.t, l.restore())
	l.check(based)
	return j.tables.Load()
}

func (j *job) glob(pattern string) []string {
	return must.Get(filepath.Glob(filepath.Join(j.dir, pattern)))
}

func (j *job) largest(pattern string) string {
	return slices.MaxFunc(j.glob(pattern), func(a, b string) int { return int(must.Get(os.Stat(a)).Size() - must.Get(os.Stat(b)).Size()) })
}

// damage changes a bit of a file in its place. A negative offset counts from the end.
func damage(t *testing.T, path string, at int64) {
	f := must.Get(os.OpenFile(path, os.O_RDWR, 0))
	size, b := must.Get(f.Stat()).Size(), []byte{0}
	at = (at%size + size) % size
	must.Get(f.ReadAt(b, at))
	must.Get(f.WriteAt([]byte{b[0] ^ 4}, at))
	must.Do(t, f.Close())
}

func wantLocal(t *testing.T, errs ...error) {
	t.Helper()
	for i, err := range errs {
		if !errors.Is(err, changelog.ErrLocal) || errors.Is(err, changelog.ErrDamaged) {
			t.Fatalf("error %d is %v: want a fault of the local disk", i, err)
		}
	}
}

func TestLocalFilesAreCheckedAndUsed(t *testing.T) {
	j := newJob(t, withCache(32<<10)).withBase()
	for name, harm := range map[string]func(string){
		"changed": func(path string) { damage(t, path, 5000) },
		"cut":     func(path string) { must.Do(t, os.Truncate(path, 100)) },
		"longer":  func(path string) { must.Do(t, os.Truncate(path, 1<<20)) },
		"removed": func(path string) { must.Do(t, os.Remove(path)) },
	} {
		if n := j.recovers(); n != 0 {
			t.Errorf("%d tables were downloaded, though all are there", n)
		}
		harm(j.largest("base/*.sst"))
		if name == "changed" { // it shows when the block is read
			l := j.ledger()
			must.Do(t, l.restore())
			wantLocal(t, try(func() { l.check(based) }))
			l.log.Close()
		}
		if j.recovers() != 1 {
			t.Errorf("a table that is %s was not downloaded", name)
		}
	}
}

func TestDamageUnderARunningTask(t *testing.T) {
	j, noticed := newJob(t, withCache(32<<10)).withBase(), 0
	for i := range int64(40) {
		l := j.ledger()
		if err := l.restore(); err != nil { // the damage before was not met
			wantLocal(t, err)
			must.Do(t, l.restore())
		}
		switch table := j.largest("work-*/*.sst"); {
		case i == 0:
			must.Do(t, os.Truncate(table, 9000))
		case i%2 == 0:
			damage(t, table, i*3001)
		default:
			damage(t, table, -i*i*2) // footer, index and filter
		}
		if err := try(func() { l.check(based) }); err != nil {
			wantLocal(t, err, l.log.Err(), l.snapshot(), try(func() { l.m.Get(-1) }))
			noticed++
		}
		l.log.Close()
	}
	must.Do(t, os.RemoveAll(filepath.Join(j.dir, "base", "trusted"))) // the last damage may not have been met
	if j.recovers(); noticed < 10 {
		t.Errorf("only %d damages were met", noticed)
	}
}

func TestDamagedTableIsNotStored(t *testing.T) {
	l := newJob(t, withCache(32<<10)).ledger()
	l.fill(based)
	l.freeze(true)
	<-l.woken
	damage(t, l.glob("work-*/*.sst")[0], 5000)
	var err error
	for err == nil && l.frozen {
		_, err = l.work(100)
	}
	wantLocal(t, err, l.log.Err())
}

func TestDirectories(t *testing.T) {
	j := newJob(t, withCache(32<<10))
	idle := j.start()
	must.Do(t, errors.Join(idle.snapshot(), j.start().restore()))
	if found := j.glob("*"); found != nil {
		t.Errorf("a task without maps has made %v", found)
	}
	must.Do(t, os.MkdirAll(filepath.Join(j.dir, "work-dead", "files"), 0o700))
	other := j.withBase().ledger()
	must.Do(t, other.restore())
	if j.recovers(); len(j.glob("work-*")) != 1 || j.glob("work-dead") != nil {
		t.Errorf("want only the directory of the running task: %v", j.glob("work-*"))
	}
	other.check(based)

	j.dir = filepath.Join(j.dir, "lock", "below a file")
	wantLocal(t, j.ledger().restore(), try(func() { j.ledger().fill(based) }))

	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	j.dir = ""
	if j.recovers(); len(must.Get(os.ReadDir(temporary))) > 0 {
		t.Error("a temporary directory is left")
	}
}

func TestNamesStayInTheDirectory(t *testing.T) {
	j := newJob(t, withCache(1))
	rest := []byte("\x04../x\x01y")
	j.files[changelog.ID{}] = rest
	for _, name := range []string{"", "../1.sst", "a/1.sst", `a\1.sst`, "..", "lock"} {
		f := changelog.InMemory(rest).File
		f.Name = name
		if _, err := (*keyed.Disk)(j.disk).Settings().Open(j.dir, "", []changelog.File{f}, j.source()); !errors.Is(err, changelog.ErrDamaged) || j.tables.Load() > 0 {
			t.Errorf("file %q: %v", name, err)
		}
	}
}
