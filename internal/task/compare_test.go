package task

import (
	"fmt"
	"strings"
	"testing"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
)

// mapped is a bolt with one map.
type mapped struct{ bolt.Bolt }

func (mapped) Prepare(c bolt.Context) error {
	_, err := state.Open[string, int](c, "n")
	return err
}

// A task refuses what Compare does, also of steps that are not its own. A rollback has no other check.
func TestImportRefusesByTheHeads(t *testing.T) {
	b := topology.New("heads")
	b.Spout("numbers", spout.Generate(1, func(i int64, out spout.Emitter) error { return out.Emit(i) })).Fields("n")
	b.Bolt("x", func() bolt.Bolt { return mapped{} }).Global("numbers")
	plan := must.Get(b.Build())
	own := []savepoint.Table{{Name: "Snapshot()", Scope: savepoint.OfTask}}
	for name, c := range map[string]struct {
		was        savepoint.Step
		drop       []string
		want       string
		beforehand bool
	}{
		"unclaimed":       {was: savepoint.Step{Name: "gone", Tasks: 1, Tables: own}},
		"maybe renamed":   {was: savepoint.Step{Name: "gone", Role: savepoint.Sink, Tasks: 1, Tables: own}, want: "--rename-state gone=x", beforehand: true},
		"dropped":         {was: savepoint.Step{Name: "gone", Tasks: 1, Tables: own}, drop: []string{"gone"}},
		"a typo":          {was: savepoint.Step{Name: "x", Tasks: 1}, drop: []string{"y"}, want: `no step "y"`, beforehand: true},
		"other semantics": {was: savepoint.Step{Name: "x", Tasks: 1, Tables: own, Semantics: "old"}, want: `had Semantics("old")`, beforehand: true},
		"a stuck sink":    {was: savepoint.Step{Name: "x", Tasks: 1, Tables: own, Stuck: "it is so"}, want: "since it is so", beforehand: true},
		"a lost snapshot": {was: savepoint.Step{Name: "x", Tasks: 1, Tables: own}, want: "--drop-state x.Snapshot"},
		"a dropped one":   {was: savepoint.Step{Name: "x", Tasks: 1, Tables: own}, drop: []string{"x.Snapshot"}},
	} {
		var store savepoint.Memory
		was := &savepoint.Manifest{Steps: []savepoint.Step{c.was}}
		w := savepoint.NewWriter(was, savepoint.Options{Task: "old.0", Tasks: 1, Put: func(block []byte) { must.Do(t, store.Put(t.Context(), block)) }})
		w.Add(&savepoint.Entry{Step: c.was.Name, Table: "Snapshot()", Scope: savepoint.OfTask, Hash: savepoint.TaskHash(0, 1)})
		w.End(was)
		start := &savepoint.Start{Blocks: &store, Choices: savepoint.Choices{Drop: c.drop}}
		cfg := Config{Plan: plan, Task: plan.Operator("x").Tasks[0], Strategy: backtrack.New, Start: start}
		_, err := NewCore(t.Context(), cfg, &checkpoint.History{Incarnation: 1}, &eras{})
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: the task begins with %v, want %q", name, err, c.want)
		}
		if err := Compare(plan, was, start.Choices).Err(); (err != nil) != c.beforehand || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: beforehand %v", name, err)
		}
	}
}
