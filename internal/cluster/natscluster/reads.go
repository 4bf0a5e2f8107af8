package natscluster

import (
	"cmp"
	"context"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
)

// readsSuffix follows a topology's name in the subject of its events of the kind cluster.DataRead. The stream bounds
// each subject, so these events and the others never push each other out. No worker may publish there.
const readsSuffix = "~reads"

// subjectOf returns the subject of an event.
func subjectOf(p Subjects, e *cluster.Event) string {
	if e.Kind == cluster.DataRead {
		return p.Event(e.Instance.Name() + readsSuffix)
	}
	return p.Event(cmp.Or(string(e.Instance), cluster.ClusterEvents))
}

// WithReads merges into the result of ReadEvents the reads of some instances of one topology; the instance "" is the
// cluster. ReadEvents has checked their names, and has the same limit. If that is reached, reads take at most half.
func WithReads(
	ctx context.Context, nc *nats.Conn, p Subjects, events []cluster.Event, of []cluster.Instance, limit int,
) ([]cluster.Event, error) {
	if limit <= 0 {
		limit = defaultEvents
	}
	reads, err := readEvents(ctx, nc, p, of[0].Name()+readsSuffix, limit)
	if err != nil {
		return nil, err
	}
	reads = slices.DeleteFunc(reads, func(e cluster.Event) bool { return !slices.Contains(of, e.Instance) })
	if len(reads) == 0 {
		return events, nil
	}
	reads = newest(reads, max(limit/2, limit-len(events)))
	return newest(merged(events, reads), limit), nil
}

// newest returns the last n events.
func newest(events []cluster.Event, n int) []cluster.Event { return events[max(0, len(events)-n):] }

// merged joins two lists by time. Each keeps its order, which is the stream's: the clocks of hosts differ.
func merged(a, b []cluster.Event) []cluster.Event {
	var all []cluster.Event
	for len(a) > 0 && len(b) > 0 {
		first := &a
		if b[0].At.Before(a[0].At) {
			first = &b
		}
		all = append(all, (*first)[0])
		*first = (*first)[1:]
	}
	return slices.Concat(all, a, b)
}
