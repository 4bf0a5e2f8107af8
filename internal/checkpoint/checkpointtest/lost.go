package checkpointtest

import (
	"context"
	"errors"
	"testing"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// goBack takes the log back to the entries that it held earlier.
func goBack(t *testing.T, s Subject, old []checkpoint.Entry) {
	t.Helper()
	s.Vanish()
	must.Do(t, s.Log.Reopen(limited(t)))
	at := checkpoint.Pos(0)
	for _, e := range old {
		at = mustAppend(t, s, count3, at, string(e.Data))
	}
}

// wantRefusal demands that a restart is refused.
func wantRefusal(t *testing.T, log checkpoint.Log) {
	t.Helper()
	_, _, err := checkpoint.Open(limited(t), log, count3, small)
	wantError(t, err, checkpoint.ErrDamaged)
}

// A vanishing log vanishes once more before the n-th read.
type vanishing struct {
	checkpoint.Log
	vanish func()
	n      int
}

func (v *vanishing) Read(ctx context.Context, alias msgid.Alias, from, to checkpoint.Pos, yield func(checkpoint.Entry) error) error {
	if v.n--; v.n == 0 {
		v.vanish()
	}
	return v.Log.Read(ctx, alias, from, to, yield)
}

func (v *vanishing) Last(ctx context.Context, alias msgid.Alias) (checkpoint.Entry, error) {
	if v.n--; v.n == 0 {
		v.vanish()
	}
	return v.Log.Last(ctx, alias)
}

// logVanishedTwice: the log vanishes again while the task begins in it again.
func logVanishedTwice(t *testing.T, s Subject) {
	s.needVanish(t)
	log := &vanishing{Log: s.Log, vanish: s.Vanish}
	w, _ := mustOpen(t, log)
	mustRecord(t, w, "1")
	s.Vanish()
	log.n = 1
	if err := w.Rebegin(limited(t)); err != nil || log.n > 0 {
		t.Fatalf("%v; %d reads were left", err, log.n)
	}
	mustRecord(t, w, "2")
}

// logVanished: the log is gone while the task lives. It begins again, and can be restored from its next full snapshot on;
// until then a restart is refused, since the task has consumed inputs that no log holds.
func logVanished(t *testing.T, s Subject) {
	s.needVanish(t)
	w, _ := mustOpen(t, s.Log)
	mustRecord(t, w, "1")
	mustUpload(t, w, true, "a")
	mustRecord(t, w, "2")
	up := w.Begin([][]byte{[]byte(long("b"))}, false)
	s.Vanish()
	wantError(t, w.Append(limited(t), []byte("3")), checkpoint.ErrGone)
	must.Do(t, w.Rebegin(limited(t)))
	if w.Incarnation() != 1 {
		t.Fatalf("incarnation %d after Rebegin, want 1", w.Incarnation())
	}
	wantError(t, errorOf(up.Step(limited(t))), checkpoint.ErrAbandoned)
	mustRecord(t, w, "3")
	wantError(t, errorOf(w.Begin(nil, false).Step(limited(t))), checkpoint.ErrNeedsFull)
	wantRefusal(t, s.Log)
	mustUpload(t, w, true, "c", "4")
	mustRecord(t, w, "5")
	if w = restored(t, s.Log, []string{"c"}, []string{"3", "4", "5"}); w.Incarnation() != 2 {
		t.Fatalf("incarnation %d, want 2", w.Incarnation())
	}
}

// A task that had recorded nothing loses nothing with the log, and can be restored at once. One that had cannot, also if the log is
// lost once more.
func nothingLost(t *testing.T, s Subject) {
	s.needVanish(t)
	w, _ := mustOpen(t, s.Log)
	lose := func() {
		t.Helper()
		s.Vanish()
		must.Do(t, w.Rebegin(limited(t)))
	}
	lose()
	w = restored(t, s.Log, nil, nil)
	mustRecord(t, w, "1")
	for range 2 {
		lose()
		wantRefusal(t, s.Log)
	}
}

// Records of before a loss that arrive after the task has begun again do not count: it has replaced what they hold.
func strays(t *testing.T, s Subject) {
	s.needVanish(t)
	w, _ := mustOpen(t, s.Log)
	mustRecord(t, w, "1")
	mustUpload(t, w, true, "a", "2")
	mustRecord(t, w, "3")
	old := entries(t, s.Log, count3, 0, checkpoint.End)
	s.Vanish()
	must.Do(t, w.Rebegin(limited(t)))
	mustUpload(t, w, true, "b", "4")
	mustRecord(t, w, "5")
	at := w.Last()
	for _, e := range old {
		at = mustAppend(t, s, count3, at, string(e.Data))
		h, err := checkpoint.Peek(limited(t), s.Log, count3, small)
		must.Do(t, err)
		wantHistory(t, h, []string{"b"}, []string{"4", "5"})
	}
	mustRecord(t, w, "6")
	restored(t, s.Log, []string{"b"}, []string{"4", "5", "6"})
}

// hiddenBreak: the log has lost its newest entries, a snapshot among them, and then the record with which the task began again
// cannot be read. The records after it seem to continue those before the loss, but the task has lost what lay between: the number that
// it skipped shows the break, and a restart is refused until the next full snapshot.
func hiddenBreak(t *testing.T, s Subject) {
	s.needVanish(t)
	w, _ := mustOpen(t, s.Log)
	mustRecord(t, w, "1")
	old := entries(t, s.Log, count3, 0, checkpoint.End)
	mustUpload(t, w, true, "a")
	goBack(t, s, old)
	must.Do(t, w.Rebegin(limited(t)))
	begun := w.Last()
	mustRecord(t, w, "2")
	for _, byteAt := range []int{0, 5, 20, 1 << 30} {
		f := &Flaky{Log: s.Log, Damage: map[checkpoint.Pos]int{begun: byteAt}}
		if _, h, err := checkpoint.Open(limited(t), readOnly{f}, count3, small); !errors.Is(err, checkpoint.ErrDamaged) {
			t.Errorf("byte %d of the break is damaged: a restart gives %+v, %v, want ErrDamaged", byteAt, h, err)
		}
	}
	mustUpload(t, w, true, "b")
	restored(t, &Flaky{Log: s.Log, Damage: map[checkpoint.Pos]int{begun: 0}}, []string{"b"}, []string{"2"})
}

// otherPast: the log loses the begin record of the newest incarnation, and the one before, which was only paused, records one more input.
// The newest finds there all that it had recorded, but what follows is not its past: a restart is refused until its next full snapshot.
func otherPast(t *testing.T, s Subject) {
	s.needVanish(t)
	paused, _ := mustOpen(t, s.Log)
	mustRecord(t, paused, "1")
	old := entries(t, s.Log, count3, 0, checkpoint.End)
	w := restored(t, s.Log, nil, []string{"1"})
	goBack(t, s, old)
	mustRecord(t, paused, "2 of another past")
	must.Do(t, w.Rebegin(limited(t)))
	mustRecord(t, w, "2")
	wantRefusal(t, s.Log)
	mustUpload(t, w, true, "a")
	restored(t, s.Log, []string{"a"}, []string{"2"})
}
