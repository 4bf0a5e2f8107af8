package listing

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/connector/source"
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
// object is read once; only one with an old time may be reported instead.
func TestHistories(t *testing.T) {
	for seed := range nightly.Seeds[uint64](32, 3000) {
		name := slices.Sorted(maps.Keys(layouts))[seed%4]
		t.Run(fmt.Sprint(name, " seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			w := newWorld(t, 1+r.IntN(3))
			w.fails = func() bool { return r.IntN(200) == 0 }
			w.hasBirths = seed%16 >= 8
			backdates, backdated := seed%8 >= 4, map[string]bool{}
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
						return o.Time < expired && w.read[o.ID] > 0 && !backdates
					})
				case 4, 5:
					if age := time.Duration(r.IntN(48*60)) * time.Minute; backdates {
						key := layouts[name](r, w.now.Add(-age))
						w.put(key, age)
						backdated["missed "+key] = true
					}
				}
				for range r.IntN(6) {
					w.put(layouts[name](r, w.now), 0)
				}
				w.round(time.Duration(1+r.IntN(3600)) * time.Second)
			}
			w.fails = func() bool { return false }
			w.settle()
			if !backdates {
				w.wantExact()
			}
			for _, wrong := range w.wrong() {
				if !backdated[wrong] || len(w.warnings) == 0 {
					t.Fatalf("%s; warnings %q", wrong, w.warnings)
				}
			}
		})
	}
}

// A new object costs the same with ten times the history, and is found in the next round.
func TestCostFollowsWhatIsNew(t *testing.T) {
	cost := func(old int) (requests, state int) {
		w := newWorld(t, 1)
		w.history("a/", old)
		w.history("b/", old)
		w.restart()
		w.requests = 0
		for i := range 80 {
			w.put(fmt.Sprint("ab"[i%2:][:1], w.now.Format("/2006/01/02/15-04-05")), 0)
			w.round(10 * time.Second)
			w.wantExact()
		}
		return w.requests, len(w.tasks[0].notes.Own)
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

func TestArrivalsBehindTheCursor(t *testing.T) {
	const old = 400 * time.Hour
	late := func(w *world, n int) {
		for i := range n {
			w.put(fmt.Sprint("2025/12/20/05-", i), old)
		}
	}
	for name, test := range map[string]func(*world){
		"many are read while it runs, also if others expire": func(w *world) {
			late(w, 100)
			delete(w.objects, "2025/12/20/06")
			w.settle()
			w.wantExact()
		},
		"one is read after a stop": func(w *world) {
			late(w, 1)
			w.restart()
			w.settle()
			w.wantExact()
		},
		"many are reported after a stop, and the remedy works": func(w *world) {
			late(w, 100)
			w.restart()
			w.settle()
			w.wantWarning("were not there before the restart")
			for _, wrong := range w.wrong() {
				w.put(strings.TrimPrefix(wrong, "missed "), 0)
			}
			w.settle()
			w.wantWarning("was read before, or was reported")
			w.wantExact()
		},
		"one is reported after a rescale": func(w *world) {
			late(w, 1)
			w.rescale(2)
			w.settle()
			w.wantWarning("1 or more were not there")
		},
		"an old key is written again": func(w *world) {
			w.put("2025/12/20/06", 0)
			w.settle()
			w.wantWarning("2025/12/20/06 was read before")
			w.wantExact()
		},
		"a wider choice is reported": func(w *world) {
			late(w, 1)
			maps.DeleteFunc(w.objects, func(key string, _ Object) bool { return len(key) == len("2025/12/20/06") })
			w.config.Choice = "another"
			w.restart()
			w.round(time.Second)
			if len(w.wrong()) > 0 {
				w.wantWarning("were not selected")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1)
			w.history("", 500)
			test(w)
		})
	}
}

// One old task was ahead of the other, so the new task has cursors that are behind those of an inherited note.
func TestArrivalsWhileNotesAreInherited(t *testing.T) {
	for name, test := range map[string]struct {
		age        time.Duration
		restart    bool
		isReported bool
	}{
		"between the cursors":                 {age: 100 * time.Hour, isReported: true},
		"between the cursors, with a restart": {age: 100 * time.Hour, isReported: true, restart: true},
		"behind both":                         {age: 450 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 2)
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

			key := w.now.Add(-test.age).Format("2006/01/02/15-late")
			for source.Owner(key, 2) != 0 {
				key += "r"
			}
			w.put(key, test.age)
			if test.restart {
				w.restart()
			}
			w.settle()
			if test.isReported {
				w.wantWarning("1 or more were not there")
				w.put(key, 0)
				w.settle()
				w.wantWarning("was read before, or was reported")
			}
			w.wantExact()
			if left := len(w.tasks[0].notes.Inherited); left > 0 {
				t.Errorf("%d notes are still inherited", left)
			}
		})
	}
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

func TestOldFileUnderANewNameIsReported(t *testing.T) {
	for name, stop := range map[string]func(*world){
		"running": func(*world) {},
		"restart": (*world).restart,
		"rescale": func(w *world) { w.rescale(2) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1)
			w.hasBirths = true
			w.history("old/", 100) // its cursors stay behind the other files
			w.now = w.now.Add(200 * time.Hour)
			w.history("in/", 100)
			w.put("old/new", 0)
			w.round(time.Minute)
			w.round(time.Minute)
			stop(w)
			w.round(time.Minute)
			w.wantExact()

			o := w.objects[w.now.Add(-50*time.Hour).Format("in/2006/01/02/15")]
			delete(w.objects, o.Key)
			o.Key = "old/renamed"
			w.objects[o.Key] = o
			stop(w)
			w.settle()
			w.wantWarning(o.Key)
		})
	}
}

// After a burst the newest names stay, so that an upload that has taken some minutes is not behind a cursor.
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
