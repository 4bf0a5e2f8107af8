package backtrack

import (
	"slices"
	"testing"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// urgeUpTo lets the source of input 0 ask for a snapshot that covers a position.
func (d *driver) urgeUpTo(upTo msgid.Seq) {
	d.step(recovery.Event{Kind: recovery.SignalReceived, Signal: channel.Signal{Kind: channel.Mark, Incarnation: 1, Flags: channel.Urge, Have: upTo}})
}

// A source that repeats its urge does not put the snapshot off.
func TestUrgeWaitsFromTheFirst(t *testing.T) {
	d := drive(mustMachine(t, ports(), recovery.History{Incarnation: 1}))
	d.step(recovery.Event{Kind: recovery.Ticked, Now: 500})
	d.urgeUpTo(5)
	want := d.urgedAt()
	d.step(recovery.Event{Kind: recovery.Ticked, Now: want - 1})
	if d.urgeUpTo(5); d.urgedAt() != want {
		t.Errorf("the snapshot is due at %d, want %d", d.urgedAt(), want)
	}
}

// A snapshot has begun without the tuples that its urge named. The next urge waits for its own tuples all the same.
func TestUrgeAfterOneThatWasNotReached(t *testing.T) {
	d := drive(mustMachine(t, ports(), recovery.History{Incarnation: 1}))
	for _, now := range []recovery.Tick{500, 900} {
		d.step(recovery.Event{Kind: recovery.Ticked, Now: now})
		d.urgeUpTo(5)
		if got, want := d.urgedAt(), now+d.urgeEvery(); got != want {
			t.Fatalf("the snapshot for the urge at %d is due at %d, want %d", now, got, want)
		}
		d.step(recovery.Event{Kind: recovery.Ticked, Now: d.urgedAt()})
	}
}

// An urge is forwarded only to the targets whose snapshots the frozen one waits for.
func TestUrgeSparesCoveredTargets(t *testing.T) {
	d := drive(mustMachine(t, ports(), recovery.History{Incarnation: 1}))
	for o := range d.out {
		d.step(recovery.Event{Kind: recovery.SignalReceived, Output: recovery.Output(o), Signal: channel.Signal{Kind: channel.Hello, Incarnation: 1}})
	}
	d.seal(1, 3)
	d.urgeUpTo(0)
	d.step(recovery.Event{Kind: recovery.Ticked, Now: d.urgedAt()})
	var urged []recovery.Output
	for _, a := range d.step(recovery.Event{Kind: recovery.Frozen}) {
		if a.Kind == recovery.Signal && a.Signal.Flags&channel.Urge != 0 {
			urged = append(urged, a.Output)
		}
	}
	if !slices.Equal(urged, []recovery.Output{1}) {
		t.Errorf("outputs %v were urged, want only output 1", urged)
	}
}
