package backtrack

import (
	"bytes"
	"slices"
	"testing"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// TestRefusesForgottenIncarnations: the target's log went back so far that it counts the same incarnation again, so the count
// does not betray it (S4). Its answer to a new incarnation of the source does, from a position before the one that was stable when
// that incarnation began. An answer to an earlier incarnation is only late.
func TestRefusesForgottenIncarnations(t *testing.T) {
	report := func(position, answered int) channel.Signal {
		at := msgid.Seq(position)
		return channel.Signal{
			Kind: channel.Ack, Incarnation: 3, For: msgid.Incarnation(answered), Seq: at, Have: at, Consumed: at,
			Sum: channel.Checksum(0, bytes.Repeat([]byte{0x91, 0x01}, position)),
		}
	}
	d := drive(mustMachine(t, ports(), recovery.History{Incarnation: 1}))
	d.seal(0, 5)
	d.step(recovery.Event{Kind: recovery.SignalReceived, Signal: report(4, 1)})
	snapshot := d.Capture(nil, true)
	for _, c := range []struct {
		name               string
		position, answered int
		refused            bool
	}{
		{"behind", 3, 2, true},
		{"where it was", 4, 2, false},
		{"further", 5, 2, false},
		{"late", 3, 1, false},
	} {
		d := drive(mustMachine(t, ports(), recovery.History{Incarnation: 2, Chain: [][]byte{snapshot}}))
		did := d.step(recovery.Event{Kind: recovery.SignalReceived, Signal: report(c.position, c.answered)})
		refused := slices.ContainsFunc(did, func(a recovery.Action) bool {
			return a.Kind == recovery.Signal && a.Signal.Kind == channel.Refuse && a.Signal.For == 3 && a.Signal.Seq == 4 && a.Signal.Have == 3
		})
		if refused != c.refused || d.out[0].Stable < 4 {
			t.Errorf("%s: refused %v, stable %d: %+v", c.name, refused, d.out[0].Stable, did)
		}
	}
}

// An incarnation of the target that confirms a stable position again, without raising it, is known to a restored source too: signals
// of those between the two are rejected (T4).
func TestKnowsWhoConfirmed(t *testing.T) {
	ack := func(of msgid.Incarnation) recovery.Event {
		return recovery.Event{Kind: recovery.SignalReceived, Signal: channel.Signal{
			Kind: channel.Ack, Incarnation: of, For: 1, Seq: 2, Have: 2, Consumed: 2, Sum: channel.Checksum(0, bytes.Repeat([]byte{0x91, 0x01}, 2)),
		}}
	}
	d := drive(mustMachine(t, ports(), recovery.History{Incarnation: 1}))
	d.seal(0, 2)
	d.step(ack(3))
	d.step(ack(5))
	r := drive(mustMachine(t, ports(), recovery.History{Incarnation: 2, Chain: [][]byte{d.Capture(nil, true)}}))
	if r.step(ack(4)); r.Status().Counters.Rejected != 1 {
		t.Error("a signal of incarnation 4 counts, though 5 has confirmed the position")
	}
}

// The requests of an incarnation end with it: its successor asks for what it misses itself (R5).
func TestForgetsRequestsOfLostTarget(t *testing.T) {
	cfg := ports()
	cfg.Window = 100
	d := drive(mustMachine(t, cfg, recovery.History{Incarnation: 1}))
	signal := func(s channel.Signal) { d.step(recovery.Event{Kind: recovery.SignalReceived, Signal: s}) }
	at := func(n int) channel.Signal {
		return channel.Signal{Kind: channel.Ack, Incarnation: 1, For: 1, Have: msgid.Seq(n), Consumed: msgid.Seq(n),
			Sum: channel.Checksum(0, bytes.Repeat([]byte{0x91, 0x01}, n))}
	}
	signal(at(0))
	for n := range 3 {
		d.seal(0, 40)
		signal(at(40 * (n + 1)))
	}
	signal(channel.Signal{Kind: channel.Hello, Incarnation: 2})
	signal(channel.Signal{Kind: channel.Ask, Incarnation: 2, Ranges: msgid.Ranges{{First: 1, Last: 120}}})
	if d.out[0].wanted.Empty() {
		t.Fatal("all is resent at once, beyond the window")
	}
	signal(channel.Signal{Kind: channel.Hello, Incarnation: 3})
	if !d.out[0].wanted.Empty() {
		t.Errorf("incarnation 3 is to get %v, which the lost one asked for", d.out[0].wanted)
	}
}
