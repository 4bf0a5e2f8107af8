package checkpointtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/msgid"
)

var writerCases = []testCase{
	{"first start and restart", restart}, {"the name of a run", runNames},
	{"history", history},
	{"inline increments", inlineIncrements},
	{"lost answers", lostAnswers},
	{"gives up", givesUp},
	{"full log", fullLog},
	{"zombie", zombie},
	{"zombie with a purged last record", zombiePurged},
	{"begin against a rival", beginAgainstRival},
	{"torn snapshot", torn},
	{"damage", damage},
	{"purge", purgeRule}, {"purge after restarts", purgeAfterRestarts},
	{"sizes", sizes},
	{"log vanished", logVanished}, {"log vanished twice", logVanishedTwice}, {"nothing lost", nothingLost}, {"strays", strays}, {"hidden break", hiddenBreak}, {"another past", otherPast},
	{"abandoned", abandoned},
	{"files", fileSizes}, {"files and lost answers", fileLostAnswers}, {"local faults", fileLocalFaults}, {"fetch", fetchFaults},
	{"file of a zombie", fileOfZombie}, {"a file in a log that vanishes", fileVanished},
	{"files are removed", filesRemoved}, {"files after restarts", filesAfterRestarts}, {"orphans", orphans},
	{"follower", follower}, {"begin against a busy writer", beginAgainstBusy},
	{"a late try and a follower", lateTryAndFollower},
	{"a late try and an interrupted reading", lateTryAndReader},
	{"a late try and its writer", lateTryAndWriter},
	{"a late begin record", lateBegin},
}

// impatient gives up after some tries.
func impatient(_ context.Context, attempt int) error {
	if attempt > 6 {
		return errGaveUp
	}
	return nil
}

var errGaveUp = errors.New("gave up")

// small makes small records, so that snapshots take several chunks.
var small = checkpoint.Options{MaxRecord: 200, Pause: impatient}

// once is small, and gives up after the first try.
var once = checkpoint.Options{MaxRecord: small.MaxRecord, Pause: func(context.Context, int) error { return errGaveUp }}

func mustOpen(t testing.TB, log checkpoint.Log) (*checkpoint.Writer, *checkpoint.History) {
	t.Helper()
	return mustOpenAs(t, log, count3, small)
}

func mustOpenAs(t testing.TB, log checkpoint.Log, alias msgid.Alias, opt checkpoint.Options) (*checkpoint.Writer, *checkpoint.History) {
	t.Helper()
	w, h, err := checkpoint.Open(limited(t), log, alias, opt)
	must.Do(t, err)
	return w, h
}

func mustRecord(t testing.TB, w *checkpoint.Writer, bodies ...string) {
	t.Helper()
	for _, b := range bodies {
		if err := w.Append(limited(t), []byte(b)); err != nil {
			t.Fatalf("append %q: %v", b, err)
		}
	}
}

// mustUpload uploads a snapshot, and appends one record of determinants after each step.
func mustUpload(t testing.TB, w *checkpoint.Writer, full bool, data string, determinants ...string) {
	t.Helper()
	mustFinish(t, w, w.Begin([][]byte{[]byte(data)}, full), determinants...)
}

// mustFinish does so with an upload that is begun.
func mustFinish(t testing.TB, w *checkpoint.Writer, u *checkpoint.Upload, determinants ...string) {
	t.Helper()
	for !mustStep(t, u) {
		if len(determinants) > 0 {
			mustRecord(t, w, determinants[0])
			determinants = determinants[1:]
		}
	}
	mustRecord(t, w, determinants...)
}

// mustStep uploads one record, and reports whether it was the last.
func mustStep(t testing.TB, u *checkpoint.Upload) bool {
	t.Helper()
	done, err := u.Step(limited(t))
	must.Do(t, err)
	return done
}

func wantHistory(t testing.TB, h *checkpoint.History, chain, determinants []string) {
	t.Helper()
	same := func(got []byte, want string) bool { return string(got) == want }
	if !slices.EqualFunc(h.Chain, chain, same) || !slices.EqualFunc(h.Determinants, determinants, same) {
		t.Fatalf("chain %.30q and determinants %q, want %.30q and %q", h.Chain, h.Determinants, chain, determinants)
	}
}

