package connecttest

import (
	"path/filepath"
	"strings"
	"time"
)

// moveCases are for sinks whose state can go to another plan.
var moveCases = []testCase{{"moves", moves}, {"second_start", secondStart}, {"old_savepoint", oldSavepoint}}

// beginMoves starts a first run, and takes a savepoint of it in mid-stream.
func (c *trial) beginMoves(tasks int) (r *local, savepoint string) {
	c.connectCarried()
	r = c.start(settings{Tasks: c.several(tasks), Moves: true})
	c.advance(r)
	return r, c.save(r)
}

// save takes a savepoint. A task that is still being restored may break an attempt.
func (c *trial) save(r *local) string {
	file := filepath.Join(c.t.TempDir(), "savepoint")
	for deadline := time.Now().Add(c.wait); ; time.Sleep(poll) {
		err := r.job.Savepoint(c.t.Context(), file)
		if err == nil {
			return file
		}
		if s := r.status(); s.Ended || time.Now().After(deadline) {
			c.failf("no savepoint could be taken: %v %s", err, s.Err)
		}
	}
}

// startFrom starts a run from a savepoint, with a log of its own.
func (c *trial) startFrom(savepoint string, set settings) *local {
	c.dir, set.From, set.Moves, set.Tasks = c.t.TempDir(), savepoint, true, c.several(set.Tasks)
	set.Again = set.Again || c.noPosition && !c.repeats // such a sink cannot tell that the savepoint is the newest
	return c.start(set)
}

// grow advances until the output has more records.
func (c *trial) grow(r *local) {
	before := len(c.Read())
	c.advance(r)
	c.await(r, "more records to be visible", func(status) bool { return len(c.Read()) > before })
}

// refused expects a run to fail with the remedy, and without having written.
func (c *trial) refused(what string, start func() *local) {
	before := len(c.Read())
	c.failing = true
	r := start()
	r.allow(all)
	s := c.await(r, what+" to be refused", func(status) bool { return false })
	r.stop()
	c.failing = false
	if after := len(c.Read()); !strings.Contains(s.Err, "--write-again") || after != before {
		c.failf("%s must be refused. It has written %d records, and ended with the error %q. Claim must return the position of the last Commit, "+
			"also of one without records", what, after-before, s.Err)
	}
	c.t.Log(what, ": ", s.Err)
}

// moves goes to more tasks, to fewer, and to more again. The sink gets another name on the way.
func moves(c *trial) {
	r, savepoint := c.beginMoves(1)
	for round, tasks := range []int{3, 2, 4, 1} {
		c.end(r)
		r = c.startFrom(savepoint, settings{Tasks: tasks, Lazy: round == 1, Renamed: round >= 2, Rename: round == 2})
		if round == 0 {
			c.kill(r, true, false)
		}
		c.outrun(r)
		c.kill(r, true, false)
		if c.advance(r); tasks > 1 {
			savepoint = c.save(r)
		}
	}
	c.finish(r)
}

func secondStart(c *trial) {
	c.need(!c.repeats, "the sink is AtLeastOnce")
	r, savepoint := c.beginMoves(2)
	original := c.dir
	c.end(r)
	r = c.startFrom(savepoint, settings{Tasks: 3})
	c.grow(r)
	c.save(r) // all that it has taken is visible then
	c.end(r)
	c.refused("a second start from a savepoint", func() *local { return c.startFrom(savepoint, settings{Tasks: 1}) })
	c.dir = original
	c.refused("the job that the savepoint is of", func() *local { return c.start(settings{Tasks: c.several(2), Moves: true}) })
	c.repeats = true
	defer func() { c.repeats = false }()
	c.finish(c.startFrom(savepoint, settings{Tasks: 2, Again: true}))
}

// oldSavepoint has the job go on after its savepoint, and also after a start from that was refused.
func oldSavepoint(c *trial) {
	c.need(!c.repeats, "the sink is AtLeastOnce")
	r, savepoint := c.beginMoves(2)
	original := c.dir
	c.grow(r)
	c.save(r)
	c.refused("a start from a savepoint that is older than the output", func() *local { return c.startFrom(savepoint, settings{Tasks: 3}) })
	c.dir = original
	c.finish(r)
}
