package bench

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/recovery/strategies"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// A Spec describes one measurement: one workload, under one strategy, with one fault.
type Spec struct {
	Workload string
	Strategy string // a name that Contenders lists
	Parallel int
	Hops     int           // of workload hops
	Rate     float64       // tuples a second that the sources emit; 0: as many as possible
	Duration time.Duration // of the measurement
	Warmup   time.Duration // before it
	Seed     uint64
	Fault    Fault
	Kills    int // bolts' tasks that are killed one after another, each when the last one has caught up

	// KillGap, if set, makes the Kills follow the clock instead, and hit the sink's tasks in turn. The gaps between
	// them grow from KillGap to twice that. The first gap includes the warm-up.
	KillGap time.Duration
	// Deadline is the greatest latency of a result that is on time. It needs a Rate. 0: that is not measured.
	Deadline time.Duration
	// MessageTimeout is how long acker waits before it emits a tuple again; 0: its default.
	MessageTimeout time.Duration
	// Window is how many bytes a task may queue for each channel; 0: the default.
	Window int
	// Shuffled puts the lines of the text into a random order, so that a steady rate of lines is one of words too.
	Shuffled bool

	Transport askback.Transport // "": memory

	// TextLimit is how many bytes of text wordcount reads; 0: all of Go's own source. Small makes tables small. Both
	// are for short runs.
	TextLimit int64
	Small     bool

	Server string  // URL of a NATS server; "": one in the process
	Dir    string  // store of the one in the process; "": a temporary one
	Resume *Resume // an earlier process was killed, and this one goes on

	mode topology.Pessimism
}

// Resume is what the killed process before had done.
type Resume struct {
	Due      time.Time // when number 0 was due
	From     []int64   // each source's emitted tuples, for strategies that do not restore sources
	Arrived  int64     // results, for strategies that do not restore sinks
	Distinct int64     // of them
}

// Pessimistic is what is added to a strategy's name to have its bolts log what they emit before they send it.
const Pessimistic = "-pessimistic"

// Contenders lists what can be compared: every strategy, none first, backtrack with pessimistic bolts, and plain loops.
func Contenders() []string {
	names := []string{"none"}
	for _, n := range strategy.Names() {
		if n != "none" && n != "backtrack" {
			names = append(names, n)
		}
	}
	return append(names, "backtrack", "backtrack"+Pessimistic, Sequential, ByHand)
}

// Contenders lists those of Contenders that can be measured with the other settings.
func (s *Spec) Contenders() []string {
	return slices.DeleteFunc(Contenders(), func(name string) bool {
		other := *s
		other.Strategy = name
		return plain(name) && other.Check() != nil
	})
}

// contender returns the strategy that a contender's name means.
func (s *Spec) contender() (*strategies.Implementation, error) {
	name, pessimistic := strings.CutSuffix(s.Strategy, Pessimistic)
	if pessimistic {
		s.mode = topology.PerFrame
	}
	st, err := strategies.Named(name)
	if err != nil || pessimistic && st.Guarantee() != strategy.ExactlyOnce {
		return nil, fmt.Errorf("unknown strategy %q: there are %s", s.Strategy, strings.Join(Contenders(), ", "))
	}
	return st, nil
}

// mostParallel is more tasks than a machine has a use for: 2,000 with their channels show how an engine grows.
const mostParallel = 1000

// Check finds what contradicts itself, before minutes are spent.
func (s *Spec) Check() error {
	w, err := WorkloadNamed(s.Workload)
	if err != nil {
		return err
	}
	if s.Strategy == Sequential {
		if w.loop == nil || s.Rate > 0 {
			return fmt.Errorf("%s is measured with --rate max, and of the workloads relay, wordcount and keyed only", Sequential)
		}
	} else if s.Strategy == ByHand {
		if w.byHand == nil || s.Rate > 0 {
			return fmt.Errorf("%s is measured with --rate max, and of the workload wordcount only", ByHand)
		}
	} else if _, err := s.contender(); err != nil {
		return err
	}
	switch {
	case s.Transport != "" && s.Transport != askback.Memory && s.Transport != askback.NATS:
		return fmt.Errorf("transport %q: there are %s and %s", s.Transport, askback.Memory, askback.NATS)
	case s.Parallel < 1 || s.Parallel > mostParallel:
		return fmt.Errorf("parallelism %d: want 1 to %d", s.Parallel, mostParallel)
	case s.Duration < 100*time.Millisecond:
		return fmt.Errorf("a duration of %v is too short to measure anything: want 100ms or more", s.Duration)
	case s.Rate < 0:
		return errors.New(`a rate below 0: want a number of tuples a second, or "max"`)
	case s.Deadline > 0 && s.Rate == 0:
		return errors.New("a deadline needs a rate: without one, no tuple is due at a certain time")
	case s.Workload == "hops" && (s.Hops < 1 || s.Hops > 16):
		return fmt.Errorf("a chain of %d hops: want 1 to 16", s.Hops)
	case s.Fault.Kind != "" && s.Fault.At+s.Fault.For > s.Duration-s.Duration/10:
		return fmt.Errorf("fault %v leaves no time to see what follows: raise --duration above %v", s.Fault, (s.Fault.At+s.Fault.For)*5/4)
	}
	return nil
}
