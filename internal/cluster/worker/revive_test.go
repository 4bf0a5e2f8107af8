package worker_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/worker"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// An activation restores a failed task at the tuple at fault. It fails again for as long as the cause is there.
func TestRevived(t *testing.T) {
	for _, strategy := range []string{"backtrack", "barrier"} {
		for how, fail := range map[string]func() error{
			"error": func() error { return errors.New("the table is missing") },
			"panic": func() error { panic("the table is missing") },
		} {
			t.Run(strategy+"/"+how, func(t *testing.T) { testRevived(t, strategy, fail) })
		}
	}
}

func testRevived(t *testing.T, strategy string, fail func() error) {
	s := newSite(t)
	var mended atomic.Bool
	b := topology.New("failing")
	b.Spout("numbers", spout.Generate(100, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("strict", bolt.Func(func(_ context.Context, in tuple.Tuple, _ bolt.Emitter) error {
		if in.Int(0) == 41 && !mended.Load() {
			return fail()
		}
		return nil
	})).Shuffle("numbers")
	spec, err := worker.Describe(b, strategy, recovery.Config{}, 0)
	check(t, err)
	s.spec = spec
	var operators []string
	for _, o := range spec.Operators {
		operators = append(operators, o.Name)
	}
	ctx, stop := context.WithCancel(t.Context())
	launch, ended := encode(t, s.launch(0, operators...)), make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = worker.Run(ctx, b, launch)
	}()
	defer func() { stop(); <-ended }()
	await := func(state status.State) (found status.Task) {
		s.until("strict.0 is "+string(state), func() bool {
			for _, found = range s.heartbeat(0).Tasks {
				if found.Alias.Operator == "strict" {
					return found.State == state
				}
			}
			return false
		})
		return found
	}
	activate := func(n int) {
		s.until("the failure is published", func() bool {
			final := 0
			for _, e := range s.happened(cluster.TaskFailed) {
				if e.Failure != nil {
					final++
				}
			}
			return final >= n
		})
		o := s.order(uint64(1+n), operators...)
		o.Revivals = n
		s.send(0, o)
	}

	first := await(status.Failed)
	activate(1)
	if again := await(status.Failed); again.Incarnation <= first.Incarnation {
		t.Fatalf("after the activation it is reported as failed with incarnation %d, as before", again.Incarnation)
	}
	mended.Store(true)
	activate(2)
	if done := await(status.Complete); done.Consumed < 100 || done.Error != "" {
		t.Errorf("consumed %d of 100, with the error %q", done.Consumed, done.Error)
	}
}
