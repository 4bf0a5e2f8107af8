package sim

import (
	"context"
	"strings"

	"github.com/askback/askback/stream"
)

// A pass is a kind of step without state that a flow may be read through.
type pass struct {
	name  string
	apply func(v item, out func(item))
	then  *pass // must come last, for its additions are to be removed
}

// decoy begins the roots of items that the shapes must not see.
const decoy = "~"

func isDecoy(v item) bool { return strings.HasPrefix(v.Root, decoy) }

func changed(v item) item { v.Value = v.Value*3 + 1; return v }

func change(v item, out func(item)) { out(changed(v)) }

func dropDecoys(v item, out func(item)) {
	if !isDecoy(v) {
		out(v)
	}
}

func addDecoys(v item, out func(item)) {
	if v.Value%2 == 0 {
		out(itemOf(decoy+v.Root, v.Value))
	}
	out(v)
	if v.Value%3 == 0 {
		out(item{decoy, v.Value, v.Pad})
	}
}

// The kinds of step that a flow may be read through.
var (
	keepRoots  = &pass{"filter", dropDecoys, nil}
	mapping    = &pass{"map", change, nil}
	flat       = &pass{"flat", addDecoys, keepRoots}
	trying     = &pass{"try", change, nil}
	tryingFlat = &pass{"tryflat", addDecoys, keepRoots}
	passes     = []*pass{keepRoots, mapping, flat, trying, tryingFlat}
)

// declare adds the step of package stream that does what apply does.
func (p *pass) declare(k *typed, s stream.Stream[item], name string) stream.Stream[item] {
	switch p {
	case keepRoots:
		return stream.Filter(s, name, func(v item) bool { return !isDecoy(v) })
	case mapping:
		return stream.Map(s, name, changed)
	case flat:
		return stream.FlatMap(s, name, addDecoys)
	case trying:
		return stream.TryMap(s, name, func(_ context.Context, v item) (item, error) { return changed(v), k.w.outage() })
	}
	return stream.TryFlatMap(s, name, func(_ context.Context, v item, out func(item)) error {
		if err := k.w.outage(); err != nil {
			return err
		}
		addDecoys(v, out)
		return nil
	})
}
