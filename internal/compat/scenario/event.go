package scenario

import (
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/stream"
)

// An event is a value of the typed scenarios. Ten happen each second.
type event struct {
	N      int64
	User   string
	Amount int64
	At     time.Time
}

// A user has bursts of events that are at most 6 s apart, and then is silent for more than 30 s.
// A pause lies far from both, so that no result depends on when exactly a watermark comes.
const pause = 15 * time.Second

var (
	begin = time.Date(2020, time.February, 29, 23, 57, 0, 0, time.UTC)
	zones = []*time.Location{time.UTC, time.FixedZone("", 19800), time.FixedZone("", -8*3600)}
)

func eventOf(n int64) event {
	return event{
		N: n, User: fmt.Sprint("user", (n/25+n%4*3)%23), Amount: n*7919%10007 - 1000,
		At: begin.Add(time.Duration(n) * 100 * time.Millisecond),
	}
}

// local returns the time with an offset. Tuples carry none, so a step adds it before it stores.
func (v event) local() time.Time { return v.At.In(zones[v.N%3]) }

func (v event) user() string    { return v.User }
func (v event) amount() int64   { return v.Amount }
func (v event) time() time.Time { return v.At }

// eventsOf returns the first events.
func eventsOf(size int64) (all []event) {
	for n := range size {
		all = append(all, eventOf(n))
	}
	return all
}

// events begins a stream with a source of events, and reports each to Read.
func (e *Env) events(t *stream.Topology, name string, from stream.Source[event]) stream.Stream[event] {
	return stream.Map(stream.From(t, name, pausing(e, from)), name+"-read", func(v event) event {
		e.Read(name, v.N)
		return v
	})
}

// line joins values by spaces. A time keeps its offset.
func line(values ...any) string {
	words := make([]string, len(values))
	for i, v := range values {
		if at, ok := v.(time.Time); ok {
			v = at.Format(time.RFC3339Nano)
		}
		words[i] = fmt.Sprint(v)
	}
	return strings.Join(words, " ")
}

// entries turns the results of a fold into lines.
func entries[K, V any](in stream.Stream[stream.Entry[K, V]], label string) stream.Stream[string] {
	return stream.Map(in, label+"-line", func(r stream.Entry[K, V]) string {
		return line(label, r.Key, r.Value)
	})
}

// group divides events by a key, in their order.
func group[K comparable](all []event, key func(event) K) map[K][]event {
	groups := map[K][]event{}
	for _, v := range all {
		groups[key(v)] = append(groups[key(v)], v)
	}
	return groups
}

// bursts divides the events of each user where they pause.
func bursts(all []event) (parts [][]event) {
	for _, of := range group(all, event.user) {
		from := 0
		for i := range of {
			if i+1 == len(of) || of[i+1].At.Sub(of[i].At) > pause {
				parts, from = append(parts, of[from:i+1]), i+1
			}
		}
	}
	return parts
}

func sum(all []event) (total int64) {
	for _, v := range all {
		total += v.Amount
	}
	return total
}
