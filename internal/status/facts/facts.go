// Package facts lets the tasks of an operator find out that they disagree, although they run in different processes.
//
// A task states a Fact in its Set, which comes in the context of its calls. Each heartbeat carries the facts, also
// after the task has ended. Nimbus keeps a Comparison for each instance of a topology, and fails the topology
// if two tasks disagree.
//
// # Caveats
//
// A local run compares nothing here: tasks that share a process compare in its memory, and do so sooner.
//
// Facts are not stored. A restored task states them again when it comes to know them.
package facts

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/base/withhold"
)

// A Fact is something on which all tasks of an operator must agree. Its JSON is that of heartbeats.
type Fact struct {
	Kind    Kind   `json:"kind"`
	Subject uint64 `json:"subject,string"` // a hash that tells the facts of a kind apart
	Digest  uint64 `json:"digest,string"`  // a hash of what the task knows
	Name    string `json:"name,omitempty"` // of the subject, for the error; a Set marks it as private
	// Earlier tells that the task knows it only from its position. It may have no bearing on the present program, so
	// it contradicts only a fact that is not Earlier.
	Earlier bool `json:"earlier,omitempty"`
}

// A Kind is a kind of fact. Its hashes never change their meaning, since an upgrade may keep the instance.
type Kind string

// The kinds of fact. Each has a text in failures.
const (
	Files Kind = "files" // the paths that files.Lines has listed
	Unit  Kind = "unit"  // the writer's unit of a field that gets bare values
)

// most bounds the facts of a task, since each heartbeat repeats them. Further subjects are not compared. Earlier
// facts get half of it, so that they leave room for the others.
const most = 64

// A Set has the facts of one incarnation of a task. Any goroutine may call it. The zero value is empty.
type Set struct {
	mu  sync.Mutex
	all []Fact // replaced, never changed
}

type setKey struct{}

// NewContext returns the context for the calls of a task.
func NewContext(ctx context.Context, s *Set) context.Context {
	return context.WithValue(ctx, setKey{}, s)
}

// State adds a fact to those of a call's task, in place of the last one of its subject unless it is Earlier. Outside
// of a task it does nothing.
func State(ctx context.Context, f Fact) {
	s, ok := ctx.Value(setKey{}).(*Set)
	if !ok {
		return
	}
	f.Name = withhold.Private(terminal.Line(fmt.Sprintf("%.64s", f.Name)))
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.all, func(old Fact) bool { return old.Kind == f.Kind && old.Subject == f.Subject })
	switch {
	case f.Earlier && (i >= 0 || len(s.all) >= most/2):
	case i < 0 && len(s.all) < most:
		s.all = append(slices.Clip(s.all), f)
	case i >= 0 && s.all[i] != f:
		s.all = slices.Clone(s.all)
		s.all[i] = f
	}
}

// All returns the facts, which must not be changed.
func (s *Set) All() []Fact {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all
}
