package jobs

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// A release is one program of a job that counts the sales of each shop in some steps.
type release struct {
	steps  []string
	tasks  int // of each; 0: 2
	onDisk bool
}

// over returns the program. Each step writes "STEP SHOP COUNT" for each sale.
func (r release) over(j *job, rounds int) *stream.Topology {
	top := stream.New("job")
	if r.onDisk {
		top.OnDisk(disk.New(16 << 20))
	}
	in := from(j, top, "in", round(rounds)...)
	lines := stream.Filter(stream.Map(in, "shop", sale.shop), "none", func(string) bool { return false })
	for _, step := range r.steps {
		counts := stream.KeyBy(in, sale.shop).Running().Count(step).Parallel(max(r.tasks, 2))
		lines = stream.Merge(lines, stream.Map(counts, step+"-text", func(e stream.Entry[string, int64]) string {
			return fmt.Sprint(step, " ", e.Key, " ", e.Value)
		}))
	}
	to(j, lines)
	return top
}

func with(steps ...string) release { return release{steps: steps} }

func (j *job) reports(texts ...string) {
	j.Helper()
	for _, text := range texts {
		if !strings.Contains(j.told, text) {
			j.Errorf("the changes lack %q: %s", text, j.told)
		}
	}
}

// countingText counts the events that have a text.
func countingText(text string, n *atomic.Int64) askback.Option {
	return askback.OnEvent(func(e askback.Event) {
		if e.Kind != askback.StateMoves && strings.Contains(e.String(), text) {
			n.Add(1)
		}
	})
}

// Dormant state outlasts crashes, restarts, moves and a restore. It returns whole, and with a warning.
func TestRemovedStepStaysDormant(t *testing.T) {
	t.Parallel()
	for _, onDisk := range []bool{false, true} {
		t.Run(fmt.Sprint("on disk ", onDisk), func(t *testing.T) {
			t.Parallel()
			j := newJob(t)
			both, one := release{steps: []string{"a", "b"}, onDisk: onDisk}, release{steps: []string{"a"}, onDisk: onDisk}
			j.must(both.over(j, 2))
			j.must(one.over(j, 3))
			j.reports("b dormant", "--drop-state b")
			j.want(eight("a s%d 3")...)

			j.crash(one.over(j, 4))
			j.must(one.over(j, 4))
			j.must(one.over(j, 5))
			if j.told != "[]" {
				t.Errorf("a restart moves the state: %s", j.told)
			}
			one.tasks = 3
			j.must(one.over(j, 6))
			j.reports("b dormant since 20")
			j.must(one.over(j, 6), askback.WithRestore())

			var warnings atomic.Int64
			both.tasks = 4
			j.must(both.over(j, 7), countingText("dormant since", &warnings))
			j.reports("b warning it resumes state that was dormant")
			j.want(append(eight("a s%d 7"), eight("b s%d 3")...)...)
			both.tasks = 2
			j.must(both.over(j, 8), countingText("dormant", &warnings))
			j.want(append(eight("a s%d 8"), eight("b s%d 4")...)...)
			if warnings.Load() != 1 || strings.Contains(j.told, "dormant") {
				t.Errorf("%d warnings, want 1; the last changes: %s", warnings.Load(), j.told)
			}
		})
	}
}

func TestDormantStateIsDropped(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.must(with("a", "b").over(j, 1))
	j.must(with("a").over(j, 2))
	j.must(with("a").over(j, 3), askback.WithDropState("b"))
	j.reports("b dropped")
	j.must(with("a", "b").over(j, 4))
	j.reports("b added it begins empty")
	j.want(append(eight("a s%d 4"), eight("b s%d 1")...)...)
}

// backUp runs a program, and returns a backup that has all of its input.
func (j *job) backUp(top *stream.Topology, lines int, more ...askback.Option) string {
	j.Helper()
	b := backedUp{j, j.TempDir()}
	var saved atomic.Int64
	j.until = func() bool { return saved.Load() >= 2 } // the first may have begun earlier
	counting := askback.OnEvent(func(e askback.Event) {
		if e.Kind == askback.Saved && j.written() >= lines {
			saved.Add(1)
		}
	})
	j.must(top, append(more, askback.WithSavepointEvery(b.backups, 20*time.Millisecond, 2), counting)...)
	files := b.files()
	return files[len(files)-1]
}

