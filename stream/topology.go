package stream

import (
	"fmt"
	"time"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
)

// A Topology collects steps. Its steps are declared by functions of this package, which never fail: askback.Run, and every
// other caller that builds the topology, reports all errors at once. One goroutine declares a topology.
type Topology struct {
	name      string
	nodes     []*node
	problems  []error
	restart   topology.RestartPolicy
	disk      *state.Disk
	standby   bool
	maxDrift  time.Duration
	maxLinger time.Duration

	conversions []conversion
}

// New begins a topology. A name here, as every name in a topology, is 1 to 64 of A-Z a-z 0-9 _ -.
func New(name string) *Topology {
	codec.ReopenLocations()
	return &Topology{name: name}
}

// Name returns the name of the topology.
func (t *Topology) Name() string { return t.name }

// Restart sets the restart policy of all steps that declare none of their own.
func (t *Topology) Restart(p topology.RestartPolicy) *Topology {
	t.restart = p
	return t
}

// MaxLinger bounds how long a task holds values back to send more at once, at least a millisecond. A short time lowers latency
// and costs CPU time. By default a task waits up to 25 ms where its log is slow, as on a cluster, and up to a second where
// thousands of channels keep the process busy. A deploy may change it.
func (t *Topology) MaxLinger(d time.Duration) *Topology {
	if d < time.Millisecond {
		t.reject("", "MaxLinger(%v): take at least 1ms", d)
		return t
	}
	t.maxLinger = d
	return t
}

// MaxDrift bounds how far one source may be ahead of another in event time, at least a millisecond: where their values meet, those of the
// source that is ahead wait, and so does the source. Without it the values of the faster one gather in joins and windows.
func (t *Topology) MaxDrift(d time.Duration) *Topology {
	if d < time.Millisecond {
		t.reject("", "MaxDrift(%v): take at least 1ms", d)
	}
	t.maxDrift = d
	return t
}

// Builder returns the topology as operators: consecutive steps that can be fused are one operator. It implements
// topology.Topology.
func (t *Topology) Builder() *topology.Builder {
	declared := *t // steps that are declared later are not part of this builder
	b := compile(t, nil)
	b.OnRescale(func(parallel map[string]int) *topology.Builder { return compile(&declared, parallel) })
	return b
}

// An Error reports a step that cannot be part of its topology.
type Error struct {
	Topology string
	Step     string // "" if it concerns the whole topology
	Problem  string // with the remedy
}

// Error names topology and step.
func (e *Error) Error() string {
	if e.Step == "" {
		return fmt.Sprintf("stream: topology %q: %s", e.Topology, e.Problem)
	}
	return fmt.Sprintf("stream: topology %q: step %q: %s", e.Topology, e.Step, e.Problem)
}

//go:noinline
func (t *Topology) reject(step, format string, args ...any) {
	t.problems = append(t.problems, &Error{Topology: t.name, Step: step, Problem: fmt.Sprintf(format, args...)})
}

// Operators returns the steps of each operator that the topology is compiled to: steps that are fused are together. The first
// one names the operator, and so its tasks: the first task of [a b] is a.0. The order is that of declaration.
func (t *Topology) Operators() [][]string {
	var all [][]string
	for _, o := range operatorsOf(t, nil).chains {
		all = append(all, namesOf(o.nodes))
	}
	return all
}
