package reading

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"sync"

	"github.com/askback/askback/internal/status/facts"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
)

// A Bare is a field that gets a time or a decimal unconverted, as an integer gets a timestamp.
type Bare struct {
	Type, Path string // the name of the decoded type, and the way from that to the field
	Name       string // of the field, for the error
	Unit       string // the writer's; it is stored
}

// Units has the last unit of each Bare field, so that a change is noticed. A task keeps one in its position, against a
// change across restarts. A format keeps one for all tasks of its process. The zero value is empty.
//
// Decoders are ahead of the position, and a change is not recorded. That does no harm: it decides only on a failure.
type Units struct {
	mu     sync.Mutex
	last   map[uint64]string // by the hash of the field
	stored []byte            // nil after a change
}

// maxUnits bounds a position, since the columns that are read into a map can have ever new names.
const maxUnits = 4096

type (
	unitsKey  struct{}
	taskUnits struct {
		source string
		units  *Units
	}
)

// WithUnits returns the context for the decoders of a task. The name is the same for all tasks of a source.
// It states the units of the task's position, for another task may be the only one to read the next unit.
func WithUnits(ctx context.Context, source string, u *Units) context.Context {
	u.stateEarlier(ctx)
	return context.WithValue(ctx, unitsKey{}, taskUnits{source, u})
}

func (u *Units) stateEarlier(ctx context.Context) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, field := range slices.Sorted(maps.Keys(u.last)) {
		facts.State(ctx, facts.Fact{Kind: facts.Unit, Subject: field, Digest: hashOf(u.last[field]), Earlier: true})
	}
}

// Note returns an error if a field had another unit before, in a format's Units or in those of the task. The tasks of
// other processes are compared through a fact. A decoder calls it once for each schema.
func (u *Units) Note(ctx context.Context, b Bare, remedy string) error {
	task, _ := ctx.Value(unitsKey{}).(taskUnits)
	replaces := !rules.FromContext(ctx).RefusesRisks()
	field := hashOf(b.Type, b.Path)
	var other string
	if task.units != nil {
		other = task.units.note(field, b.Unit, replaces)
	}
	if other == "" {
		other = u.note(hashOf(task.source, b.Type, b.Path), b.Unit, replaces)
	}
	if other != "" {
		const text = "field %.200s gets bare values, and was written both as %s and as %s: %s"
		return fmt.Errorf(text, b.Name, other, b.Unit, remedy)
	}
	if task.source != "" && !replaces {
		facts.State(ctx, facts.Fact{Kind: facts.Unit, Subject: field, Digest: hashOf(b.Unit), Name: b.Name})
	}
	return nil
}

func hashOf(texts ...string) uint64 {
	h := fnv.New64a()
	for _, text := range texts {
		_, _ = h.Write(stored.AppendText(nil, text)) // it has no errors
	}
	return h.Sum64()
}

// note sets the unit of a field. Unless it replaces units, it keeps and returns an earlier one that differs.
func (u *Units) note(field uint64, unit string, replaces bool) (other string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch other = u.last[field]; {
	case other == unit:
	case other == "" || replaces:
		u.set(field, unit)
	default:
		return other
	}
	return ""
}

func (u *Units) set(field uint64, unit string) {
	if u.last == nil {
		u.last = map[uint64]string{}
	}
	if len(u.last) < maxUnits || u.last[field] != "" {
		u.last[field], u.stored = unit, nil
	}
}

// Stored returns the form for a position, which must not be changed. It is empty if there is no unit.
func (u *Units) Stored() []byte {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.stored == nil && len(u.last) > 0 {
		for _, field := range slices.Sorted(maps.Keys(u.last)) {
			u.stored = binary.BigEndian.AppendUint64(u.stored, field)
			u.stored = stored.AppendText(u.stored, u.last[field])
		}
	}
	return u.stored
}

// Add takes the units of a result of Stored, and reports whether it is one.
func (u *Units) Add(form []byte) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	r := stored.Reader{B: form}
	for len(r.B) > 0 {
		field, unit := r.BigEndian(8), r.Text()
		if r.Bad || len(unit) == 0 {
			return false
		}
		u.set(field, string(unit))
	}
	return true
}
