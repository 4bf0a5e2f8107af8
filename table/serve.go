package table

import (
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/stored/rules"
)

// Serve keeps the rows of a table by a key, so that the program can read them with askback.Values. A table of
// Latest, Load or From needs none: it is read by its own key.
//
//	table.Serve(totals, "by-region", func(t stream.Entry[string, int64]) string { return t.Key })
//
// The step has one task. Two rows with one key are a bad row. While the table has a bad row, reads see
// its last good round. Each deploy computes the rows anew, and reads wait for that. A savepoint does not
// hold them, so after a change of the plan reads also wait for the correction of a bad row.
//
// The result is the same table. Its methods OnDisk and Standby change this step.
func Serve[K, T any](in Table[T], name string, key func(T) K) Table[T] {
	in.keeper = in.serve(name, key != nil, operator.KeyBy(key))
	return in
}

func (h handle) serve(name string, has bool, by *operator.Keying) untyped {
	s := step{Name: name, Output: operator.TypeOf[int64]()}
	s.needs(has)
	if by.Err != nil {
		s.reject("%v cannot be a key: %v", by.Type, by.Err)
	}
	newKey := func(rules.Rules) func([]byte, operator.Ref) ([]byte, error) {
		keyer := by.Keyer()
		return func(dst []byte, row operator.Ref) ([]byte, error) { return keyer.Append(dst, row), nil }
	}
	o := relation.Output{NewKey: newKey, Served: &by.KeyType}
	return h.output(&s, o, func(func(operator.Ref)) relation.Receiver {
		change := func([]byte, operator.Ref, int64, int64, int64) {}
		return relation.Receiver{Begin: func() {}, Change: change, Commit: func(int) {}}
	})
}