// restored begins a new incarnation, which must have a history.
func restored(t testing.TB, log checkpoint.Log, chain, determinants []string) *checkpoint.Writer {
	t.Helper()
	w, h := mustOpen(t, log)
	wantHistory(t, h, chain, determinants)
	return w
}

func long(s string) string { return string(bytes.Repeat([]byte(s), 500)) }

func restart(t *testing.T, s Subject) {
	w, h := mustOpen(t, s.Log)
	if h.Restarted || h.Incarnation != 1 || w.Incarnation() != 1 || w.Alias() != count3 || w.Last() == 0 {
		t.Fatalf("first start: %+v, writer %d at %d", h, w.Incarnation(), w.Last())
	}
	wantHistory(t, h, nil, nil)
	mustRecord(t, w, "1", "2")
	w, h = mustOpen(t, s.Log)
	if !h.Restarted || h.Incarnation != 2 || h.Damaged != 0 {
		t.Fatalf("second start: %+v", h)
	}
	wantHistory(t, h, nil, []string{"1", "2"})
	mustRecord(t, w, "3")
	opt := small
	opt.AtLeast = 9
	w, h, err := checkpoint.Open(limited(t), s.Log, count3, opt)
	if err != nil || h.Incarnation != 9 || w.Incarnation() != 9 {
		t.Fatalf("start of at least 9: %+v, %v", h, err)
	}
	wantHistory(t, h, nil, []string{"1", "2", "3"})
	if _, h = mustOpen(t, s.Log); h.Incarnation != 10 {
		t.Fatalf("start after 9: %+v", h)
	}
}

// A sink knows by the run's name that rows outside are its own. So all incarnations have the same one until one of them begins
// with a snapshot, and no other run has it.
func runNames(t *testing.T, s Subject) {
	_, first := mustOpen(t, s.Log)
	_, second := mustOpen(t, s.Log)
	w, third := mustOpen(t, s.Log)
	if first.Run == 0 || second.Run != first.Run || third.Run != first.Run {
		t.Errorf("three incarnations without a snapshot are of the runs %x, %x and %x", first.Run, second.Run, third.Run)
	}
	other := msgid.Alias{Operator: "other"}
	if _, h, err := checkpoint.Open(limited(t), s.Log, other, small); err != nil || h.Run == 0 || h.Run == first.Run {
		t.Errorf("another task is of run %x, %v", h.Run, err)
	}
	mustRecord(t, w, "1")
	mustUpload(t, w, true, "a")
	if _, h := mustOpen(t, s.Log); h.Run != 0 {
		t.Errorf("an incarnation with a snapshot is of run %x", h.Run)
	}
}

func history(t *testing.T, s Subject) {
	w, _ := mustOpen(t, s.Log)
	mustRecord(t, w, "1")
	mustUpload(t, w, true, long("a"), "2", "3")
	mustRecord(t, w, "4")
	// The first commit has none before it: all determinants are kept, for only their reader knows where the snapshot was
	// captured.
	restored(t, s.Log, []string{long("a")}, []string{"1", "2", "3", "4"})

	w, _ = mustOpen(t, s.Log)
	mustRecord(t, w, "5")
	mustUpload(t, w, false, long("b"), "6")
	restored(t, s.Log, []string{long("a"), long("b")}, []string{"4", "5", "6"})

	w, _ = mustOpen(t, s.Log)
	mustUpload(t, w, false, long("c"), "7")
	mustRecord(t, w, "8")
	restored(t, s.Log, []string{long("a"), long("b"), long("c")}, []string{"7", "8"})

	w, _ = mustOpen(t, s.Log)
	mustUpload(t, w, true, "")
	restored(t, s.Log, []string{""}, []string{"8"})
}