func TestBackupHasDormantState(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.must(with("a", "b").over(j, 2))
	file := j.backUp(with("a").over(j, 3), 8)
	var values []string
	for e, err := range askback.SavedState(t.Context(), file, "b", "s5") {
		must.Do(t, err)
		values = append(values, string(e.Value))
	}
	if fmt.Sprint(values) != "[2]" {
		t.Errorf("the backup has %v for a dormant key, want [2]", values)
	}
	edited := filepath.Join(t.TempDir(), "edited")
	err := askback.EditSavepoint(t.Context(), file, edited, askback.StateEdit{Step: "b", Clear: true})
	if !strings.Contains(fmt.Sprint(err), "is dormant") {
		t.Errorf("an edit of dormant state: %v", err)
	}
	must.Do(t, askback.EditSavepoint(t.Context(), file, edited, askback.StateEdit{Step: "a", Clear: true}))

	j = newJob(t)
	j.must(with("a", "b").over(j, 4), askback.WithSavepoint(edited))
	j.want(append(eight("a s%d 1"), eight("b s%d 3")...)...)
}

func TestLeftOverBesideNewStepIsRefused(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.must(with("a").over(j, 1))
	j.mustFail(with("b").over(j, 2), "--rename-state a=b; if it is removed, keep the state dormant with --keep-state a")
	j.must(with("b").over(j, 2), askback.WithKeepState("a"))
	j.want(eight("b s%d 1")...)

	j.must(with("b", "c").over(j, 3)) // state that is dormant already holds up no later step
	j.must(with("a").over(j, 4))
	j.reports("b dormant", "c dormant")
	j.want(eight("a s%d 2")...)
}

func TestRenameIsRemembered(t *testing.T) {
	t.Parallel()
	j, rename := newJob(t), askback.WithRenameState("a", "b")
	j.must(with("a").over(j, 1))
	j.must(with("b").over(j, 2), rename)
	j.crash(with("b").over(j, 3))
	j.must(with("b").over(j, 3))
	j.must(with("c").over(j, 4), askback.WithRenameState("b", "c"))
	j.must(with("a").over(j, 5))
	j.reports("a renamed from c")
	j.want(eight("a s%d 5")...)
	j.must(with("b").over(j, 6), rename) // which is spent
	j.want(eight("b s%d 6")...)

	// With a new step under the former name, either may be the one that a program means.
	j.must(with("a", "b").over(j, 7))
	j.want(append(eight("a s%d 1"), eight("b s%d 7")...)...)
	j.mustFail(with("a").over(j, 8), `it was called "a" before`)
	j.must(with("a").over(j, 8), askback.WithRenameState("b", "a"), askback.WithDropState("a"))
	j.want(eight("a s%d 8")...)
}

func TestRemovedSourceKeepsItsPosition(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	program := func(first, second []int) *stream.Topology {
		top := stream.New("job")
		in := from(j, top, "first", first...)
		if second != nil {
			in = stream.Merge(from(j, top, "second", second...), in)
		}
		to(j, in)
		return top
	}
	j.must(program([]int{1}, []int{10}))
	j.must(program([]int{1, 2}, nil))
	j.reports("second dormant")
	j.must(program([]int{1, 2, 3}, []int{10, 20}))
	j.reports("second warning")
	j.want("3", "20")
}

func TestRollbackOfAnAddedField(t *testing.T) {
	t.Parallel()
	type first struct{ Sum int }
	type second struct{ Sum, Most int }
	type renamed struct{ Sum, Top int }
	for _, onDisk := range []bool{false, true} {
		j := newJob(t)
		old := func(n int) *stream.Topology { return typed(j, onDisk, n, func(v *first) { v.Sum++ }) }
		next := func(n int) *stream.Topology { return typed(j, onDisk, n, func(v *second) { v.Sum++; v.Most += 7 }) }
		j.must(old(1))
		j.must(next(2))
		j.must(next(3))
		j.mustFail(typed[renamed](j, onDisk, 4, nil), "field Most of \"s\" is gone from the type")
		j.mustFail(typed[struct{ Most int }](j, onDisk, 4, nil), "field Sum of \"s\" is gone from the type")

		file := j.backUp(old(4), 1)
		j.reports("keep dormant field Most", "--drop-state keep-old")
		j.want("{Sum:4}")
		var values []string
		for e, err := range askback.SavedState(t.Context(), file, "keep-old") {
			must.Do(t, err)
			values = append(values, string(e.Value))
		}
		if fmt.Sprint(values) != `[{"Sum":3,"Most":14}]` {
			t.Errorf("the dormant copy has %v", values)
		}

		j.must(next(5))
		j.reports("which begins at zero", "keep-old dormant")
		j.want("{Sum:5 Most:7}")
		j.must(old(6))
		j.reports("--drop-state keep-old2")
		j.must(old(7), askback.WithDropState("keep-old"), askback.WithDropState("keep-old2"))
		j.want("{Sum:7}")
	}
}

