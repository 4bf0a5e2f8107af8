package disk_test

import (
	"encoding/binary"
	"runtime"
	"strings"
	"testing"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
	"github.com/askback/askback/state/disk"
)

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// No snapshot comes between the calls, and most of the memory is what values refer to.
func TestMemoryWithinOneCall(t *testing.T) {
	const entries = 3000
	j := newJob(t, disk.New(keyed.LeastMemory))
	j.fileSize = 256 << 10
	k := j.start()
	lists := must.Get(state.Open[int, []string](k, "lists"))
	sets := must.Get(state.Open[int, map[int]*string](k, "sets"))
	must.Do(t, k.snapshot())
	before := liveHeap()
	within := func(what string) {
		t.Helper()
		if grown := liveHeap() - before; grown > j.disk.Memory() {
			t.Errorf("%s: the heap has grown by %d bytes", what, grown)
		}
	}
	for key := range entries {
		lists.Entry(key)
	}
	for key := range entries {
		for range 4 {
			v := lists.Entry(key)
			*v = append(*v, strings.Repeat("x", 3000))
		}
	}
	within("values that grow")
	for key := range entries {
		sets.Put(key, map[int]*string{1: new(strings.Repeat("x", 10_000))})
	}
	within("new values of another map")
	w := (*keyed.Map)(lists).Watch(nil)
	if w.Begin(); !w.Round(func(keyed.Row, bool) bool { return true }) || w.Pending() != 0 {
		t.Errorf("%d entries are pending", w.Pending())
	}
	within("a watch")
}

func TestWhatIsRead(t *testing.T) {
	l := newJob(t, withCache(512<<10)).ledger()
	l.fill(20_000)
	r := (*keyed.Map)(l.m)
	reads := func(what string, want uint64, do func()) {
		t.Helper()
		before := r.Misses()
		if do(); r.Misses()-before != want {
			t.Errorf("%s: %d reads, want %d", what, r.Misses()-before, want)
		}
	}
	use := func() {
		l.m.Entry(7)[0]++
		l.m.Get(3)
		l.m.Get(1 << 30)
	}
	r.FetchIDs([]uint64{1 << 30}) // a read, unless the filter knows it
	reads("Fetch", 2, func() { r.FetchIDs([]uint64{7, 1 << 30, 3, 7}) })
	for key := range 10_000 {
		if l.m.Get(100 + key); key%100 == 0 {
			reads("hot keys among cold ones", 0, use)
		}
	}
	if n := testing.AllocsPerRun(10_000, use); n > 0 {
		t.Errorf("cached keys: %v allocations", n)
	}
}

// A spanning engine counts the entry numbers that its scans pass.
type spanning struct {
	keyed.Engine
	passed *uint64
}

func (s spanning) Scan(from, to []byte, yield func(key, value []byte) bool) {
	if from[1] != 'i' { // of the filter
		s.Engine.Scan(from, to, yield)
		return
	}
	number := func(row []byte) uint64 { return binary.BigEndian.Uint64(row[len(row)-8:]) }
	end := number(to)
	s.Engine.Scan(from, to, func(key, value []byte) bool {
		more := yield(key, value)
		if !more {
			end = number(key)
		}
		return more
	})
	*s.passed += end - number(from)
}

// So it is behind an entry that stays.
func TestQueuePassesItsTombstonesOnce(t *testing.T) {
	const entries = 5000
	d, passed := withCache(32<<10), uint64(0)
	open := (*keyed.Disk)(d).Settings().Open
	(*keyed.Disk)(d).Settings().Open = func(dir, label string, base []changelog.File, from changelog.Source) (keyed.Engine, error) {
		e, err := open(dir, label, base, from)
		return spanning{e, &passed}, err
	}
	l := newJob(t, d).ledger()
	for l.fill(entries); l.m.Len() > 1; {
		n, _, _ := l.m.From(0)
		_, key, _ := l.m.From(n + 1)
		l.m.Delete(key)
	}
	if passed > 10*entries {
		t.Errorf("scans have passed %d numbers", passed)
	}
}

func TestChangelogStaysShort(t *testing.T) {
	j := newJob(t, withCache(32<<10))
	j.blocks = true
	l := j.ledger()
	l.fill(based)
	for round := range 20 {
		for key := range based {
			l.m.Entry(key)
		}
		must.Do(t, l.snapshot())
		for must.Get(l.work(4096)) {
		}
		if _, pieces := l.log.Size(); pieces > 5*based*int64(len(payload{})) {
			t.Fatalf("round %d: a restore would replay %d bytes", round, pieces)
		}
	}
	l.recovers()
}
