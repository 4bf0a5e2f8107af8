package listing

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/base/delta"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
)

// layouts name the next object.
var layouts = map[string]func(*rand.Rand, time.Time) string{
	"ordered": func(r *rand.Rand, t time.Time) string { return fmt.Sprint(t.Format("20060102150405"), r.Uint32()) },
	"dated":   func(r *rand.Rand, t time.Time) string { return fmt.Sprint(t.Format("2006/01/02/"), r.Uint32()) },
	"random":  func(r *rand.Rand, _ time.Time) string { return fmt.Sprintf("%x", r.Uint64()) },
	"regions": func(r *rand.Rand, t time.Time) string {
		return fmt.Sprint(r.IntN(4), t.Format("/2006/01/02/1504-"), r.Uint32())
	},
}

// Objects arrive, also in bursts and under old times, and expire. The store fails, and tasks restart and rescale. Each
// object is read once.
func TestHistories(t *testing.T) {
	for seed := range nightly.Seeds[uint64](32, 3000) {
		name := slices.Sorted(maps.Keys(layouts))[seed%4]
		t.Run(fmt.Sprint(name, " seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			w := newWorld(t, 1+r.IntN(3))
			w.fails = func() bool { return r.IntN(200) == 0 }
			w.hasBirths = seed%16 >= 8
			w.restart()
			backdates := seed%8 >= 4
			for range 120 {
				switch r.IntN(30) {
				case 0:
					w.restart()
				case 1:
					w.rescale(1 + r.IntN(3))
				case 2:
					for range r.IntN(400) {
						w.put(layouts[name](r, w.now), 0)
					}
				case 3:
					expired := w.now.Add(-30 * time.Hour).UnixNano()
					maps.DeleteFunc(w.objects, func(_ string, o Object) bool {
						return o.Time < expired && w.read[o.ID] > 0
					})
				case 4, 5:
					if age := time.Duration(r.IntN(48*60)) * time.Minute; backdates {
						key := layouts[name](r, w.now.Add(-age))
						w.put(key, age)
					}
				}
				for range r.IntN(6) {
					w.put(layouts[name](r, w.now), 0)
				}
				w.round(time.Duration(1+r.IntN(3600)) * time.Second)
			}
			w.fails = func() bool { return false }
			w.settle()
			w.wantExact()
		})
	}
}

// A new object costs the same requests, and the same bytes in a snapshot's delta, with ten times the history. It is
// found in the next round.
func TestCostFollowsWhatIsNew(t *testing.T) {
	cost := func(old int) (requests, state int) {
		w := newWorld(t, 1)
		w.history("a/", old)
		w.history("b/", old)
		w.restart()
		w.requests = 0
		for i := range 80 {
			w.put(fmt.Sprint("ab"[i%2:][:1], w.now.Format("/2006/01/02/15-04-05")), 0)
			was := w.tasks[0].notes.Own
			w.round(10 * time.Second)
			w.wantExact()
			if i > 0 {
				state += len(delta.Append(nil, []byte(was), []byte(w.tasks[0].notes.Own)))
			}
		}
		return w.requests, state
	}
	fewRequests, fewState := cost(500)
	requests, state := cost(5000)
	if requests > fewRequests*3/2 || state > fewState*3/2 {
		t.Errorf("%d requests and %d bytes, against %d and %d", requests, state, fewRequests, fewState)
	}
}

func TestRandomNamesAreFoundInTheNextRound(t *testing.T) {
	defer func(was int) { pageSize = was }(pageSize)
	pageSize = 200 // ten random times often have no large step
	w, r := newWorld(t, 1), rand.New(rand.NewPCG(1, 0))
	for i := range 1000 {
		w.put(layouts["random"](r, w.now), time.Duration(i)*time.Hour)
	}
	w.settle()
	for range 50 {
		w.put(layouts["random"](r, w.now), 0)
		w.round(10 * time.Second)
		w.wantExact()
	}
}

