package core_test

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// today makes a Spec one of a program of format 2. Its plan had the version Spec.Plan in format 1.
func today(s *cluster.Spec) {
	s.Versions = []cluster.Version{{Format: 2, Plan: 2000}, {Format: 1, Plan: s.Plan}}
	s.Plan, s.Layout = 2000, 1
}

// deploy submits a program with Resume, whose digest is made of its name. It returns the refusal.
func (w *world) deploy(program string, adjust func(*cluster.SubmitRequest)) error {
	q := request("words", 1)
	q.Spec, q.Resume, q.Nonce, q.Artefact.SHA256 = three(2), true, rand.Text(), strings.Repeat(program, 64)
	if today(&q.Spec); adjust != nil {
		adjust(q)
	}
	s, _, _, err := w.core.Admit(q)
	if err == nil {
		w.accept(s, "bob")
		w.settle()
	}
	return err
}

func (w *world) mustDeploy(program string, adjust func(*cluster.SubmitRequest)) {
	w.Helper()
	if err := w.deploy(program, adjust); err != nil {
		w.Fatalf("%v", err)
	}
}

// until passes time until the record meets a condition.
func (w *world) until(what string, holds func(*cluster.Record) bool) *cluster.Record {
	w.Helper()
	for range 1000 {
		if r := w.core.Record("words"); holds(r) {
			return r
		}
		w.pass(100 * time.Millisecond)
	}
	w.Fatalf("never %s: %+v", what, w.core.Record("words"))
	return nil
}

func runs(program string) func(*cluster.Record) bool {
	return func(r *cluster.Record) bool { return r.Artefact.SHA256 == strings.Repeat(program, 64) }
}

func released(r *cluster.Record) bool { return r.Drain == nil }

// The program changes only when the topology is drained, and spouts read on only when all tasks have the new one.
func TestDeploy(t *testing.T) {
	w := begun(t, today)
	w.mustDeploy("c", nil)
	if err := w.deploy("d", nil); refused(err) != cluster.CodeConflict {
		t.Errorf("a second deploy: %v", err)
	}
	w.lead()
	w.pass(10 * time.Second)
	if r := w.core.Record("words"); runs("c")(r) || r.Next() == nil || len(w.core.Programs()) != 2 {
		t.Fatalf("before the standstill: %+v, with programs %v", r, w.core.Programs())
	}
	w.stand(7)
	w.until("switched", runs("c"))
	clear(w.stands)
	w.pass(time.Minute)
	if r := w.core.Record("words"); r.Drain == nil || r.Writer != "" {
		t.Fatalf("while the new workers begin: %+v", r)
	}
	w.stand(7)
	w.until("released", released)
}

func TestDeployRefused(t *testing.T) {
	w := begun(t, today)
	w.stand(7)
	delete(w.stands, count0)
	w.mustDeploy("c", nil)
	if r := w.until("given up", released); runs("c")(r) || !strings.Contains(r.Reason, "count.0") || len(w.core.Programs()) != 1 {
		t.Errorf("%+v", r)
	}
}

// A failed topology goes on without a drain, and its workers know whether the log is another program's.
func TestDeployAfterFailure(t *testing.T) {
	w := begun(t, today)
	w.stand(7)
	w.mustDeploy("c", nil)
	w.until("released", released)
	clear(w.stands)
	fail := func() {
		w.state[count0], w.problem[count0] = status.Failed, "no"
		w.until("failed", func(r *cluster.Record) bool { return r.Status == cluster.Failed })
		clear(w.state)
	}
	fail()
	if err := w.deploy("d", func(q *cluster.SubmitRequest) { q.Spec.Layout++ }); err == nil || !strings.Contains(err.Error(), "other fields") {
		t.Errorf("other fields without a drain: %v", err)
	}
	w.mustDeploy("d", nil)
	if r := w.core.Record("words"); !runs("d")(r) || r.Status != cluster.Active || r.Writer == "" {
		t.Fatalf("%+v", r)
	}
	fail()
	w.mustDeploy("c", nil)
	if r := w.core.Record("words"); !runs("c")(r) || r.Writer != "" {
		t.Fatalf("with the log's own program: %+v", r)
	}

	// A program that fails before it has read anything leaves a drained log.
	w.stand(7)
	w.until("released", released)
	w.mustDeploy("e", func(q *cluster.SubmitRequest) { q.Spec.Layout++ })
	w.until("switched", runs("e"))
	clear(w.stands)
	fail()
	w.mustDeploy("c", nil)
}

// A log of format 1 keeps its rules until it is drained, with or without a drain by the earlier program.
func TestDeployUpgrades(t *testing.T) {
	for _, noDrain := range []bool{false, true} {
		w := begun(t, nil)
		frames := w.core.Record("words").Spec.Plan
		if !noDrain {
			w.stand(7)
		}
		w.mustDeploy("c", func(q *cluster.SubmitRequest) { q.NoDrain = noDrain })
		w.until("switched", runs("c"))
		clear(w.stands)
		w.pass(time.Minute)
		if r := w.core.Record("words"); r.Written != (cluster.Version{Format: 1, Plan: frames}) || r.Drain == nil {
			t.Fatalf("no drain %v, before it has caught up: %+v", noDrain, r)
		}
		w.stand(7)
		r := w.until("upgraded", func(r *cluster.Record) bool { return r.Written.Format == 2 })
		if r.Drain == nil || r.Spec.Plan != frames {
			t.Fatalf("no drain %v, before all tasks have the new rules: %+v", noDrain, r)
		}
		w.until("released", released)
	}
}

// A sink that cannot tell how far it has written keeps the earlier rules until a running job is drained.
func TestDeployWaitsForUnsureSink(t *testing.T) {
	w := begun(t, func(*cluster.Spec) {})
	w.unsure = true
	w.stand(7)
	w.mustDeploy("c", func(q *cluster.SubmitRequest) { q.NoDrain = true })
	if r := w.until("released", released); !runs("c")(r) || r.Written.Format != 1 {
		t.Fatalf("without a drain: %+v", r)
	}
	w.mustDeploy("c", nil)
	if r := w.until("released", released); r.Written.Format != 2 {
		t.Fatalf("after a drain: %+v", r)
	}
}

// A task that is complete stands still.
func TestDeployBesideCompleteTask(t *testing.T) {
	w := begun(t, today)
	lines := msgid.Alias{Operator: "lines"}
	w.stand(7)
	delete(w.stands, lines)
	w.state[lines] = status.Complete
	w.mustDeploy("c", nil)
	w.until("switched", runs("c"))
}
