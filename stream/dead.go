package stream

import (
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/topology"
)

// A Dead is a value that a step could not process.
type Dead[T any] struct {
	ID     string // the message id; of a source and a step that is fused with it, where the record is
	Reason string // the text of the last error, cut to 1 KiB
	Value  T
}

// DeadLetters declares that a value which the step cannot process goes to the returned stream, with the reason, and is
// counted; the step continues with the next value. T is the type of the step's input, of which it must have one. Some step
// must read the stream.
//
// For a source of package connect T is []byte: its dead letters are the records that it cannot decode, that have no valid
// time for AssignTime, or whose values cannot be sent.
func DeadLetters[T, U any](of Stream[U]) Stream[Dead[T]] {
	n := producer(of.t, of.from, "DeadLetters")
	if n == nil {
		return Stream[Dead[T]]{t: declared(of.t, "of DeadLetters")}
	}
	return streamOf[Dead[T]](n.deadLetters(operator.TypeOf[T](), operator.TypeOf[Dead[T]]()))
}

// deadLetters declares the policy, and returns the output for values of type t as dead ones.
func (n *node) deadLetters(t, dead *operator.Type) *output {
	if n.rejects() {
		return n.deadRecords(t, dead)
	}
	if i := slices.IndexFunc(n.ports, func(p port) bool { return p.typ != t }); i >= 0 {
		n.t.reject(n.name, "its dead letters are values of %s: DeadLetters[%s] was called", n.ports[i].typ, t)
	} else {
		n.policies = append(n.policies, topology.DeadLetter)
	}
	o := n.output(t.Dead(dead))
	o.dead, o.letters = true, dead
	return o
}