// A stocker is a processor that counts in each of some states.
type stocker struct {
	names  []string
	states []*stream.State[string, int]
}

func (p *stocker) Open(c *stream.Context) error {
	for _, name := range p.names {
		s, err := stream.OpenState[string, int](c, name)
		if err != nil {
			return err
		}
		p.states = append(p.states, s)
	}
	return nil
}

func (p *stocker) on(_ *stream.Context, v sale, out func(string)) error {
	for i, s := range p.states {
		n := s.At(v.Shop)
		*n++
		out(fmt.Sprint(p.names[i], " ", *n))
	}
	return nil
}

func TestRollbackOfAnAddedState(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	program := func(n int, states ...string) *stream.Topology {
		top := stream.New("job")
		in := stream.KeyBy(from(j, top, "in", make([]sale, n)...), sale.shop)
		to(j, stream.Process("stock", func() *stocker { return &stocker{names: states} }, stream.OnKeyed(in, (*stocker).on)))
		return top
	}
	j.must(program(1, "a"))
	j.must(program(2, "a", "b"))
	j.mustFail(program(3, "a", "c"), "--drop-state stock.b")
	j.must(program(3, "a"))
	j.reports(`stock dormant the state "b"`)
	j.want("a 3")
}

// A tag gives the stored values to the renamed field, also if a new field takes its name.
func TestNewFieldTakesNameOfRenamedField(t *testing.T) {
	t.Parallel()
	type before struct{ Total int }
	type after struct {
		Net   int `askback:"Total"`
		Total int
	}
	eitherStop(t, func(j *job, first func(topology.Topology)) {
		first(typed(j, false, 1, func(v *before) { v.Total = 100 }))
		j.must(typed(j, false, 2, func(v *after) { v.Total++ }))
		j.want("{Net:100 Total:1}")
		j.must(typed[after](j, false, 3, nil), askback.WithRestore())
		j.want("{Net:100 Total:1}")
	})
	j := newJob(t)
	j.must(typed(j, false, 1, func(v *before) { v.Total = 100 }))
	j.must(typed(j, false, 2, func(v *after) { v.Total++ }))
	j.must(typed[before](j, false, 3, nil))
	j.want("{Total:100}")
}

// So much dormant state is stored in files, and not in each snapshot.
func TestLargeDormantState(t *testing.T) {
	t.Parallel()
	const keys, size = 300, 64 << 10
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		j, under := newJob(t), askback.WithStrategy(s)
		program := func(n int, keeps bool) *stream.Topology {
			top := stream.New("job")
			var numbers []int
			for i := range n {
				numbers = append(numbers, i%keys)
			}
			in := from(j, top, "in", numbers...)
			if !keeps {
				to(j, in)
				return top
			}
			to(j, keep(stream.KeyBy(in, func(n int) int { return n }), 0, func(s *stream.State[int, string], n int) string {
				text := s.At(n)
				*text += strings.Repeat(fmt.Sprint(n%10), size)
				return fmt.Sprint(n, " ", strings.Count(*text, fmt.Sprint(n%10))/size)
			}))
			return top
		}
		j.must(program(keys, true), under)
		j.must(program(keys+1, false), under)
		j.must(program(2*keys-2, false), under)
		j.must(program(2*keys, true), under)
		j.want("298 2", "299 2")
	}
}

// An upgrade adds a branch that fails after its probation, with tuples in flight to it.
func TestRollbackOfAFailedBranch(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	program := func(branch bool, numbers ...int) *stream.Topology {
		top := stream.New("job")
		in := from(j, top, "in", numbers...)
		to(j, stream.Map(in, "old", strconv.Itoa))
		if branch {
			stream.ForEach(in, "new", func(_ context.Context, n int) error {
				if n < 0 {
					return bolt.Permanent(errors.New("negative"))
				}
				return nil
			}).Isolate()
		}
		return top
	}
	j.must(program(false, 1))
	j.must(program(true, 1, 2))
	j.mustFail(program(true, 1, 2, -3), "negative")
	before := j.lines
	j.must(program(false, 1, 2, -3, 4))
	j.reports("new warning 1 tuple in flight from in: the last upgrade has added the step")
	j.lines = append(j.lines, before...)
	slices.Sort(j.lines)
	j.want("-3", "4")

	// The removal of a branch that the job has always had is no rollback.
	j = newJob(t)
	j.must(program(true, 1))
	j.mustFail(program(true, 1, -2), "negative")
	j.mustFail(program(false, 1, -2), "--drop-state new.in-flight")
}
