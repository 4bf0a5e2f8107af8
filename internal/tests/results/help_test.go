package results

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

type event struct {
	Key string
	At  time.Time
}

func (e event) key() string     { return e.Key }
func (e event) when() time.Time { return e.At }

var noon = time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)

// at makes an event that happens that long after noon.
func at(key string, d time.Duration) event { return event{key, noon.Add(d)} }

// same compares values by their texts, in any order.
func same[T any](t testing.TB, values []T, want ...string) {
	t.Helper()
	var got []string
	for _, v := range values {
		got = append(got, fmt.Sprint(v))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("\n got %q\nwant %q", got, want)
	}
}

// counts ends windows' counts in a sink, each as "12:00 key 2".
func counts[V any](h *streamtest.Harness, s stream.Stream[stream.Result[string, V]]) *streamtest.Output[string] {
	return streamtest.Out(h, "out", stream.Map(s, "text", func(r stream.Result[string, V]) string {
		return fmt.Sprint(r.Start.Format("15:04 "), r.Key, " ", r.Value)
	}))
}

// refusal returns the error for which a topology is not built.
func refusal(h *streamtest.Harness) error {
	plan, err := h.Topology().Builder().Build()
	if err != nil {
		return err
	}
	return plan.Refusal()
}

// restore restores all tasks from a snapshot of what they have done so far.
func restore(h *streamtest.Harness) {
	h.Checkpoint()
	h.Restart()
}
