package keyed_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/state"
)

// A shelf stands in for a task log: it has the files, and the chain of the last snapshot.
type shelf struct {
	files   map[changelog.ID][]byte
	chain   [][]byte
	writers uint32
	read    int // bytes
}

func (sh *shelf) source() changelog.Source {
	return changelog.Source{Fetch: func(f changelog.File, w io.Writer) error {
		n, err := w.Write(sh.files[f.ID])
		sh.read += n
		return err
	}}
}

// commit stores a snapshot, and at once removes the files that it does not need.
func (sh *shelf) commit(manifest []byte) {
	if needs, _ := changelog.NeedsOf(manifest); manifest[3] == 1 { // full
		sh.chain = nil
		maps.DeleteFunc(sh.files, func(id changelog.ID, _ []byte) bool { return !needs.Has(id) })
	}
	sh.chain = append(sh.chain, manifest)
}

// A shelved is a store with a changelog.
type shelved struct {
	*changelog.Log
	sh    *shelf
	store *state.Store
}

func (sh *shelf) begin(fileSize int, standby bool) *shelved {
	if sh.writers++; sh.files == nil {
		sh.files = map[changelog.ID][]byte{}
	}
	s := &shelved{changelog.New(changelog.Options{Incarnation: sh.writers, Writer: uint64(sh.writers), FileSize: fileSize}), sh, state.NewStore()}
	s.Attach((*keyed.Store)(s.store).InMemory(s.Log, standby))
	return s
}

func (s *shelved) upload() bool {
	up, ok := s.Next()
	if ok {
		s.sh.files[up.ID] = must.Get(io.ReadAll(must.Get(up.Open())))
		s.Stored()
	}
	return ok
}

// snapshot stores one, and the base that follows it.
func (s *shelved) snapshot() {
	s.Freeze(false)
	for must.Get(s.Work(1000, false)) || s.upload() {
	}
	s.sh.commit(s.Take())
}

func (s *shelved) restore() (bool, error) {
	return s.Restore(must.Get(changelog.Read(s.sh.chain)), s.sh.source())
}

// listing returns all that a user can tell of a map.
func listing[K state.Key, V comparable](m *state.Map[K, V]) string {
	var b strings.Builder
	for n, k, v := m.From(0); v != nil; n, k, v = m.From(n + 1) {
		found, _ := m.Get(k)
		fmt.Fprintln(&b, n, k, *v, found == *v)
	}
	return fmt.Sprintln(&b, m.Len(), m.NextNumber())
}

// Maps change while snapshots and bases are written. Each restore, cold or from a standby that lags,
// must give what the maps were when the last stored snapshot was frozen.
func TestLargeRestoresWhatWasFrozen(t *testing.T) {
	var bases, warm, reloads int
	for seed := range nightly.Seeds[uint64](40, 40) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r, sh := rand.New(rand.NewPCG(seed, 0)), new(shelf)
			keys, burst, fileSize := 200, 8, 512
			if seed%10 == 0 { // several pages
				keys, burst, fileSize = 12_000, 400, 8<<10
			}
			var s, standby *shelved
			var texts *state.Map[string, string]
			var counts *state.Map[int32, int64]
			begin := func() {
				s, standby = sh.begin(fileSize, false), sh.begin(fileSize, true)
				texts, counts = must.Get(state.Open[string, string](s.store, "texts")), must.Get(state.Open[int32, int64](s.store, "counts"))
				must.Get(state.Open[string, string](standby.store, "texts")) // its counts are opaque
			}
			begin()
			var frozen, stored string
			for step := range 2000 {
				switch n := r.IntN(300); {
				case n < 80:
					for range r.IntN(burst) {
						if k := r.IntN(keys); r.IntN(10) < 1+step/500%2*8 {
							texts.Delete(fmt.Sprint("key", k))
							counts.Delete(int32(-k))
						} else {
							texts.Put(fmt.Sprint("key", k), strings.Repeat("x", r.IntN(12)*r.IntN(14)))
							*counts.Entry(int32(-k))++
						}
					}
				case n < 190:
					must.Get(s.Work(1+r.IntN(6*burst), false))
				case n < 270:
					s.upload()
				case n < 290 && s.Ready():
					sh.commit(s.Take())
					stored, frozen = frozen, ""
				case n < 290 && frozen == "":
					s.Freeze(r.IntN(8) == 0)
					frozen = listing(texts) + listing(counts)
				case n < 290 || stored == "":
				case n < 297:
					must.Get(standby.restore())
				case n == 297 && r.IntN(4) == 0:
					s.Reset()
					frozen = ""
				case n > 297:
					old := standby
					begin()
					adopted := n == 299 && must.Get(s.Adopt(old.Log))
					if loaded := must.Get(s.restore()); !loaded {
						warm++
					} else if adopted {
						reloads++
					}
					if base, _ := s.Size(); base > 0 {
						bases++
					}
					if frozen = ""; listing(texts)+listing(counts) != stored {
						t.Fatalf("step %d: restored\n%.600s\nwant\n%.600s", step, listing(texts)+listing(counts), stored)
					}
				}
			}
		})
	}
	if bases == 0 || warm == 0 || reloads == 0 && nightly.Full() {
		t.Errorf("%d restores with a base, %d from a standby, %d in spite of one: want some of each", bases, warm, reloads)
	}
}

