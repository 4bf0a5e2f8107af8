package savepoint

import (
	"context"
	"maps"
	"slices"
	"time"
)

// A Point is a job's restore point: a complete savepoint in a store beside its log. The first one
// of a job that has begun empty is that start. It has no store, and reads as Empty.
type Point struct {
	ID string    `json:"id"` // of its store; "": it is the start
	At time.Time `json:"at"`
	// Cost is how long it took to write, and Work the lifecycle.Work of the tasks; 0: unknown.
	Cost time.Duration `json:"cost,omitempty"`
	Work uint64        `json:"work,string,omitempty"`
	// Began are the choices with which the job's plan has begun from it, if an earlier plan wrote it.
	Began Choices `json:"began,omitzero"`
}

func (p *Point) String() string {
	text := "the restore point of " + p.At.UTC().Format(time.DateTime+" MST")
	if p.ID == "" {
		text += " (the job's start, with no state)"
	}
	return text
}

// Empty returns a complete savepoint of a job without any step. All steps begin from it as new ones.
func Empty(job string) Blocks {
	m, all := &Manifest{Topology: job, Job: job}, new(Memory)
	NewWriter(m, Options{Task: "start", Tasks: 1, Put: func(block []byte) {
		_ = all.Put(context.Background(), block) // it cannot fail
	}}).End(m)
	return all
}

// Repeats is what a user is told of each restore. Sinks with positions add what they find.
const Repeats = "the input since then is read again, and each sink writes its results again"

// With adds to the user's choices the drops, renames and keeps of Began: state that was given up must
// not come back. The user's word on a step comes first.
func (p *Point) With(own Choices) Choices {
	all := own
	all.Drop, all.Rename = slices.Clone(own.Drop), map[string]string{}
	maps.Copy(all.Rename, own.Rename)
	for _, name := range p.Began.Drop {
		if own.Was(name) == name {
			all.Drop = append(all.Drop, name)
		}
	}
	for _, name := range p.Began.Keep {
		if own.Was(name) == name {
			all.Keep = append(slices.Clip(all.Keep), name)
		}
	}
	for was, is := range p.Began.Rename {
		if own.Was(was) == was && own.Was(is) == is {
			all.Rename[was] = is
		}
	}
	return all
}

// WritesAgain reports whether a sink goes on whatever its output has.
func (c *Choices) WritesAgain(sink string) bool { return c.Restore || slices.Contains(c.Again, sink) }

// Before returns the points that stay when one is replaced, newest first, given those before it. A
// server may take minutes to sync, so two stay: the oldest, and the one that is synced next.
func Before[P any](replaced P, before []P) []P {
	if len(before) >= 2 {
		return before
	}
	return append([]P{replaced}, before...)
}