// lostAnswers tries every succession of three fates on determinants and snapshots: each record ends up in the history
// once, and in its place.
func lostAnswers(t *testing.T, s Subject) {
	all := []Fate{Fine, Lost, Dropped, Late}
	for i := range 4 * 4 * 4 {
		alias, fates := msgid.Alias{Operator: "count", Index: i}, []Fate{all[i/16], all[i/4%4], all[i%4]}
		t.Logf("fates %v", fates)
		f := &Flaky{Log: s.Log, Fates: fates}
		w, _ := mustOpenAs(t, f, alias, small)
		f.Fates = fates
		mustRecord(t, w, "1", "2", "2")
		f.Fates = fates
		mustUpload(t, w, true, long("f"), "3")
		f.Fates = fates
		mustUpload(t, w, false, "i", "4")
		mustRecord(t, w, "5")
		_, h := mustOpenAs(t, f, alias, small)
		if h.Damaged != 0 {
			t.Fatalf("%+v", h)
		}
		wantHistory(t, h, []string{long("f"), "i"}, []string{"4", "5"})
	}
}

// givesUp: a call that gives up leaves its outcome open, and the writer copes with either.
func givesUp(t *testing.T, s Subject) {
	for i, fate := range []Fate{Lost, Dropped, Late} {
		alias := count3
		alias.Index = i
		f := &Flaky{Log: s.Log}
		w, _ := mustOpenAs(t, f, alias, once)
		fail := func(call func() error) {
			t.Helper()
			f.Fates, f.Deaf = []Fate{fate}, 1
			if err := call(); !errors.Is(err, checkpoint.ErrUnknown) || !errors.Is(err, errGaveUp) {
				t.Fatalf("fate %v: %v, want ErrUnknown", fate, err)
			}
		}
		fail(func() error { return w.Append(limited(t), []byte("1")) })
		mustRecord(t, w, "2")
		// Each record of a snapshot is tried in vain, a determinant record finds out about it or not, and it is repeated.
		for _, between := range []bool{false, true} {
			u := w.Begin([][]byte{[]byte(long("f"))}, true)
			for done := false; !done; done = mustStep(t, u) {
				fail(func() error { _, err := u.Step(limited(t)); return err })
				if between {
					mustRecord(t, w, "x")
				}
			}
			mustUpload(t, w, false, "i")
			_, h, err := checkpoint.Open(limited(t), readOnly{f}, alias, once)
			if err != nil || h.Damaged != 0 {
				t.Fatalf("fate %v: %+v, %v", fate, h, err)
			}
			var determinants []string
			if between && fate != Dropped {
				determinants = []string{"x"} // behind the commit record, as turned out
			}
			wantHistory(t, h, []string{long("f"), "i"}, determinants)
		}
		_, h, err := checkpoint.Open(limited(t), f, alias, once)
		if err != nil || h.Incarnation != 2 {
			t.Fatalf("fate %v: %+v, %v", fate, h, err)
		}
	}
}

func fullLog(t *testing.T, s Subject) {
	f := &Flaky{Log: s.Log}
	w, _ := mustOpen(t, f)
	f.Fates = []Fate{Full}
	err := w.Append(limited(t), []byte("1"))
	if !errors.Is(err, checkpoint.ErrFull) || errors.Is(err, checkpoint.ErrUnknown) {
		t.Fatalf("append to a full log: %v, want ErrFull for sure", err)
	}
	f.Fates = []Fate{Dropped, Full}
	err = w.Append(limited(t), []byte("1"))
	if !errors.Is(err, checkpoint.ErrFull) || !errors.Is(err, checkpoint.ErrUnknown) {
		t.Fatalf("append to a full log after a try without answer: %v, want ErrFull and ErrUnknown", err)
	}
	u := w.Begin([][]byte{[]byte(long("a"))}, true)
	f.Fates = []Fate{Fine, Full, Full}
	for failures := 0; ; {
		done, err := u.Step(limited(t))
		if done {
			break
		}
		if err != nil {
			if failures++; failures > 2 || !errors.Is(err, checkpoint.ErrFull) {
				t.Fatal(err)
			}
		}
	}
	mustRecord(t, w, "2")
	restored(t, f, []string{long("a")}, []string{"2"})
}

