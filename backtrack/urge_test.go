package backtrack

import (
	"slices"
	"testing"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport"
)

// frameOn returns the first frame of a channel.
func frameOn(number uint32) channel.Frame {
	open := transport.NewBuilder(1, number, 1, 1, 0, 1<<10)
	open.Append([]byte{0x91, 0x01})
	return open.Seal()
}

func freezes(actions []recovery.Action) bool {
	return slices.ContainsFunc(actions, func(a recovery.Action) bool { return a.Kind == recovery.Freeze })
}

// C5. The frame that a freeze seals is the urge of its channel. Only a channel without such a frame gets a mark.
func TestFrameCarriesTheUrge(t *testing.T) {
	cfg := ports()
	cfg.Inputs = cfg.Inputs[:1]
	source := drive(mustMachine(t, cfg, recovery.History{Incarnation: 1}))
	for o := range recovery.Output(2) {
		hello := channel.Signal{Kind: channel.Hello, Incarnation: 1}
		source.step(recovery.Event{Kind: recovery.SignalReceived, Output: o, Signal: hello})
	}
	source.seal(1, 1)
	if f := source.do.List[0].Frame; f.Flags != 0 {
		t.Errorf("a frame before the freeze has the flags %b", f.Flags)
	}
	source.step(recovery.Event{Kind: recovery.Ticked, Now: 30})
	urge := channel.Signal{Kind: channel.Mark, Flags: channel.Urge, Incarnation: 1}
	if !freezes(source.step(recovery.Event{Kind: recovery.SignalReceived, Signal: urge})) {
		t.Fatal("an urge begins no snapshot")
	}
	source.seal(0, 1)
	sent := must.Get(channel.Decode(source.do.List[0].Frame.Raw))
	marks := source.step(recovery.Event{Kind: recovery.Frozen})
	if len(marks) != 1 || marks[0].Output != 1 || marks[0].Signal.Flags != channel.Urge {
		t.Errorf("the freeze is followed by %+v, want an urge on output 1 alone", marks)
	}

	for _, f := range []channel.Frame{sent, frameOn(0)} {
		target := drive(mustMachine(t, recovery.Config{Inputs: cfg.Inputs}, recovery.History{Incarnation: 1}))
		target.step(recovery.Event{Kind: recovery.Ticked, Now: 30})
		target.step(recovery.Event{Kind: recovery.FrameReceived, Frame: f})
		target.step(recovery.Event{Kind: recovery.Ready})
		if got := freezes(target.step(recovery.Event{Kind: recovery.Consumed})); got != (f.Flags != 0) {
			t.Errorf("after a frame with the flags %b a snapshot begins: %v", f.Flags, got)
		}
	}
}