func TestBacklogIsBoundedAndReadOldestFirst(t *testing.T) {
	w, r := newWorld(t, 1), rand.New(rand.NewPCG(1, 0))
	for i := range 2000 {
		w.put(layouts["random"](r, w.now), time.Duration(100+i)*time.Hour)
	}
	for len(w.read) < len(w.objects) {
		before := len(w.read)
		w.round(time.Second)
		if l := w.tasks[0].lister; l.countAhead() > 2*l.backlog() || len(w.read) == before {
			t.Fatalf("%d objects are ahead, and %d are read", l.countAhead(), len(w.read))
		}
		for _, o := range w.objects {
			if age := w.now.Sub(time.Unix(0, o.Time)); w.read[o.ID] > 0 && int(age.Hours()) < 2100-len(w.read) {
				t.Fatalf("one of the first %d objects is only %v old", len(w.read), age)
			}
		}
	}
	w.wantExact()
}

// Many objects appear with an old time, and more expire beside them.
func TestOldArrivals(t *testing.T) {
	for name, stop := range stops {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 2)
			w.history("", 500)
			maps.DeleteFunc(w.objects, func(key string, _ Object) bool { return key < "2025/12/25" })
			for i := range 100 {
				w.put(fmt.Sprint("2025/12/20/05-", i), 400*time.Hour)
			}
			w.put("2025/12/26/06", 0) // it is written again
			stop(w)
			w.settle()
			w.wantExact()
		})
	}
}

var stops = map[string]func(*world){
	"running": func(*world) {},
	"restart": (*world).restart,
	"rescale": func(w *world) { w.rescale(3) },
}

// The note follows the objects that exist, also if the task never runs for a whole day.
func TestLedgerForgetsWhatIsGone(t *testing.T) {
	w := newWorld(t, 1)
	for day := range 40 {
		expired := w.now.Add(-5 * 24 * time.Hour).UnixNano()
		maps.DeleteFunc(w.objects, func(_ string, o Object) bool { return o.Time < expired })
		for i := range 40 {
			w.put(fmt.Sprint(1000+day, "/", i), 0)
		}
		for range 4 {
			w.restart()
			w.round(6 * time.Hour)
			w.round(time.Minute)
		}
	}
	w.wantExact()
	if n := len(w.tasks[0].lister.ledger.stored) / entryBytes; n > 2*len(w.objects) {
		t.Errorf("the ledger has %d entries for %d objects", n, len(w.objects))
	}
}

// storedBy04 gives each task the note with which release 0.4 has folded all objects.
func (w *world) storedBy04() {
	for i, t := range w.tasks {
		var s summary
		for _, o := range w.objects {
			s.cursor, s.born = later(s.cursor, o.stamp()), max(s.born, o.Born)
			s.digest.add(o.fingerprint())
		}
		b := []byte{cursorNote, byte(i), byte(len(w.tasks)), 0, 0, 0, 1, 0}
		b = append(stored.AppendText(b, s.cursor.key), 0)
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(len(w.objects))), uint64(len(w.objects)))
		for _, t := range s.times() {
			b = binary.AppendVarint(b, *t)
		}
		b = must.Get(binary.Append(b, binary.LittleEndian, s.digest))
		t.known, t.notes = map[ID]bool{}, source.Notes{Own: string(b)}
	}
	w.restart()
}

func TestCursorsOfRelease04(t *testing.T) {
	for name, stop := range stops {
		for _, hasBirths := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", births ", hasBirths), func(t *testing.T) {
				w := newWorld(t, 2)
				w.hasBirths = hasBirths
				w.restart()
				w.history("", 300)
				w.storedBy04()
				w.put("new", 0)
				w.put("2025/12/25/late", 200*time.Hour)
				stop(w)
				w.round(time.Minute)
				if (w.refusal == nil) != hasBirths { // a birth tells that a file is new
					t.Fatalf("the refusal is %v", w.refusal)
				}
				if !hasBirths {
					w.refusal = nil
					w.put("2025/12/25/late", 0)
				}
				w.round(time.Minute)
				w.restart()
				w.settle()
				w.wantExact()
				if left := len(w.tasks[0].notes.Inherited); left > 0 {
					t.Errorf("%d notes are still inherited", left)
				}
			})
		}
	}
}