// zombie: an incarnation that was paused while a new one began cannot append, wherever it was paused.
func zombie(t *testing.T, s Subject) {
	old, _ := mustOpen(t, s.Log)
	mustRecord(t, old, "1")
	up := old.Begin([][]byte{[]byte(long("z"))}, true)
	mustStep(t, up)
	w := restored(t, s.Log, nil, []string{"1"})
	for i := range 3 {
		err := old.Append(limited(t), []byte("z"))
		var fenced *checkpoint.FencedError
		if !errors.As(err, &fenced) || !errors.Is(err, checkpoint.ErrFenced) || fenced.By != 2 || fenced.Mine != 1 {
			t.Fatalf("the zombie's append: %v", err)
		}
		wantError(t, errorOf(up.Step(limited(t))), checkpoint.ErrFenced)
		mustRecord(t, w, fmt.Sprint(2+i))
	}
	wantError(t, old.Rebegin(limited(t)), checkpoint.ErrFenced)
	restored(t, s.Log, nil, []string{"1", "2", "3", "4"})
}

// zombiePurged: the zombie finds none of its entries, but a higher incarnation, and is fenced.
func zombiePurged(t *testing.T, s Subject) {
	old, _ := mustOpen(t, s.Log)
	mustRecord(t, old, "1")
	w, _ := mustOpen(t, s.Log)
	mustUpload(t, w, true, "a")
	must.Do(t, s.Purge(limited(t), count3, w.Last()))
	wantError(t, old.Append(limited(t), []byte("z")), checkpoint.ErrFenced)
}

// beginAgainstRival: a writer that begins while others append or begin gets all that they have appended.
func beginAgainstRival(t *testing.T, s Subject) {
	old, _ := mustOpen(t, s.Log)
	mustRecord(t, old, "1")
	var rival *checkpoint.Writer
	meddle := []func(){ // one before each of the first appends
		func() { mustRecord(t, old, "2") },
		func() { rival, _ = mustOpen(t, s.Log) },
		func() { mustRecord(t, rival, "3") },
	}
	w, h := mustOpen(t, &watched{Log: s.Log, before: func() {
		if len(meddle) > 0 {
			meddle[0]()
			meddle = meddle[1:]
		}
	}})
	wantHistory(t, h, nil, []string{"1", "2", "3"})
	if w.Incarnation() != 3 {
		t.Fatalf("incarnation %d, want 3: after the rival's", w.Incarnation())
	}
	wantError(t, rival.Append(limited(t), nil), checkpoint.ErrFenced)
}

// torn: a snapshot without its commit record does not count.
func torn(t *testing.T, s Subject) {
	w, _ := mustOpen(t, s.Log)
	mustUpload(t, w, true, "a", "1")
	u := w.Begin([][]byte{[]byte(long("b"))}, true)
	for range 3 {
		if done, err := u.Step(limited(t)); done || err != nil {
			t.Fatal(done, err)
		}
		mustRecord(t, w, "2")
	}
	restored(t, s.Log, []string{"a"}, []string{"1", "2", "2", "2"})

	w, _ = mustOpen(t, s.Log)
	u = w.Begin([][]byte{[]byte(long("b"))}, true)
	mustStep(t, u)
	other := w.Begin([][]byte{[]byte("c")}, false)
	wantError(t, errorOf(u.Step(limited(t))), checkpoint.ErrAbandoned)
	mustFinish(t, w, other)
	restored(t, s.Log, []string{"a", "c"}, []string{"2", "2", "2"})

	fresh, _ := mustOpenAs(t, s.Log, msgid.Alias{Operator: "fresh"}, small)
	wantError(t, errorOf(fresh.Begin(nil, false).Step(limited(t))), checkpoint.ErrNeedsFull)
}

