package connecttest

import (
	"os"
	"slices"
	"sync"
)

// historyCases give a sink other values under message ids that its output has already.
var historyCases = []testCase{{"log_went_back", logWentBack}, {"changed_program", changedProgram}, {"two_jobs", twoJobs}, {"older_log", olderLog}}

// fork drains a first run in mid-stream, and returns a copy of its log.
func (c *trial) fork() (dir string) {
	c.connect()
	c.need((!c.repeats || c.noPosition) && c.carried(c.t, c.Address), "the sink is AtLeastOnce, or not one of package connect: it keeps no checksums")
	r := c.start(settings{Moves: true})
	c.grow(r)
	close(r.drain)
	c.await(r, "the drain", func(status) bool { return false })
	c.end(r)
	dir = c.t.TempDir()
	c.must(os.CopyFS(dir, os.DirFS(c.dir)))
	return dir
}

func logWentBack(c *trial) {
	older := c.fork()
	r := c.start(settings{Moves: true})
	c.grow(r)
	c.end(r)
	c.dir = older
	c.resumeReversed()
}

// olderLog is for sinks that publish with snapshots. A refusal must harm neither log, and its remedy must work.
func olderLog(c *trial) {
	older := c.fork()
	newer, r := c.dir, c.start(settings{Moves: true})
	c.need(r.status().Holds, "the sink writes at once, and skips what it has written")
	c.grow(r)
	c.end(r)
	c.dir = older
	for range 2 {
		c.refused("a log that is older than the output", func() *local { return c.start(settings{Moves: true}) })
	}
	c.dir = newer
	c.finish(c.start(settings{Moves: true}))
	c.dir, c.repeats = older, true
	defer func() { c.repeats = false }()
	c.finish(c.start(settings{Moves: true, Again: true}))
}

func changedProgram(c *trial) {
	c.fork()
	r := c.start(settings{Moves: true, Lazy: true})
	c.outrun(r)
	c.outrun(r)
	c.end(r)
	c.resumeReversed()
}

// resumeReversed also wants a sink that fails to do so before it has done harm.
func (c *trial) resumeReversed() {
	c.rightOrFailed(c.start(settings{Moves: true, Reversed: true}))
	if all := slices.Sorted(slices.Values(c.Read())); len(slices.Compact(all)) < len(all) {
		c.failf("the sink has failed only after it had written records twice")
	}
}

// twoJobs has them take turns. They agree in all names, and at first in their incarnations.
func twoJobs(c *trial) {
	other := c.fork()
	jobs := []*local{c.start(settings{Moves: true})}
	c.dir = other
	jobs = append(jobs, c.start(settings{Moves: true, Reversed: true}))
	c.failing = true
	for _, r := range slices.Repeat(jobs, 2) {
		_, target := c.release(r)
		c.await(r, "more records to pass", func(s status) bool { return s.Problem != "" || s.Emitted >= target && s.Taken >= s.Sent })
	}
	c.rightOrFailed(jobs...)
}

// rightOrFailed lets runs come to their end. Unless one fails, the output must have each record once.
func (c *trial) rightOrFailed(runs ...*local) {
	c.failing, c.ordered = true, false
	for _, r := range runs {
		r.allow(all)
		defer r.stop()
	}
	for _, r := range runs {
		if s := c.await(r, "the run to end or fail", func(status) bool { return false }); s.Err != "" {
			c.t.Log("the run reports: ", s.Err)
			return
		}
	}
	if wrong := c.records.compare(c.Read(), c.appended(), false, false); wrong != "" {
		c.failf("the sink got other values than it had committed, and no run has failed: store the position as it is. Now %s", wrong)
	}
}

// reverser returns a function that reverses the order of the records, from the first that it gets.
func (r *records) reverser() func(string) string {
	var once sync.Once
	var first int
	return func(text string) string {
		once.Do(func() { first = r.number[text] })
		return r.texts[len(r.texts)-1-(r.number[text]-first)]
	}
}
