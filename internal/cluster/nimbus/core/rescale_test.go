package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// three is a pipeline of a spout, an operator that keeps nothing, and one with keyed state.
func three(split int) cluster.Spec {
	return cluster.Spec{
		Name: "words", Strategy: "backtrack", Plan: uint64(1000 + split),
		Runtime: cluster.Runtime, Versions: []cluster.Version{{Format: 1, Plan: uint64(1000 + split)}},
		Operators: []cluster.Operator{
			{Name: "lines", Spout: true, Parallel: 1, Log: true}, {Name: "split", Parallel: split, Log: true}, {Name: "count", Parallel: 2, Log: true},
		},
		Edges: []cluster.Edge{
			{From: "lines", To: "split", Grouping: "shuffle", Targets: split},
			{From: "split", To: "count", Grouping: "group by", Targets: 2, First: uint32(split)},
		},
	}
}

// begun is a world in which that topology runs.
func begun(t *testing.T, adjust func(*cluster.Spec)) *world {
	w := newWorld(t, "a", "b")
	q := request("words", 2)
	q.Spec = three(2)
	if adjust != nil {
		adjust(&q.Spec)
	}
	s, _, _, err := w.core.Admit(q)
	if err != nil {
		t.Fatal(err)
	}
	w.accept(s, "anna")
	w.keeps["count"] = "keyed state"
	w.pass(2 * cluster.HeartbeatEvery)
	return w
}

// stand has all tasks stand still somewhere.
func (w *world) stand(at uint64) {
	for _, alias := range w.core.Record("words").Spec.Tasks() {
		w.stands[alias] = at
	}
}

// beginRescale asks for another number of tasks of split.
func (w *world) beginRescale(split int) {
	w.Helper()
	q, spec := &cluster.RebalanceRequest{Name: "words", Parallel: map[string]int{"split": split}}, three(split)
	x, _, err := w.core.StartRescale(w.now, q, &spec)
	if err != nil {
		w.Fatalf("%v", err)
	}
	w.write(x)
}

func TestRescaleRefused(t *testing.T) {
	kill := func(w *world) { w.kill("words", time.Minute) }
	for what, c := range map[string]struct {
		before   func(*world)
		parallel map[string]int
		workers  int
		code     cluster.ErrCode
		text     string
	}{
		"no tasks":     {parallel: map[string]int{"split": 0}, code: cluster.CodeBadRequest, text: "want 1 to"},
		"a path":       {parallel: map[string]int{"../x": 1}, code: cluster.CodeBadRequest, text: "invalid name"},
		"with workers": {workers: 3, code: cluster.CodeBadRequest, text: "one after the other"},
		"killing":      {before: kill, code: cluster.CodeConflict, text: "cannot go on"},
	} {
		t.Run(what, func(t *testing.T) {
			w := begun(t, nil)
			if c.before != nil {
				c.before(w)
			}
			q := &cluster.RebalanceRequest{Name: "words", Parallel: c.parallel, Workers: c.workers}
			if _, _, _, err := w.core.CheckRescale(w.now, q); refused(err) != c.code || !strings.Contains(err.Error(), c.text) {
				t.Errorf("%v, want %s %q", err, c.code, c.text)
			}
		})
	}
}

// Tasks that find no place are no matter of a moment: the refusal names what is missing, and is not to be repeated.
func TestRescaleWithoutRoom(t *testing.T) {
	w := newWorld(t, "a")
	w.submit("first", 2) // takes both slots
	q := request("words", 2)
	q.Spec = three(2)
	s, _, _, err := w.core.Admit(q)
	if err != nil {
		t.Fatal(err)
	}
	w.accept(s, "anna")
	w.pass(2 * cluster.HeartbeatEvery)
	_, _, _, err = w.core.CheckRescale(w.now, &cluster.RebalanceRequest{Name: "words", Parallel: map[string]int{"split": 3}})
	if refused(err) != cluster.CodeConflict || !strings.Contains(err.Error(), "slot") {
		t.Errorf("%q %v, want a conflict that names the shortage", refused(err), err)
	}
}
