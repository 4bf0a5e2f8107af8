package rescale

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
)

// copies are those of all tasks of a run.
type copies struct {
	run     *run
	of      []*operator.Copy   // by task; nil until it begins
	own     [][]operator.Entry // by task
	all     []operator.Entry
	piece   int
	revised int
}

// copyAhead has the tasks write pieces of their state, and take snapshots, at random while they read.
func (r *run) copyAhead(chance *rand.Rand) *copies {
	c := &copies{run: r, of: make([]*operator.Copy, len(r.tasks)), own: make([][]operator.Entry, len(r.tasks)), piece: 1 << chance.IntN(10)}
	wait, rarely := chance.IntN(40), 1+chance.IntN(6)
	r.between = func() {
		if wait--; wait > 0 {
			return
		}
		for i, k := range r.tasks {
			if chance.IntN(rarely) == 0 {
				must.Get(c.begin(i).Ahead())
			}
			if store := k.ctx.State(); chance.IntN(30) == 0 {
				store.Begin(false)
				must.Get(store.Step(1 + chance.IntN(100)))
				store.Take()
			}
		}
	}
	return c
}

func (c *copies) begin(i int) *operator.Copy {
	if c.of[i] == nil {
		c.of[i] = must.Get(c.run.tasks[i].code.Copy(c.piece, func(e *operator.Entry) {
			c.own[i], c.all = append(c.own[i], e.Clone()), append(c.all, e.Clone())
			c.revised += int(operator.Flag(e.Revises))
		}))
	}
	return c.of[i]
}

// rest ends the copies, and returns all that they have written. That of each task must come to its whole export.
func (c *copies) rest() []operator.Entry {
	t := c.run.t
	for i, k := range c.run.tasks {
		must.Do(t, c.begin(i).Rest())
		c.of[i].Close()
		for _, s := range must.Get(k.code.Describe()) {
			whole := k.export(s.Name)
			for _, table := range s.Tables {
				if got, want := revise(t, ofTable(c.own[i], s, table), table), ofTable(whole, s, table); !slices.Equal(texts(got), texts(want)) {
					t.Fatalf("%v: the copy comes to\n%v, and the export is\n%v", k.plan.Alias, got, want)
				}
			}
		}
	}
	return c.all
}

func (k *task) export(step string) (all []operator.Entry) {
	must.Do(k.run.t, k.code.Export(step, func(e operator.Entry) { all = append(all, e) }))
	return all
}

func ofTable(all []operator.Entry, s savepoint.Step, t savepoint.Table) []operator.Entry {
	return slices.DeleteFunc(slices.Clone(all), func(e operator.Entry) bool { return e.Step != s.Name || e.Table != t.Name })
}

func texts(entries []operator.Entry) (all []string) {
	for _, e := range entries {
		all = append(all, fmt.Sprint(e))
	}
	return all
}

// revise returns the entries of a table as their revisions leave them.
func revise(t *testing.T, written []operator.Entry, table savepoint.Table) (all []operator.Entry) {
	for _, e := range written {
		i := slices.IndexFunc(all, func(o operator.Entry) bool {
			return bytes.Equal(o.Key, e.Key) && slices.Equal(o.Notes[:table.Identity], e.Notes[:table.Identity])
		})
		switch revises := e.Revises; {
		case revises != (i >= 0):
			t.Fatalf("%+v: there is an earlier one of its identity: %v", e, i >= 0)
		case e.Gone:
			all = slices.Delete(all, i, i+1)
		case revises:
			e.Revises = false
			all[i] = e
		default:
			all = append(all, e)
		}
	}
	return all
}

// Find has what the export has of a key, Scan has all of it, and neither changes a result.
func TestFindAndScan(t *testing.T) {
	for _, c := range steps {
		t.Run(c.name, func(t *testing.T) {
			found := 0
			results := func(look bool) []string {
				j := newJob(2, c.late)
				now := j.start(t, 2, c.declare)
				for _, j.pause = range []int{0, length / 3, length / 2} {
					now.read()
					now.restart()
					for _, k := range now.tasks {
						for _, s := range must.Get(k.code.Describe()) {
							if look {
								found += k.look(s.Name)
							}
						}
					}
				}
				j.pause = -1
				now.finish()
				return j.results
			}
			if !slices.Equal(results(true), results(false)) || found == 0 {
				t.Errorf("the results differ, or nothing was found: %d entries", found)
			}
		})
	}
}

// look checks Find and Scan of a step, and returns how many entries were found.
func (k *task) look(step string) (n int) {
	t := k.run.t
	var got []operator.Entry
	keep := func(e *operator.Entry) { got = append(got, e.Clone()) }
	must.Do(t, k.code.Find(step, []byte("nobody"), keep)) // the first call of a restored task
	whole := k.export(step)
	for from, more := (operator.Cursor{}), true; more; {
		var err error
		from, more, err = k.code.Scan(step, from, 3, keep)
		must.Do(t, err)
	}
	if !slices.Equal(texts(got), texts(whole)) {
		t.Fatalf("%v: the scan has\n%v, and the export\n%v", k.plan.Alias, got, whole)
	}
	keyed := map[string][]operator.Entry{}
	for _, e := range whole {
		if e.Scope != operator.OfStep && e.Table != "Position()" {
			keyed[string(e.Key)] = append(keyed[string(e.Key)], e)
		}
	}
	for key, want := range keyed {
		got = nil
		must.Do(t, k.code.Find(step, []byte(key), keep))
		if !slices.Equal(slices.Sorted(slices.Values(texts(got))), slices.Sorted(slices.Values(texts(want)))) {
			t.Fatalf("%v, key %q: found\n%v, want\n%v", k.plan.Alias, key, got, want)
		}
		n += len(got)
	}
	return n
}
