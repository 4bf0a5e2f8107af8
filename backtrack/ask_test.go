package backtrack_test

import (
	"testing"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// A task reads its messages before its clock. The time for which it stood still before an ASK is no
// time without an answer.
func TestAskAfterAPause(t *testing.T) {
	name := msgid.Channel{Source: msgid.Alias{Operator: "a"}, Target: msgid.Alias{Operator: "b"}}
	m := must.Get(backtrack.New(recovery.Config{Self: name.Target, Inputs: []recovery.Port{{ID: name}}, RetryEvery: 250}, recovery.History{Incarnation: 1}))
	var do recovery.Actions
	m.Step(recovery.Event{Kind: recovery.Started}, &do)
	m.Step(recovery.Event{Kind: recovery.Ticked, Now: 1}, &do)
	m.Step(recovery.Event{Kind: recovery.SignalReceived, InBand: true, Signal: channel.Signal{Kind: channel.Mark, Seq: 9, Incarnation: 1, For: 1}}, &do)
	for _, at := range []struct {
		now  recovery.Tick
		asks uint64
	}{{2001, 1}, {2249, 1}, {2250, 2}} {
		m.Step(recovery.Event{Kind: recovery.Ticked, Now: at.now}, &do)
		if asks := m.Status().Counters.Asks; asks != at.asks {
			t.Fatalf("%d ASKs until %d ms, want %d", asks, at.now, at.asks)
		}
	}
}
