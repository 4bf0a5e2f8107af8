package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// Each bound of a request is allowed, and one more is not.
func TestBounds(t *testing.T) {
	submit := func(change func(*cluster.SubmitRequest, int)) func(int) error {
		return func(n int) error {
			q := cluster.SubmitRequest{Spec: spec(), Artefact: cluster.Artefact{SHA256: strings.Repeat("ab", 32), Size: 1}, Nonce: "n"}
			change(&q, n)
			return q.Check()
		}
	}
	repeat := func(text string, n int) (all []string) {
		for range n {
			all = append(all, text)
		}
		return all
	}
	for name, test := range map[string]struct {
		least, most int
		check       func(n int) error
	}{
		"workers":   {0, 10_000, submit(func(q *cluster.SubmitRequest, n int) { q.Workers = n })},
		"tags":      {0, 100, submit(func(q *cluster.SubmitRequest, n int) { q.Tags = repeat("a", n) })},
		"arguments": {0, 1000, submit(func(q *cluster.SubmitRequest, n int) { q.Args = repeat("a", n) })},
		"argument":  {0, 64 << 10, submit(func(q *cluster.SubmitRequest, n int) { q.Args = []string{"", strings.Repeat("a", n)} })},
		"task log":  {1 << 20, 1 << 40, submit(func(q *cluster.SubmitRequest, n int) { q.TaskLogSize = int64(n) })},
		"secrets":   {0, 100, submit(func(q *cluster.SubmitRequest, n int) { q.Sealed = &cluster.Sealed{Names: repeat("a", n)} })},
		"sealed":    {0, cluster.MaxSealed, submit(func(q *cluster.SubmitRequest, n int) { q.Sealed = &cluster.Sealed{Box: make([]byte, n)} })},
		"size":      {1, 1 << 50, submit(func(q *cluster.SubmitRequest, n int) { q.Artefact.Size = int64(n) })},
		"tasks": {1, 99_999, submit(func(q *cluster.SubmitRequest, n int) {
			q.Spec.Operators[0].Parallel, q.Spec.Operators[1].Parallel, q.Spec.Edges = n, 1, nil
		})},
		"targets":     {1, 2, submit(func(q *cluster.SubmitRequest, n int) { q.Spec.Edges[0].Targets = n })},
		"name":        {1, cluster.MaxName, submit(func(q *cluster.SubmitRequest, n int) { q.Spec.Name = strings.Repeat("a", n) })},
		"slots":       {1, 10_000, func(n int) error { return (&cluster.Host{Name: "h", Slots: n}).Check() }},
		"wait":        {0, int(24 * time.Hour), func(n int) error { return (&cluster.KillRequest{Wait: time.Duration(n)}).Check() }},
		"level":       {0, int(24 * time.Hour), func(n int) error { return (&cluster.LevelRequest{Level: "info", For: time.Duration(n)}).Check() }},
		"log of one":  {1 << 20, 1 << 40, func(n int) error { return (&cluster.TaskLogRequest{Size: int64(n)}).Check() }},
		"parallelism": {1, 100_000, func(n int) error { return cluster.CheckParallelism(map[string]int{"a": n}) }},
	} {
		for _, n := range []int{test.least, test.most} {
			if err := test.check(n); err != nil {
				t.Errorf("%s: %d is refused: %v", name, n, err)
			}
		}
		unbounded := test.most >= 1<<40 && test.most != int(24*time.Hour)
		if test.least > 0 && test.check(test.least-1) == nil || !unbounded && test.check(test.most+1) == nil {
			t.Errorf("%s: %d or %d is allowed", name, test.least-1, test.most+1)
		}
	}
}

// A log is full when a tenth of its room is left, or less than a record of a snapshot needs, and without a limit never.
func TestLogUseFull(t *testing.T) {
	for room, want := range map[[2]int64]bool{{899e6, 1e9}: false, {900e6, 1e9}: true, {766 << 10, 1 << 20}: false, {767 << 10, 1 << 20}: true, {1 << 40, 0}: false, {}: false} {
		use := cluster.LogUse{Bytes: room[0], Limit: room[1]}
		if use.Full() != want {
			t.Errorf("%+v is full: %v", use, use.Full())
		}
	}
	lost := []cluster.LostTuples{{Operator: "a", Dead: 1, Dropped: 10, Late: 100, DroppedLate: 1000}, {Dead: 2, Dropped: 20, Late: 200, DroppedLate: 2000}}
	if sum := cluster.SumLost(lost); sum != (cluster.LostTuples{Dead: 3, Dropped: 30, Late: 300, DroppedLate: 3000}) {
		t.Errorf("%+v", sum)
	}
}

// A keepalive is of the process that sent it.
func TestKeepalive(t *testing.T) {
	started := time.Now()
	k := cluster.KeepaliveOf(started)
	if !k.Of(started) || !k.Of(started.Round(0).UTC()) || k.Of(started.Add(time.Millisecond)) {
		t.Error("it is taken for another process's, or another's for its own")
	}
	if read, ok := cluster.ParseKeepalive(k.Marshal()); !ok || read != k {
		t.Errorf("%s is read as %d, %v", k.Marshal(), read, ok)
	}
	for _, text := range []string{"", "{}", "x", strings.Repeat("0", 21)} {
		if _, ok := cluster.ParseKeepalive([]byte(text)); ok {
			t.Errorf("%q is taken for a keepalive", text)
		}
	}
}
