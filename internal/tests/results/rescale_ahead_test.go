package results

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
	run     *serialRun
	of      []*operator.Copy   // by task; nil until it begins
	own     [][]operator.Entry // by task
	all     []operator.Entry
	piece   int
	revised int
}

// copyAhead has the tasks write pieces of their state, and take snapshots, at random while they read.
func (r *serialRun) copyAhead(chance *rand.Rand) *copies {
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
func revise(t testing.TB, written []operator.Entry, table savepoint.Table) (all []operator.Entry) {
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

// An import keeps what the steps note beside their values: exported again, it is the same.
func TestNotesAreKept(t *testing.T) {
	unseen := map[string]bool{"earliest ": true, "time ": true, "clock deleted": true, "process.time reach": true, "watermark ": true}
	for _, c := range steps {
		j := newJob(1, c.late)
		before := j.start(t, 1, c.declare)
		j.pause = length / 2
		before.read()
		notes := func(all []operator.Entry) (noted []operator.Entry) {
			for _, e := range all {
				if e.Scope == operator.OfStep && len(e.Notes) > 0 {
					noted = append(noted, e)
					if last := e.Notes[len(e.Notes)-1]; last > 0 || e.Table == "watermark" && e.Notes[0] > 0 {
						delete(unseen, e.Table+" "+string(e.Key))
					}
				}
			}
			return noted
		}
		entries := must.Get(before.export(j.top))
		after := j.start(t, 1, c.declare)
		must.Do(t, after.load(entries))
		if got, want := notes(must.Get(after.export(j.top))), notes(entries); !slices.Equal(texts(got), texts(want)) {
			t.Errorf("%s: the notes are\n%v, and were\n%v", c.name, got, want)
		}
	}
	if len(unseen) > 0 {
		t.Errorf("no step has noted %v", unseen)
	}
}

// However long a task waits for the cut, and though each of its keys changes all the time, it says that it is ahead, and
// its revisions come to an end. A few hot keys are not revised at all.
func TestRevisionsComeToAnEnd(t *testing.T) {
	const keys = 100
	for hot, most := range map[int]int{keys: 42 * keys, 5: keys} {
		j := newJob(1, false)
		j.sources[0].values = nil
		for i := range 201 * keys {
			j.sources[0].values = append(j.sources[0].values, timedEvent{Key: fmt.Sprint("k", map[bool]int{true: i, false: i % hot}[i < keys]), At: began})
		}
		now := j.start(t, 1, steps[0].declare)
		written, rested := 0, 0
		c := must.Get(now.task("step").code.Copy(500, func(e *operator.Entry) { written += int(operator.Flag(e.Table == "results")) }))
		for j.pause = keys; j.pause <= 200*keys; j.pause += 20 {
			if now.read(); !must.Get(c.Ahead()) && rested == 0 {
				rested = written
			}
		}
		if rested < keys || rested > 10*keys || written > most {
			t.Errorf("%d hot keys: it was ahead after %d entries, and has written %d", hot, rested, written)
		}
	}
}

// task returns the first task of an operator.
func (r *serialRun) task(name string) *task {
	return r.tasks[slices.IndexFunc(r.tasks, func(k *task) bool { return k.plan.Operator.Name == name })]
}

// Find has what the export has of a key, List has all of it, and neither changes a result.
func TestFindAndList(t *testing.T) {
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

// look checks Find and List of a step, and returns how many entries were found.
func (k *task) look(step string) (n int) {
	t := k.run.t
	var got []operator.Entry
	keep := func(e *operator.Entry) { got = append(got, e.Clone()) }
	must.Do(t, k.code.Find(step, []byte("nobody"), keep)) // the first call of a restored task
	whole := k.export(step)
	whole = slices.DeleteFunc(whole, func(e operator.Entry) bool { return e.Table == "Snapshot()" }) // a listing does not call it
	for _, e := range slices.CompactFunc(slices.Clone(whole), func(a, b operator.Entry) bool { return a.Table == b.Table }) {
		for from, more := uint64(0), true; more; {
			var err error
			of := operator.Listing{Of: operator.Place{Step: step, Table: e.Table}}
			from, more, err = k.code.List(of, from, 3, keep)
			must.Do(t, err)
		}
	}
	if !slices.Equal(texts(got), texts(whole)) {
		t.Fatalf("%v: the listing has\n%v, and the export\n%v", k.plan.Alias, got, whole)
	}
	keyed := map[string][]operator.Entry{}
	for _, e := range whole {
		if e.Scope != operator.OfStep && e.Table != "Position()" && e.Table != "state.Map[string] rung NextNumber()" {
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
