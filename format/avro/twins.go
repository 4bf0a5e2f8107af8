package avro

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/askback/askback/internal/row"
)

// The twins of a union are branches that are read as the same Go type, such as a string and an enum. A value that fits
// two of them does not tell from which it was read, so it is refused. All tasks share this.
type twins struct {
	union   *node
	options []option
}

// newTwins returns those that an any would hold as a type; nil if there are fewer than two.
func newTwins(union *node, t reflect.Type, options []option) *twins {
	w := &twins{union: union}
	for _, o := range options {
		if o.inAny() == t {
			w.options = append(w.options, o)
		}
	}
	if len(w.options) < 2 {
		return nil
	}
	return w
}

// inAny returns the type of a node's values in an any; nil if they are lists, or cannot be read.
func (n *node) inAny() reflect.Type {
	if n.kind == "record" || n.kind == "map" {
		return objectType
	}
	var v any
	s, err := n.library(n.logical)
	if err == nil {
		_, _ = s.Decode(n.sample(), &v) // v stays nil
	}
	return reflect.TypeOf(v)
}

// errTwins also ends the search of each union around the value, which must not take another branch because of it.
var errTwins = errors.New("the value fits two branches")

// check refuses a value that was written as one branch, and fits another. It uses the room behind out.
func (w *twins) check(ctx context.Context, taken *node, out []byte, v reflect.Value, depth int) error {
	if w == nil || ctx == quiet {
		return nil
	}
	for _, o := range w.options {
		// A record is read with all its fields, and a coarse time without a finer part.
		if o.node == taken || cuts(o.node, v) || o.kind == "record" && !hasFields(v, o.node) {
			continue
		}
		_, err := o.write(quiet, out, v, depth)
		if err == nil {
			return row.Refuse(ctx, fmt.Errorf("%w of %v, %v and %v: "+
				"to choose its branch, use a struct with a pointer for each",
				errTwins, w.union.branches, taken, o.node))
		}
	}
	return nil
}

// hasFields reports whether the keys of a map are the fields of a record.
func hasFields(v reflect.Value, record *node) bool {
	return len(record.fields) == v.Len() && keysIn(record, v) == v.Len()
}
