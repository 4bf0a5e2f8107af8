package checkpointtest

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// A watched log counts the entries that are read, and lets something happen before each append.
type watched struct {
	checkpoint.Log
	read   int
	before func()
}

func (l *watched) Read(ctx context.Context, alias msgid.Alias, from, to checkpoint.Pos, yield func(checkpoint.Entry) error) error {
	return l.Log.Read(ctx, alias, from, to, func(e checkpoint.Entry) error {
		l.read++
		return yield(e)
	})
}

func (l *watched) Append(ctx context.Context, alias msgid.Alias, expect checkpoint.Pos, data []byte) (checkpoint.Pos, error) {
	if l.before != nil {
		l.before()
	}
	return l.Log.Append(ctx, alias, expect, data)
}

func follower(t *testing.T, s Subject) {
	log := &watched{Log: s.Log}
	f := checkpoint.NewFollower(log, count3, small)
	peek := func(want bool, mostRead int, chain ...string) {
		t.Helper()
		log.read = 0
		h, changed, err := f.Peek(limited(t))
		if err != nil || changed != want || log.read > mostRead {
			t.Fatalf("changed: %v, after %d entries: %v", changed, log.read, err)
		}
		h.Determinants = nil
		wantHistory(t, h, chain, nil)
	}
	peek(false, 0)
	w, _ := mustOpen(t, &Flaky{Log: s.Log})
	mustUpload(t, w, true, long("a"))
	peek(true, 6, long("a"))
	peek(false, 0, long("a"))
	mustRecord(t, w, "1")
	peek(false, 2, long("a"))
	mustUpload(t, w, false, "b")
	peek(true, 3, long("a"), "b")

	mustUpload(t, w, true, "c")
	mustUpload(t, w, true, long("d"))
	must.Do(t, w.Purge(limited(t)))
	peek(true, 6, long("d"))

	mustRecord(t, w, "2")
	log.read = 0
	next, h, err := f.Open(limited(t), small)
	if err != nil || h.Incarnation != 2 || log.read != 2 {
		t.Fatalf("%+v after %d entries: %v", h, log.read, err)
	}
	wantHistory(t, h, []string{long("d")}, []string{"2"})
	wantError(t, w.Append(limited(t), nil), checkpoint.ErrFenced)
	mustUpload(t, next, false, "e")
	peek(true, 20, long("d"), "e")
	if s.Vanish != nil {
		s.Vanish()
		peek(true, 0)
	}
}

// The running task gets a record in before each append of its successor.
func beginAgainstBusy(t *testing.T, s Subject) {
	w, _ := mustOpen(t, s.Log)
	mustUpload(t, w, true, "a")
	var acknowledged []string
	var stopped error
	log := &watched{Log: s.Log, before: func() {
		body := fmt.Sprint(len(acknowledged))
		if stopped = w.Append(limited(t), []byte(body)); stopped == nil {
			acknowledged = append(acknowledged, body)
		}
	}}
	check := func(next *checkpoint.Writer, h *checkpoint.History, err error) {
		t.Helper()
		var fenced *checkpoint.FencedError
		if err != nil || !errors.As(stopped, &fenced) || fenced.By != next.Incarnation() || h.Damaged != 0 {
			t.Fatalf("%+v, %v; the running task: %v", h, err, stopped)
		}
		wantHistory(t, h, []string{"a"}, acknowledged)
		w, _ = mustOpen(t, s.Log)
	}
	check(checkpoint.Open(limited(t), log, count3, small))
	check(checkpoint.NewFollower(log, count3, small).Open(limited(t), small))
}
