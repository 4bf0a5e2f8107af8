package checkpointtest

import (
	"context"
	"testing"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// A delaying log holds one append back, and does not answer it.
type delaying struct {
	checkpoint.Log
	armed bool // the next append is held back
	held  string
}

func (l *delaying) Append(
	ctx context.Context, alias msgid.Alias, expect checkpoint.Pos, data []byte,
) (checkpoint.Pos, error) {
	if !l.armed {
		return l.Log.Append(ctx, alias, expect, data)
	}
	l.armed = false
	l.held = string(data)
	return 0, checkpoint.ErrUnknown
}

// An interrupted log breaks off its first reading after the last entry, and calls meanwhile.
type interrupted struct {
	checkpoint.Log
	meanwhile func()
}

func (l *interrupted) Read(
	ctx context.Context, alias msgid.Alias, from, to checkpoint.Pos, yield func(checkpoint.Entry) error,
) error {
	err := l.Log.Read(ctx, alias, from, to, yield)
	if err != nil || l.meanwhile == nil {
		return err
	}
	l.meanwhile()
	l.meanwhile = nil
	return checkpoint.ErrUnknown
}

// retriedLast writes a history whose last record took two tries. The function that it returns takes the log back,
// has a successor record "new", and then lets the first try arrive at the position that the second had.
func retriedLast(t *testing.T, s Subject) (w *checkpoint.Writer, replace func()) {
	s.needVanish(t)
	log := &delaying{Log: s.Log}
	w, _ = mustOpen(t, log)
	begun := entries(t, s.Log, count3, 0, checkpoint.End)
	mustRecord(t, w, "1", "2")
	expected := w.Last()
	log.armed = true
	mustRecord(t, w, "3")
	return w, func() {
		goBack(t, s, begun)
		successor, _ := mustOpen(t, s.Log)
		mustRecord(t, successor, "new")
		at := mustAppend(t, s, count3, expected, log.held)
		if at != w.Last() {
			t.Fatalf("the first try arrived at %d, want %d", at, w.Last())
		}
	}
}

func lateTryAndFollower(t *testing.T, s Subject) {
	_, replace := retriedLast(t, s)
	f := checkpoint.NewFollower(s.Log, count3, small)
	h, _, err := f.Peek(limited(t))
	must.Do(t, err)
	wantHistory(t, h, nil, []string{"1", "2", "3"})
	replace()
	_, h, err = f.Open(limited(t), small)
	must.Do(t, err)
	wantHistory(t, h, nil, []string{"new"})
}

func lateTryAndReader(t *testing.T, s Subject) {
	_, replace := retriedLast(t, s)
	_, h := mustOpen(t, &interrupted{Log: s.Log, meanwhile: replace})
	wantHistory(t, h, nil, []string{"new"})
}

func lateTryAndWriter(t *testing.T, s Subject) {
	w, replace := retriedLast(t, s)
	replace()
	wantError(t, w.Append(limited(t), []byte("4")), checkpoint.ErrWentBack)
	wantError(t, w.Rebegin(limited(t)), checkpoint.ErrFenced)
}

// lateBegin: the log goes back, and a paused incarnation fills it to the same length with another past. Then the
// records of its successor arrive. The begin record alone is harmless, but the next one does not continue that past.
func lateBegin(t *testing.T, s Subject) {
	s.needVanish(t)
	paused, _ := mustOpen(t, s.Log)
	begun := entries(t, s.Log, count3, 0, checkpoint.End)
	mustOpen(t, s.Log)
	w, _ := mustOpen(t, s.Log)
	from := w.Last()
	mustRecord(t, w, "1")
	late := entries(t, s.Log, count3, from, checkpoint.End)

	goBack(t, s, begun)
	mustUpload(t, paused, true, "") // one entry, and no determinant record
	at := mustAppend(t, s, count3, from-1, string(late[0].Data))
	h, err := checkpoint.Peek(limited(t), s.Log, count3, small)
	must.Do(t, err)
	wantHistory(t, h, []string{""}, nil)
	mustAppend(t, s, count3, at, string(late[1].Data))
	wantRefusal(t, s.Log)
}
