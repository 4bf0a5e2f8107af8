package operator

import (
	"fmt"

	"github.com/askback/askback/internal/keyed"
)

// rawMaps returns the maps of package state that a step's user code has opened by itself.
func (s *step) rawMaps() []*keyed.Raw {
	if s.raw == nil {
		return nil
	}
	return (*keyed.Store)(s.raw).RawMaps(s.ofRows)
}

// rawTables returns the tables of those maps. Their keys need not be those by which values are routed,
// so an entry without a home stays with its task.
func (x *Instance) rawTables(s *step) (all []Table) {
	for _, m := range s.rawMaps() {
		name, keys, values := m.Describe()
		name = fmt.Sprintf("state.Map[%s] %s", keys, name)
		// What Prepare has put into the map gives way, as it does to a snapshot.
		cleared := false
		clearOnce := func() {
			if !cleared {
				m.Clear()
			}
			cleared = true
		}
		all = append(all, Table{Name: name, Scope: OfTask, Type: values, Notes: 1, Rows: m.Map, Homes: m.Homes(),
			Split: func(r Row, notes []int64) ([]byte, Ref) {
				notes[0] = int64(r.Number)
				return m.KeyOf(r), Ref(r.Value)
			},
			Find: m.Find,
			Import: func(key []byte, v Ref, notes []int64) {
				clearOnce()
				if at, err := m.Import(key, uint64(notes[0])); err != nil {
					x.setErr(fmt.Errorf("step %q: %s: %w", s.Name, name, err))
				} else {
					reflected(values, Ref(at)).Set(reflected(values, v))
				}
			},
			Remove: func(key []byte, _ []int64) { m.Remove(key) },
		}, Table{Name: name + " NextNumber()", Scope: OfTask, Notes: 1, Copied: m.Homes() != nil,
			Export: func(yield func([]byte, Ref, ...int64)) { yield(nil, nil, int64(m.NextNumber())) },
			Import: func(_ []byte, _ Ref, notes []int64) {
				clearOnce()
				m.Skip(uint64(notes[0]))
			},
		})
	}
	return all
}

// hasEntries reports whether the task's store has any beside those of raw maps.
func (x *Instance) hasEntries() bool {
	n := x.task.State().Len()
	for _, s := range x.steps {
		for _, m := range s.rawMaps() {
			n -= m.Len()
		}
	}
	return n > 0
}
