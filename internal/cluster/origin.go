package cluster

import "fmt"

// An Origin is the instance that a topology was before its numbers of tasks changed without a savepoint. Only stored
// records have one. Each task begins with the state that it had there, except those of operators whose number of tasks
// has changed.
type Origin struct {
	Instance         Instance          `json:"instance"`
	Plan             uint64            `json:"plan,string"`
	Written          Version           `json:"written,omitzero"` // as in its Record
	Parallel         map[string]int    `json:"parallel,omitempty"`
	QuiescePositions map[string]uint64 `json:"quiesce_positions"` // by task; a task that is missing begins empty
}

// Check returns an error if an origin cannot be that of an instance.
func (o *Origin) Check(of Instance) error {
	if err := o.Instance.Check(); err != nil {
		return err
	}
	if o.Instance.Name() != of.Name() || o.Instance == of {
		return fmt.Errorf("%w: %s cannot go on from %s", ErrName, of, o.Instance)
	}
	return nil
}
