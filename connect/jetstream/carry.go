package jetstream

import (
	"errors"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
)

const leftForm = "jetstream "

// Leave implements savepoint.Carrier.
func (t *task) Leave() ([]byte, error) { return t.Position([]byte(leftForm)), nil }

// Enter implements savepoint.Carrier. With another number of tasks, each goes on where the slowest
// earlier one was, and passes over what the others have emitted.
func (t *task) Enter(left [][]byte, _ bool) error {
	var (
		all     position.Handover
		slowest span
		from    cursor
		end     uint64
		witness stamp
	)
	t.chosen = false
	for i, data := range left {
		if len(data) < len(leftForm) || string(data[:len(leftForm)]) != leftForm {
			return reading.ErrOtherSource
		}
		of, at, err := t.parse(data[len(leftForm):], len(left))
		switch {
		case err != nil:
			return bolt.Permanent(reading.OtherInput(err))
		case len(left) == t.parallel:
			if i == t.index {
				t.span, t.cursor = of, at
				t.units.Add(at.storedUnits)
				return nil
			}
		case at.loose:
			return bolt.Permanent(errors.New("its position has an earlier format: " +
				"keep the number of its tasks until it has read a message"))
		case i == 0 || at.next < from.next:
			slowest, from = of, at
		}
		if len(left) != t.parallel {
			t.units.Add(at.storedUnits)
		}
		all.Add(position.Mark{Next: at.next, Offset: uint64(at.offset)}, at.earlier)
		if of.witness.seq > witness.seq { // it must vouch for all that is passed over
			witness = of.witness
		}
		end = max(end, of.end) // tasks in several processes have each decided on one
	}
	t.span, t.cursor = slowest, cursor{next: from.next, passed: from.passed}
	t.span.end, t.span.witness = end, witness
	t.earlier, _ = all.Passed()
	return nil
}

// emittedEarlier reports whether an earlier task has emitted a message of this one. If that has emitted
// some of its lines, the task goes behind them.
func (t *task) emittedEarlier(m *message) bool {
	t.earlier = t.earlier.From(m.seq)
	done, within := t.earlier.Of(t.key(m), m.seq)
	if within != nil {
		t.offset = max(t.offset, int(min(within.Offset, uint64(len(m.data)))))
	}
	return done
}