// One old task was ahead of the other, and has folded objects that the other has not read.
func TestRescaleWithALaggingTask(t *testing.T) {
	w := newWorld(t, 2)
	w.hasBirths = true
	w.restart()
	w.history("", 200)
	lagging := *w.tasks[1]
	lagging.known = maps.Clone(lagging.known)
	read := maps.Clone(w.read)
	w.now = w.now.Add(300 * time.Hour)
	w.history("", 300)
	*w.tasks[1] = lagging
	maps.DeleteFunc(w.read, func(id ID, _ int) bool { return source.Owner(id.Key, 2) == 1 && read[id] == 0 })
	w.rescale(1)
	w.round(time.Minute)
	w.put(w.now.Add(-100*time.Hour).Format("2006/01/02/15-late"), 100*time.Hour)
	w.settle()
	w.wantExact()
}

func TestAnotherFolderHasNoCursor(t *testing.T) {
	w := newWorld(t, 1)
	w.config.Folder = "b/"
	w.restart()
	w.history("b/", 200)
	w.put("a/old", 1000*time.Hour)
	for i := range 100 {
		w.put(fmt.Sprint("c/", i), 1000*time.Hour)
	}
	w.config.Folder = ""
	w.restart()
	w.settle()
	w.wantExact()
}

// SeaweedFS lists a folder before a sibling whose name goes on with a dot.
func TestStoreOfAnotherOrder(t *testing.T) {
	w := newWorld(t, 2)
	w.order = func(a, b string) int { return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/")) }
	w.history("", 300)
	for i := range 20 {
		w.put(w.now.Add(-time.Duration(i)*24*time.Hour).Format("2006/01/02.txt"), 0)
		w.settle()
		w.restart()
	}
	w.wantExact()
}

func TestDamagedNoteIsRefused(t *testing.T) {
	w := newWorld(t, 1)
	w.history("", 100)
	note := w.tasks[0].notes.Own
	for n := 1; n < len(note); n++ {
		if _, err := decodeNote(note[:n], ""); err == nil {
			t.Fatalf("%d of %d bytes are accepted", n, len(note))
		}
	}
}

// Stored digests depend on it.
func TestFingerprintStays(t *testing.T) {
	if got := (ID{"logs/a", "etag"}).fingerprint().term(); got != 0x4bfe790a39e30001 {
		t.Errorf("the term is %#x", got)
	}
}

// Old files are copied in with their times. The task reads them oldest first, which is not the order of their births.
func TestLateFilesWaitForTheirTurn(t *testing.T) {
	w := newWorld(t, 1)
	w.hasBirths = true
	w.restart()
	w.history("", 200)
	for i := range 3 * w.config.Most {
		w.now = w.now.Add(time.Millisecond)
		w.put(fmt.Sprint("2025/12/25/05-", 100+i), time.Duration(1000+i%10)*time.Hour)
	}
	for range 5 {
		w.tasks[0].lister.markAllDue() // as for a file that waits
		w.round(time.Second)
	}
	w.settle()
	w.wantExact()
}

func TestOldFileUnderANewName(t *testing.T) {
	for name, stop := range stops {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1)
			w.hasBirths = true
			w.restart()
			w.history("in/", 200)
			o := w.objects[w.now.Add(-150*time.Hour).Format("in/2006/01/02/15")]
			delete(w.objects, o.Key)
			o.Key = "old/renamed"
			w.objects[o.Key], w.read[o.ID] = o, 1
			stop(w)
			for range 4 {
				w.settle()
			}
			w.wantExact()
			o.Version = "touched"
			if !w.tasks[0].lister.Rewritten(&o) {
				t.Error("a change of the file is not noticed")
			}
		})
	}
}

// After a burst the newest names stay.
func TestNewestNamesStay(t *testing.T) {
	w := newWorld(t, 1)
	for i := range 100 {
		w.put(fmt.Sprint(1000+i), 0)
		w.round(5 * time.Minute / 2)
		if known := len(w.tasks[0].known); i > w.config.Most && known < w.config.Most/10 {
			t.Fatalf("after %d objects the task knows %d", i+1, known)
		}
	}
}

func TestListingLacksObjectsForAWhile(t *testing.T) {
	for _, hasBirths := range []bool{false, true} {
		w := newWorld(t, 1)
		w.hasBirths = hasBirths
		w.history("", 200)
		all := w.objects
		w.objects = map[string]Object{}
		w.round(25 * time.Hour)
		w.objects = all
		w.settle()
		w.wantExact()
	}
}
