package executor

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// A full inbox drops messages and counts them, never an answer of the log, and takes messages again when it was
// emptied.
func TestInboxBound(t *testing.T) {
	b := newInbox()
	big := channel.Message{Payload: make([]byte, 1<<20)}
	for range inboxBytes >> 20 {
		b.deliver(big)
	}
	if b.lost() != 0 {
		t.Fatalf("%d lost below the bound", b.lost())
	}
	b.deliver(big)
	b.post((*task.Core).Err)
	if b.lost() != 1 {
		t.Fatalf("%d lost beyond the bound, want 1", b.lost())
	}
	taken := b.take(nil)
	if n := len(taken); n != inboxBytes>>20+1 || taken[n-1].call == nil {
		t.Fatalf("%d letters", n)
	}
	b.deliver(big)
	if again := b.take(taken); len(again) != 1 || b.lost() != 1 {
		t.Fatalf("%d letters, %d lost", len(again), b.lost())
	}
	for range inboxLetters + 3 {
		b.deliver(channel.Message{})
	}
	if b.lost() != 4 {
		t.Fatalf("%d lost beyond the bound, want 4", b.lost())
	}
}

// A log that does not answer is a reason that Info gives after some tries, or after some time, and not at once.
func TestSilentLog(t *testing.T) {
	b := topology.New("silent")
	b.Spout("a", spout.Slice("x")).Fields("text")
	plan, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	over, cancel := context.WithCancel(t.Context())
	cancel() // so that no pause takes time
	for name, c := range map[string]struct {
		tries int
		slow  bool
		want  error
	}{
		"few tries":        {tries: silentTries},
		"many tries":       {tries: silentTries + 1, want: errSilent},
		"the second, slow": {tries: 2, slow: true},
		"the third, slow":  {tries: 3, slow: true, want: errSilent},
	} {
		e := New(Options{Config: task.Config{Task: plan.Tasks[0]}})
		for attempt := 2; attempt <= c.tries; attempt++ {
			if c.slow {
				e.silentSince.Add(-int64(silentTime))
			}
			_ = e.pause(over, attempt)
		}
		if got := e.Info().LogErr; got != c.want {
			t.Errorf("%s: the log's error is %v, want %v", name, got, c.want)
		}
	}
}

// A log that takes nothing is a problem since its first refusal, for the reason of the last one.
func TestRefusalsAreOneProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := New(Options{Config: task.Config{Task: &topology.Task{Alias: msgid.Alias{Operator: "a"}}}})
		began := time.Now()
		for k := range 5 {
			e.refusal.set(fmt.Errorf("refusal %d", k))
			if p := e.Problem(); k > 0 && (p == nil || p.Kind != health.Log || !p.Since.Equal(began) || !strings.Contains(p.Text, fmt.Sprintf("refusal %d", k))) {
				t.Errorf("after %v: %+v", time.Since(began), p)
			}
			time.Sleep(2 * time.Second)
		}
	})
}

// A stall lasts as long as the task waits for the same channel and counts nothing.
func TestStall(t *testing.T) {
	var s stall
	now := time.Unix(1000, 0)
	for k, step := range []struct {
		kind     health.Kind
		channel  string
		consumed uint64
		seconds  int
		lasts    int // seconds
		emitted  uint64
	}{
		{seconds: 100},
		{kind: health.Credit, channel: "a.0>b.0"},
		{kind: health.Credit, channel: "a.0>b.0", seconds: 9, lasts: 9},
		{kind: health.Credit, channel: "a.0>b.0", seconds: 50, lasts: 59},
		{kind: health.Credit, channel: "a.0>b.0", seconds: 50, consumed: 1},
		{kind: health.Credit, channel: "a.0>b.0", seconds: 9, consumed: 1, lasts: 9},
		{kind: health.Credit, channel: "a.0>c.0", seconds: 9, consumed: 1},
		{kind: health.Order, channel: "a.0>c.0", seconds: 10, consumed: 1},
		{kind: health.Input, seconds: 1, consumed: 1},
		{kind: health.Input, seconds: 1, consumed: 1, lasts: 1},
		{kind: health.Credit, channel: "a.0>b.0", consumed: 1},
		{kind: health.Credit, channel: "a.0>b.0", seconds: 20, consumed: 1, lasts: 20},
		{kind: health.Credit, channel: "a.0>b.0", seconds: 20, consumed: 1, emitted: 1}, // a spout only emits
	} {
		now = now.Add(time.Duration(step.seconds) * time.Second)
		s.look(now, stall{kind: step.kind, channel: step.channel}, &recovery.Counters{Consumed: step.consumed, Emitted: step.emitted})
		if lasts := int(now.Sub(s.since).Seconds()); s.kind != step.kind || lasts != step.lasts && step.kind != "" {
			t.Errorf("step %d: %s for %d s, want %s for %d s", k, s.kind, lasts, step.kind, step.lasts)
		}
	}
}