func TestLargeStaysInProportion(t *testing.T) {
	const keys, fileSize, whole = 20_000, 16 << 10, 20_000 * 106
	sh := new(shelf)
	s, standby := sh.begin(fileSize, false), sh.begin(fileSize, true)
	m := must.Get(state.Open[int, [100]byte](s.store, "m"))
	for k := range keys {
		m.Entry(k)
	}
	s.Freeze(true)
	for must.Get(s.Work(100, false)) { // nothing is uploaded
	}
	if _, pieces := s.Size(); pieces > 4*fileSize {
		t.Errorf("%d bytes wait in memory for their upload", pieces)
	}
	s.Reset()
	for round := range 100 {
		for k := range keys / 20 {
			m.Entry(k*20 + round%20)[0]++
		}
		s.snapshot()
		sh.read = 0
		if loaded := must.Get(standby.restore()); round > 0 && (loaded || sh.read > whole/15) {
			t.Fatalf("round %d: the standby has read %d bytes for a twentieth of %d", round, sh.read, whole)
		}
		if base, pieces := s.Size(); base+pieces > whole*17/10 {
			t.Fatalf("round %d: a restore reads %d and %d bytes of a state of %d", round, base, pieces, whole)
		}
	}
	for k := range keys - 10 {
		m.Delete(k)
	}
	s.snapshot()
	s.snapshot()
	if left := len(slices.Concat(slices.Collect(maps.Values(sh.files))...)); left > whole/5 {
		t.Errorf("%d bytes of files are left for ten entries", left)
	}
}

// A standby must not go on from a snapshot that the log has lost, though the pieces have the same numbers.
func TestLargeStandbyOfALostSnapshot(t *testing.T) {
	for more := range 2 {
		sh := new(shelf)
		s, standby := sh.begin(0, false), sh.begin(0, true)
		m, warm := must.Get(state.Open[int, int](s.store, "m")), must.Get(state.Open[int, int](standby.store, "m"))
		m.Put(1, 1)
		m.Put(2, 2)
		s.snapshot()
		m.Put(1, -1)
		s.snapshot()
		must.Get(standby.restore())

		sh.chain, s = sh.chain[:1], sh.begin(0, false)
		m = must.Get(state.Open[int, int](s.store, "m"))
		must.Get(s.restore())
		for range 1 + more {
			*m.Entry(2)++
			s.snapshot()
		}
		if must.Get(standby.restore()); listing(warm) != listing(m) {
			t.Errorf("the standby has\n%swant\n%s", listing(warm), listing(m))
		}
	}
}

func TestLargeChangesOfType(t *testing.T) {
	type old struct{ A int }
	type tagged struct {
		B int `askback:"A"`
	}
	type renamed struct{ B int }
	sh := new(shelf)
	s := sh.begin(64, false)
	must.Get(state.Open[int, old](s.store, "m")).Put(1, old{7})
	s.snapshot()

	s = sh.begin(64, false)
	must.Get(state.Open[int, renamed](s.store, "m"))
	if _, err := s.restore(); !errors.Is(err, state.ErrKind) {
		t.Errorf("a field is lost: %v", err)
	}
	s = sh.begin(64, false)
	must.Get(state.Open[int, tagged](s.store, "m"))
	must.Get(s.restore())
	s.snapshot()
	s.snapshot()

	s = sh.begin(64, false) // the tag may go, and the map may be opened late
	if must.Get(s.restore()); !slices.Equal(s.store.Unopened(), []string{"m"}) {
		t.Errorf("not open: %q", s.store.Unopened())
	}
	if v, _ := must.Get(state.Open[int, renamed](s.store, "m")).Get(1); v.B != 7 {
		t.Errorf("restored %+v", v)
	}
	for _, data := range sh.files {
		data[len(data)-1] ^= 2
	}
	if _, err := sh.begin(64, false).restore(); !errors.Is(err, changelog.ErrDamaged) {
		t.Errorf("a flipped bit: %v", err)
	}
}

func TestIncrementKeepsNumbersTaken(t *testing.T) {
	s, restored := state.NewStore(), state.NewStore()
	m := must.Get(state.Open[int, int](s, "m"))
	for range 2 {
		m.Put(1, 1)
		m.Delete(1)
		for s.Begin(false); !must.Get(s.Step(100)); {
		}
		if err := restored.Apply(s.Take()); err != nil {
			t.Fatal(err)
		}
	}
	if n := must.Get(state.Open[int, int](restored, "m")).NextNumber(); n != 2 {
		t.Errorf("the next number is %d, want 2", n)
	}
}
