package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
)

func TestSkip(t *testing.T) {
	const tuple = "count.0:42:9f3a1c07b2e4"
	h := newHanding(t, program("a", 1), "a", "b")
	skip := func(tuple string) error {
		return h.decided(h.core.Skip(h.now, &cluster.SkipRequest{Name: "job", Tuple: tuple}))
	}
	h.refuses(skip(tuple), "has not failed at a tuple")
	h.state[count0], h.failure[count0] = status.Failed, &status.Failure{Task: count0, Skip: tuple}
	h.pass(time.Second)
	h.refuses(skip("another"), "has failed at tuple "+tuple)
	h.must(skip(tuple))
	if r := h.record(); r.Status != cluster.Active || !slices.Equal(r.Skips, []string{tuple}) {
		t.Errorf("it is %s, and skips %q", r.Status, r.Skips)
	}
}