// damage flips a bit in, and hides, each record of a log in turn. A restart restores the same past without the record, or
// is refused.
func damage(t *testing.T, s Subject) {
	w, _ := mustOpen(t, s.Log)
	at := map[string]checkpoint.Pos{"begin": w.Last()}
	mark := func(name string) { at[name] = w.Last() }
	upload := func(name string, full bool, determinants ...string) {
		u := w.Begin([][]byte{[]byte(long(name))}, full)
		for i := 0; !mustStep(t, u); i++ {
			mark(fmt.Sprintf("%s chunk %d", name, i))
			if len(determinants) > 0 {
				mustRecord(t, w, determinants[0])
				mark("determinants " + determinants[0])
				determinants = determinants[1:]
			}
		}
		mark(name + " commit")
	}
	record := func(o string) { mustRecord(t, w, o); mark("determinants " + o) }
	upload("F", true)
	record("1")
	upload("I", false, "2")
	record("3")
	upload("G", true, "4")
	record("5")
	upload("J", false)
	record("6")
	last := at["determinants 6"]

	for name, pos := range at {
		for _, byteAt := range nightly.Cases(0, 1, 5, 20, 45, 1<<30) {
			f := &Flaky{Log: s.Log, Damage: map[checkpoint.Pos]int{pos: byteAt}}
			if byteAt > 1000 && pos == last {
				continue // no trace of it is left
			}
			chain, determinants := []string{long("G"), long("J")}, []string{"5", "6"}
			refused := false
			switch {
			case name == "determinants 5", name == "determinants 6":
				refused = true
			case name[0] == 'J':
				chain, determinants = []string{long("G")}, []string{"3", "4", "5", "6"}
			case name[0] == 'G':
				chain, determinants = []string{long("F"), long("I")}, []string{"1", "2", "3", "4", "5", "6"}
			}
			_, h, err := checkpoint.Open(limited(t), readOnly{f}, count3, small)
			if _, all, allErr := checkpoint.Open(limited(t), Headless{readOnly{f}}, count3, small); fmt.Sprint(allErr) != fmt.Sprint(err) ||
				err == nil && fmt.Sprintf("%q%q", all.Chain, all.Determinants) != fmt.Sprintf("%q%q", h.Chain, h.Determinants) {
				t.Fatalf("%s, byte %d: the newest part gives %v, %v; the whole log %v, %v", name, byteAt, h, err, all, allErr)
			}
			switch {
			case refused && !errors.Is(err, checkpoint.ErrDamaged):
				t.Fatalf("%s, byte %d: %v, want ErrDamaged", name, byteAt, err)
			case refused:
				var d *checkpoint.DamagedError
				if !errors.As(err, &d) || d.Alias != count3 || d.Near == 0 || d.What == "" {
					t.Fatalf("%s, byte %d: %#v", name, byteAt, err)
				}
			case err != nil:
				t.Fatalf("%s, byte %d: %v", name, byteAt, err)
			default:
				wantHistory(t, h, chain, determinants)
			}
		}
	}
}

// A readOnly log is opened without a trace: the begin record is kept from it.
type readOnly struct{ *Flaky }

func (r readOnly) Append(context.Context, msgid.Alias, checkpoint.Pos, []byte) (checkpoint.Pos, error) {
	return 1 << 40, nil
}

