package savepoint

import (
	"fmt"
	"math/bits"

	"github.com/askback/askback/internal/keyed"
)

// An Entry is one item of a step's state, in a form that does not depend on the task that has it:
// it has no slots and no entry numbers.
type Entry struct {
	Step  string
	Table string // which part of the step's state it belongs to
	Scope Scope
	Hash  uint64  // by which the values of the key are routed
	Key   []byte  // as KeyBy encodes it
	Notes []int64 // what the step keeps beside the value: times and flags
	Value []byte  // as a snapshot encodes it; empty if the table has no values
	Form  string  // the name that a snapshot stores with such values: it tells a changed type how to read them

	// Claim is what is known of the tuples that use an entry of user code. One that is keyed.Copied is
	// OfTask, and task i of another number of tasks takes those of task i modulo the earlier number.
	Claim keyed.Claim `json:",omitempty"`

	// Revises marks an entry that replaces an earlier one of the same identity, if there is one; see
	// Table.Identity. With Gone it only removes that.
	Revises, Gone bool
}

// Clone returns a copy that shares no memory with the entry.
func (e *Entry) Clone() Entry {
	c := *e
	c.Key, c.Notes, c.Value = append([]byte(nil), e.Key...), append([]int64(nil), e.Notes...), append([]byte(nil), e.Value...)
	return c
}

// A Scope tells which tasks import an entry.
type Scope uint8

const (
	// OfKey is for the task that gets the values of the key.
	OfKey Scope = iota
	// OfStep is for every task, such as event time. A task merges those of all that have exported.
	OfStep
	// OfAny is for one task, whichever. That of the key is taken.
	OfAny
	// OfTask cannot be divided by key. Hash is the index of its task, plus 2³² times their number.
	OfTask
)

// TaskHash returns the Hash of the entries OfTask that task i of n exports.
func TaskHash(i, n int) uint64 { return uint64(n)<<32 | uint64(i) }

// For reports whether task i of n imports the entry. It fails for one that n tasks cannot have.
func (e *Entry) For(i, n int) (bool, error) {
	switch {
	case e.Scope == OfKey || e.Scope == OfAny:
		return Owner(e.Hash, n) == i, nil
	case e.Scope == OfTask && e.Claim == keyed.Copied && e.Hash>>32 > 0:
		return uint64(i)%(e.Hash>>32) == uint64(uint32(e.Hash)), nil
	case e.Scope == OfTask && int(e.Hash>>32) != n:
		return false, fmt.Errorf("step %q: %s is not divided by the keys of the step's inputs: give the step as many tasks as before (%d)", e.Step, e.Table, e.Hash>>32)
	}
	return e.Scope == OfStep || int(uint32(e.Hash)) == i, nil
}

// Owner returns the task of a hash, as topology.Router does.
func Owner(hash uint64, tasks int) int {
	task, _ := bits.Mul64(hash, uint64(tasks))
	return int(task)
}
