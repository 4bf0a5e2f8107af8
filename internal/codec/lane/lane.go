// Package lane lets typed steps encode their values straight into the open frames of their task,
// without a row between (docs/design/operators.md).
package lane

import "math/bits"

// A Lane is the bytes of an open frame.
type Lane struct {
	Raw   []byte
	Limit int    // how long Raw may become without a call of Route.Put; at most its capacity
	Items uint32 // in Raw
}

// Room returns how many bytes may be written behind Raw. It may be negative.
func (l *Lane) Room() int { return l.Limit - len(l.Raw) }

// Wrote takes an item of n bytes that has been written there.
func (l *Lane) Wrote(n int) {
	l.Raw = l.Raw[:len(l.Raw)+n]
	l.Items++
}

// A Route is the way of a stream whose tuples each go to one target.
type Route struct {
	Lanes []*Lane
	Next  func() int // picks the target of a tuple without a key
	// Put appends an item that has no room. Its error also fails the running call.
	Put func(target int, item []byte) error
}

// OfHash returns the target of a key, as topology.Router does.
func (r *Route) OfHash(hash uint64) int {
	target, _ := bits.Mul64(hash, uint64(len(r.Lanes)))
	return int(target)
}

// A Router is a tuple.Emitter that may have a Route.
type Router interface {
	// Route returns nil if tuples must be emitted as rows.
	Route() *Route
}
