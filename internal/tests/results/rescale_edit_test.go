package results

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
)

// file writes the copies, with all their revisions, as a savepoint.
func (c *copies) file(path string) string {
	t, store := c.run.t, new(savepoint.Memory)
	c.rest()
	for i, k := range c.run.tasks {
		m := new(savepoint.Manifest)
		m.Add(&savepoint.Manifest{Steps: must.Get(k.code.Describe())})
		w := savepoint.NewWriter(m, savepoint.Options{Task: k.plan.Alias.String(), Number: i, Tasks: len(c.run.tasks),
			Put: func(b []byte) { must.Do(t, store.Put(t.Context(), b)) }})
		for _, e := range c.own[i] {
			w.Add(&e)
		}
		w.End(m)
	}
	must.Get(savepoint.File(path).Write(t.Context(), store))
	return path
}

// Each kind of step loads what it shows, without a change to its results. It also goes on without one of its keys.
func TestEditedSteps(t *testing.T) {
	for _, c := range steps {
		t.Run(c.name, func(t *testing.T) {
			ctx, dir := t.Context(), t.TempDir()
			j := newJob(3, c.late)
			before := j.start(t, 2, c.declare)
			copies := before.copyAhead(rand.New(rand.NewPCG(3, 0)))
			j.pause = length / 2
			before.read()
			saved, next := copies.file(filepath.Join(dir, "saved")), [2]int{*j.sources[0].next, *j.sources[1].next}
			results := func(file string) []string {
				var entries []operator.Entry
				r := savepoint.Reader{OnEntry: func(e *savepoint.Entry) error { entries = append(entries, e.Clone()); return nil }}
				must.Do(t, r.Read(ctx, savepoint.File(file)))
				j.results, j.pause, *j.sources[0].next, *j.sources[1].next = nil, -1, next[0], next[1]
				after := j.start(t, 3, c.declare)
				must.Do(t, after.load(entries))
				after.finish()
				return slices.Sorted(slices.Values(j.results))
			}
			same, less, want := filepath.Join(dir, "same"), filepath.Join(dir, "less"), results(saved)
			must.Do(t, askback.EditSavepoint(ctx, saved, same, askback.StateEdit{Step: "step", Load: askback.SavedState(ctx, saved, "step")}))
			if got := results(same); !slices.Equal(got, want) {
				t.Errorf("missing %q\nextra %q", without(want, got), without(got, want))
			}
			held := func(file string) (n int) {
				for e, err := range askback.SavedState(ctx, file, "step", "k0") {
					n += int(operator.Flag(err == nil && e.State != "held"))
				}
				return n
			}
			if held(saved) == 0 && !strings.HasSuffix(c.name, "combined") {
				return
			}
			must.Do(t, askback.EditSavepoint(ctx, saved, less, askback.StateEdit{Step: "step", DeleteKeys: []string{"k0"}}))
			got := results(less)
			if held(less) > 0 || strings.HasSuffix(c.name, "combined") && slices.Equal(got, want) {
				t.Error("the key is still there")
			}
			for _, line := range slices.Concat(without(want, got), without(got, want)) {
				if strings.Contains(line, "k") && !strings.Contains(line, "k0") {
					t.Errorf("a result of another key has changed: %s", line)
				}
			}
		})
	}
}
