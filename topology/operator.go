package topology

import (
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
)

// MaxParallel is the greatest number of tasks of one operator.
const MaxParallel = 4096

// An Operator is a spout or a bolt of a plan. Exactly one of Spout and Bolt is set.
type Operator struct {
	Name     string
	Parallel int              // how many tasks it has, 1 to MaxParallel
	Spout    spout.Source     // makes the spout of each task
	Bolt     func() bolt.Bolt // makes the bolt of each task, anew in each incarnation
	Sample   bolt.Bolt        // made and closed by Build. What a task's bolt shares with it is not saved
	Steps    []string         // the names of the bolts or typed steps that are fused in it

	Streams []*Stream // its output, in the order declared
	Inputs  []*Edge   // its input, in the order declared

	Tick      time.Duration // the interval of bolt.Ticker; 0 is never. The plan's version covers only whether it is 0
	Aligned   bool          // Tick comes on the multiples of its interval since 1970. Not in the plan's version
	Pessimism Pessimism
	Retry     Retry
	OnError   ErrorPolicy // applies to a tuple with a failed Execute, after the retries
	Panics    bool        // OnError applies to a tuple at which Execute panics, too
	Restart   RestartPolicy
	CloseIdle bool          // the bolt is called when all its sources are idle
	IdleAfter time.Duration // a spout without a tuple for that long does not hold event time back; 0: it always does. Not in the plan's version
	Semantics string        // the settings that give its state its meaning
	Note      string        // a remark for people; not in the plan's version
	System    bool          // it belongs to the recovery strategy, not to the user: see Extension

	// Needs of each of its tasks, for placement; 0 declares none. Neither is in the plan's version.
	CPU    int64 // percent of a core
	Memory int64 // bytes

	Disk    *state.Disk // where its keyed state lives; nil: in memory. The plan's version covers only whether it is nil
	Standby bool        // each of its tasks has a standby. Not in the plan's version

	Rate float64 // of a spout: tuples a second at most, of all its tasks; 0: no limit. Not in the plan's version

	LogAhead bool // a spout stores its tuples before it sends them. Not in the plan's version

	Tasks []*Task // by index of their alias

	refusals []error  // see Plan.Refusal
	warnings []string // see Plan.Warnings

	typed *meaning.Operator // of an operator of package stream; it is hashed in place of Semantics, Tick and the fields

	// Of a bolt; see findKeys.
	writesByKey bool          // it, or a part of it
	keys        bridge.NewKey // nil unless it does so by the very tuples that it reads
}

// TimedUnder reports whether the logs of the operator's tasks have a place for timers, under the rules r (see bolt.Task.Rules). It is for
// the runtime. That of a typed sink which goes by message ids always has, since its tick follows from its settings.
func (o *Operator) TimedUnder(r int) bool {
	if o.typed != nil && o.typed.Watches {
		return rules.Rules(r).MirrorsHeal()
	}
	return o.Tick > 0 || o.IdlesUnder(r) || o.greets() ||
		o.typed != nil && o.typed.Identifies && !rules.Rules(r).RecordsTurnsByTick()
}

// IdlesUnder reports whether the operator is called when all its sources are idle, under the rules r (see
// bolt.Task.Rules). It is for the runtime.
func (o *Operator) IdlesUnder(r int) bool {
	return o.CloseIdle || o.typed != nil && o.typed.Releases && rules.Rules(r).DeduplicateReleasesWhenIdle()
}

// Stream returns the operator's stream of that name ("" is the default stream), or nil if it has none.
func (o *Operator) Stream(name string) *Stream {
	for _, s := range o.Streams {
		if s.Name == name {
			return s
		}
	}
	return nil
}

// A Retry bounds how often a tuple is tried again after a failed Execute: at most Times more times, Backoff apart. After
// that, and at once with the zero Retry, the operator's ErrorPolicy decides.
type Retry struct {
	Times   int
	Backoff time.Duration
}

// An ErrorPolicy decides about a tuple with a failed Execute that is not tried again.
type ErrorPolicy uint8

const (
	// Fail fails the topology with a *bolt.TupleError. The tuple is not acknowledged and not lost.
	Fail ErrorPolicy = iota
	// DeadLetter emits the tuple on the stream DeadStream, with the reason, and counts it.
	DeadLetter
	// Drop drops the tuple and counts it.
	Drop
)

// String returns "fail", "dead letter" or "drop".
func (p ErrorPolicy) String() string {
	return inWords("error policy", int(p), "fail", "dead letter", "drop")
}

// A Pessimism is the part of an operator's work that must be durable before its frames may be released.
type Pessimism uint8

const (
	// Optimistic logs only determinants. A replay repeats the rest, so the operator must be deterministic.
	Optimistic Pessimism = iota
	// PerFrame logs outputs and changes of state, one record for the outputs of several tuples.
	PerFrame
	// PerTuple logs outputs and changes of state with every tuple, as the paper does. It is slow.
	PerTuple
)

// String returns "optimistic", "pessimistic per frame" or "pessimistic per tuple".
func (p Pessimism) String() string {
	return inWords("pessimism", int(p), "optimistic", "pessimistic per frame", "pessimistic per tuple")
}

// greets reports whether a restored task has a run of its own before its next input.
func (o *Operator) greets() bool {
	return o.typed != nil && len(o.typed.Steps) > 0 && o.typed.Steps[0].Kind == meaning.TableEnrich
}