// purgeRule: two full snapshots stay, with the entries that the older one needs, and no earlier one.
func purgeRule(t *testing.T, s Subject) {
	l := &Flaky{Log: s.Log, lags: true}
	w, _ := mustOpen(t, l)
	var commits []checkpoint.Pos
	full := func(name string) {
		mustRecord(t, w, name)
		mustUpload(t, w, true, long(name), name)
		commits = append(commits, w.Last())
	}
	first := func(want checkpoint.Pos) {
		t.Helper()
		must.Do(t, w.Purge(limited(t)))
		if got := entries(t, s, count3, 0, checkpoint.End)[0].Pos; got <= want-1 || got > want+1 && want != 0 {
			t.Fatalf("the log begins at %d, want just after %d", got, want-1)
		}
	}
	begin := w.Last()
	full("a")
	l.safe = 1 << 40
	first(begin)
	full("b")
	first(begin) // a is the older of two: it needs all entries from the beginning
	l.safe = 0
	full("c")
	full("c")
	first(begin)
	l.safe = commits[1] - 1
	first(begin) // a is safe, b is not yet
	l.safe = commits[1]
	first(commits[0] + 1)
	mustUpload(t, w, false, "i")
	increment := w.Last()
	l.safe = 1 << 40
	first(commits[1] + 1)
	full("d")
	first(commits[2] + 1)
	full("e")
	first(increment + 1) // d follows the increment's commit

	// A new incarnation knows as much, and the older snapshot serves when the newer one is damaged.
	w = restored(t, l, []string{long("e")}, []string{"e", "e"})
	l.safe = 0
	full("f")
	first(increment + 1) // e is not safe, and entries before it may be needed
	l.safe = 1 << 40
	first(commits[4] + 1)
	l.Damage = map[checkpoint.Pos]int{commits[6] - 1: 60}
	restored(t, l, []string{long("e")}, []string{"e", "e", "f", "f"})
}

// purgeAfterRestarts: a task that restarts more often than the log syncs leaves a log that does not grow with its restarts, and
// that always has two safe snapshots.
func purgeAfterRestarts(t *testing.T, s Subject) {
	l := &Flaky{Log: s.Log, lags: true}
	var begins []checkpoint.Pos // of each incarnation's first entry
	for n := range 20 {
		w, _ := mustOpen(t, l)
		begins = append(begins, w.Last())
		mustRecord(t, w, "a")
		mustUpload(t, w, true, long("s"), "s")
		if n >= 4 {
			l.safe = begins[n-4] // four incarnations are not safe
		}
		must.Do(t, w.Purge(limited(t)))
		all := entries(t, s, count3, 0, checkpoint.End)
		kept, oldest := len(all), all[0].Pos
		if most := 9 * 8; kept > most {
			t.Fatalf("after %d restarts the log has %d entries, want %d at most", n, kept, most)
		}
		if n >= 7 && oldest > begins[n-6]+1 {
			t.Fatalf("after %d restarts the log begins at %d: of the safe snapshots, which end at %d, two must stay", n, oldest, l.safe)
		}
	}
}

// sizes: snapshots of every size about the chunk's, in parts of every shape; and one that is larger than an entry of the log may be.
func sizes(t *testing.T, s Subject) {
	w, _ := mustOpen(t, s.Log)
	for size := 130; size < 290; size += 13 {
		data := []byte(long("0123456789")[:size])
		u := w.Begin([][]byte{nil, data[:size/3], {}, data[size/3 : size/3+1], data[size/3+1:], nil}, true)
		mustFinish(t, w, u)
		w = restored(t, s.Log, []string{string(data)}, nil)
	}
	most := s.MaxEntry()
	w, _ = mustOpenAs(t, s.Log, count3, checkpoint.Options{MaxRecord: 2 * most}) // more than the log takes
	mustUpload(t, w, true, strings.Repeat("s", most+1))
	wantError(t, w.Append(limited(t), make([]byte, most)), checkpoint.ErrTooLarge)
	mustRecord(t, w, "1")
}

// abandoned: the last step of a full snapshot has no answer, though it is in the log, and the task goes on to the next snapshot. That
// must be full, since a restore reads no entry before the one in the log.
func abandoned(t *testing.T, s Subject) {
	f := &Flaky{Log: s.Log}
	w, _ := mustOpenAs(t, f, count3, once)
	mustUpload(t, w, true, "a")
	mustRecord(t, w, "1", "2")
	u := w.Begin(nil, true)
	f.Fates, f.Deaf = []Fate{Lost}, 1
	wantError(t, errorOf(u.Step(limited(t))), checkpoint.ErrUnknown)
	wantError(t, errorOf(w.Begin([][]byte{[]byte("i")}, false).Step(limited(t))), checkpoint.ErrNeedsFull)
	mustUpload(t, w, true, "b", "3")
	restored(t, f, []string{"b"}, []string{"1", "2", "3"})
}
