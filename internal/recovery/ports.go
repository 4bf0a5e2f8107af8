package recovery

import (
	"math"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

// ToSource makes an action of a signal to the source of an input's channel.
func (c *Config) ToSource(in Input, sig channel.Signal) Action {
	sig.Plan, sig.Channel, sig.Incarnation = c.Plan, c.Inputs[in].Number, c.Incarnation
	return Action{Kind: Signal, Input: in, Signal: sig}
}

// ToTarget makes an action of a signal to the target of an output's channel. Marks go in order with the data: that is
// their meaning.
func (c *Config) ToTarget(out Output, sig channel.Signal) Action {
	sig.Plan, sig.Channel, sig.Incarnation = c.Plan, c.Outputs[out].Number, c.Incarnation
	return Action{Kind: Signal, Output: out, Signal: sig, InBand: sig.Kind == channel.Mark}
}

// Load returns how much of a window the items above after, up to last, take that have so many bytes.
func (p *Port) Load(bytes uint64, after, last msgid.Seq, window int) uint64 {
	if p.Backlog == 0 || last <= after {
		return bytes
	}
	items, backlog := uint64(last-after), uint64(p.Backlog)
	return max(bytes, (min(items, backlog)*uint64(window)+backlog-1)/backlog)
}

// InputsEnded reports whether all inputs of a task have ended. A task without inputs is a spout, and ends by itself.
func InputsEnded[T any](inputs []T, ended func(*T) bool) bool {
	return len(inputs) > 0 && All(inputs, ended)
}

// Turns gives the inputs of a task their turns, round robin. The zero Turns begins with the first input.
type Turns struct {
	Held func(in int) bool // whether an input must wait although it is ready; nil: none does
	// Lagging returns the input that the others wait for, or Oldest, or -1. It has every other turn. May be nil.
	Lagging func() int
	Active  Active   // has each input that is ready; nil: any may be
	inlets  []*Inlet // of the inputs
	next    int
	extra   bool // the last turn was such a one
}

// Oldest stands for the ready input whose next frame has the earliest birth. Births are of the clocks
// of several hosts, so they may be wrong: that input has no more than every other turn.
const Oldest = -2

// Next returns the next input in turn that is ready, or nil. An input that stays ready waits for no more turns than
// twice the number of inputs.
func Next[T any](t *Turns, inputs []T, ready func(*T) bool) *T {
	may := func(i int) bool { return ready(&inputs[i]) && (t.Held == nil || !t.Held(i)) }
	if t.extra = !t.extra && t.Lagging != nil; t.extra {
		i := t.Lagging()
		if i == Oldest {
			i = t.oldest(may)
		}
		if i >= 0 && ready(&inputs[i]) {
			return &inputs[i]
		}
		t.extra = false
	}
	for k := range inputs {
		i := t.next + k
		if i >= len(inputs) {
			i -= len(inputs)
		}
		if (t.Active == nil || t.Active.Has(Input(i))) && may(i) {
			t.next = i + 1
			return &inputs[i]
		}
	}
	return nil
}

// oldest returns the input with the oldest next frame among those that may have a turn, or -1.
func (t *Turns) oldest(may func(i int) bool) int {
	oldest, birth := -1, int64(math.MaxInt64)
	for i, in := range t.inlets {
		if in.Ready.Len() == 0 {
			continue
		}
		if b := in.Ready.Front().Birth; b != 0 && b < birth && may(i) {
			oldest, birth = i, b
		}
	}
	return oldest
}

// Blocked returns the output that keeps a task from running its operator: the first one that is a window of bytes ahead of
// its target; or, if all together retain as much as the bound, the one that retains most. It returns NoOutput if there is
// none. Load returns how many bytes an output is ahead and how many it retains.
func Blocked[T any](outputs []T, window, bound int, load func(*T) (ahead, retained uint64)) Output {
	total, most, fullest := uint64(0), uint64(0), NoOutput
	for o := range outputs {
		ahead, retained := load(&outputs[o])
		if ahead >= uint64(window) {
			return Output(o)
		}
		if total += retained; retained > most {
			most, fullest = retained, Output(o)
		}
	}
	if total >= uint64(bound) {
		return fullest
	}
	return NoOutput
}

// All reports whether each element of a list satisfies a condition. It copies none: ports are large.
func All[T any](list []T, is func(*T) bool) bool {
	for k := range list {
		if !is(&list[k]) {
			return false
		}
	}
	return true
}
