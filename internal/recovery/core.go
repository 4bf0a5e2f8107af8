package recovery

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/base/warm"
	"github.com/askback/askback/msgid"
)

// A Core is what the machines of all strategies have in common. A machine embeds one, and its
// inputs and outputs embed an Inlet and an Outlet.
type Core struct {
	Config
	Now           Tick
	Do            *Actions // where the running step puts its actions
	Stage         Stage
	Turns         Turns
	RetainedBytes int    // of all outlets
	Account       Status // what the machine's Status returns

	inlets  []*Inlet
	outlets []*Outlet

	fetchEnds func([]Input, []Output) // of the machine, which embed those
	warm      warm.Sum
}

// Init prepares a core, and returns the inputs and outputs of its machine. They must not be moved.
func Init[I, O any, PI inlet[I], PO outlet[O]](c *Core, cfg Config, inc msgid.Incarnation) ([]I, []O) {
	cfg.Incarnation = inc
	*c = Core{Config: cfg.Defaulted(), Turns: Turns{Held: cfg.Held, Lagging: cfg.Lagging}}
	c.Account = Status{
		Inputs: make([]Position, len(cfg.Inputs)), Outputs: make([]Position, len(cfg.Outputs)),
		Recovery: Recovery{Restored: inc > 1},
	}
	inputs, outputs := make([]I, len(cfg.Inputs)), make([]O, len(cfg.Outputs))
	for i, port := range cfg.Inputs {
		c.inlets = append(c.inlets, PI(&inputs[i]).end())
		*c.inlets[i] = Inlet{Index: Input(i), Port: port}
	}
	for o, port := range cfg.Outputs {
		c.outlets = append(c.outlets, PO(&outputs[o]).end())
		*c.outlets[o] = Outlet{Index: Output(o), Port: port}
	}
	c.Turns.inlets = c.inlets
	c.fetchEnds = func(in []Input, out []Output) {
		for _, i := range in {
			warm.Value(&c.warm, &inputs[i])
		}
		for _, o := range out {
			warm.Value(&c.warm, &outputs[o])
		}
	}
	return inputs, outputs
}

// Accept queues the next frame of an input for the operator.
func (c *Core) Accept(in *Inlet, f channel.Frame) {
	in.Accepted = f.Last()
	in.Push(f)
	if c.Accepted != nil {
		c.Accepted(in.Index, f)
	}
}

// Consume counts a frame as consumed, and returns the action that delivers it.
func (c *Core) Consume(in *Inlet, f channel.Frame) Action {
	in.Consumed, in.Sum = f.Last(), f.After
	in.Unacked += int(in.Port.Load(uint64(f.Len()), f.First-1, f.Last(), c.Window))
	c.Account.Counters.Consumed += uint64(f.Count)
	return Action{Kind: Deliver, Input: in.Index, Frame: f}
}

// Emit counts a frame that was sealed.
func (c *Core) Emit(out *Outlet, f channel.Frame) {
	out.Emitted, out.Sum = f.Last(), f.After
	c.Account.Counters.Emitted += uint64(f.Count)
}

// Retain keeps a frame that was sealed, with its gate.
func (c *Core) Retain(out *Outlet, f channel.Frame, gate uint64) {
	out.Retained.Push(f, gate)
	c.RetainedBytes += f.Len()
}

// Free gives back the retained frames that end at or below a position, and returns their number.
func (c *Core) Free(out *Outlet, upTo msgid.Seq) int {
	return out.Retained.Trim(upTo, func(f *channel.Frame) {
		c.RetainedBytes -= f.Len()
		c.Do.Add(Action{Kind: Free, Output: out.Index, Frame: *f})
	})
}

// InputsEnded reports whether all inputs have ended.
func (c *Core) InputsEnded() bool {
	return InputsEnded(c.inlets, func(in **Inlet) bool { return (*in).Ended })
}

// Fail stops the task.
func (c *Core) Fail(err error) { c.Stage.Fail(c.Do, err) }

// Summary brings the account up to date, as far as the core knows it, and sets no moment to wake.
func (c *Core) Summary(blocked Output) *Status {
	s := &c.Account
	s.Blocked, s.Starved, s.Finished = blocked, NoInput, c.Stage.Finished()
	s.Wake, s.Retained, s.Queued = 0, c.RetainedBytes, 0
	for i, in := range c.inlets {
		s.Inputs[i] = Position{in.Consumed, in.Sum}
	}
	for o, out := range c.outlets {
		s.Outputs[o] = Position{out.Emitted, out.Sum}
	}
	return s
}

// WakeAt has the task woken no later than at a moment, or at the next one if that is past.
func (c *Core) WakeAt(at Tick) { c.Account.Wake = Sooner(c.Account.Wake, max(at, c.Now+1)) }
