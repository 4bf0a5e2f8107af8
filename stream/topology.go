package stream

import (
	"fmt"
	"sync"
	"time"

	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/topology"
)

// A Topology collects steps. Its steps are declared by functions of this package, which never fail: askback.Run, and every
// other caller that builds the topology, reports all errors at once. One goroutine declares a topology.
type Topology struct {
	name     string
	builder  *topology.Builder // has the settings of the whole topology, and its spouts and bolts
	nodes    []*node
	problems []error

	conversions []conversion

	// The spouts and bolts; see rows.go.
	operators func() []bridge.Operator
	standIns  map[string]*node // also of those that Read has named, and that are not declared yet
	rows      []*node          // the stand-ins of the declared ones

	compiling sync.Mutex // several goroutines may build at once
}

// New begins a topology. A name here, as every name in a topology, is 1 to 64 of A-Z a-z 0-9 _ -.
func New(name string) *Topology { return Of(topology.New(name)) }

// Name returns the name of the topology.
func (t *Topology) Name() string { return t.name }

// Restart sets the restart policy of all steps that declare none of their own.
func (t *Topology) Restart(p topology.RestartPolicy) *Topology {
	t.builder.Restart(p)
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
	t.builder.MaxLinger(d)
	return t
}

// MaxDrift bounds how far one source may be ahead of another in event time, at least a millisecond: where their values meet, those of the
// source that is ahead wait, and so does the source. Without it the values of the faster one gather in joins and windows.
func (t *Topology) MaxDrift(d time.Duration) *Topology {
	if d < time.Millisecond {
		t.reject("", "MaxDrift(%v): take at least 1ms", d)
		return t
	}
	t.builder.MaxDrift(d)
	return t
}

// Builder returns the builder of the same topology, to which spouts and bolts may be added; see Of. Each call returns
// the same one. Its Build makes one operator of consecutive steps that can be fused. It implements topology.Topology.
func (t *Topology) Builder() *topology.Builder { return t.builder }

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
	t.compiling.Lock()
	defer t.compiling.Unlock()
	var all [][]string
	for _, o := range operatorsOf(t, bridge.Request{Operators: t.operators()}).chains {
		all = append(all, namesOf(o.nodes))
	}
	return all
}
