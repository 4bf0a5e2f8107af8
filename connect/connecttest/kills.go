package connecttest

import "time"

// killCases are for sources and sinks, and need no optional hook.
var killCases = []testCase{
	{"plain", plain},
	{"task_kills", func(c *trial) { kills(c, 1, false) }},
	{"pair_kills", func(c *trial) { kills(c, 1, true) }},
	{"no_snapshot", noSnapshot},
	{"tasks", func(c *trial) { kills(c, 3, false) }},
	{"resume", func(c *trial) { restarts(c, func(set settings) run { return c.start(set) }) }},
	{"process_kills", func(c *trial) { restarts(c, c.spawn) }},
}

func plain(c *trial) {
	c.connect()
	c.fill()
	c.finish(c.start(settings{}))
	if c.repeats {
		if wrong := c.records.compare(c.Read(), c.appended(), false, false); wrong != "" {
			c.failf("nothing has failed, and yet %s", wrong)
		}
	}
}

func kills(c *trial, tasks int, pairs bool) {
	c.connect()
	c.fill()
	r := c.start(settings{Tasks: c.several(tasks)})
	c.killRounds(r, pairs)
	c.finish(r)
}

// several returns how many tasks the connector gets. With more than one, only each task keeps the order.
func (c *trial) several(tasks int) int {
	if _, single := c.skip["tasks"]; single || tasks == 1 {
		return 1
	}
	c.got.spread.Store(true)
	c.ordered = false
	return tasks
}

// killRounds kills behind a snapshot: right after an effect, or while records are on their way.
func (c *trial) killRounds(r *local, pairs bool) {
	c.snapshot(r)
	for round := range 5 {
		if round%2 == 0 {
			c.outrun(r)
		} else {
			c.release(r)
			time.Sleep(time.Duration(c.rand.IntN(5000)) * time.Microsecond) // chooses the moment, and waits for nothing
		}
		c.kill(r, pairs || round != 3, pairs || round == 3)
	}
}

func noSnapshot(c *trial) {
	c.connect()
	c.fill()
	r := c.start(settings{Lazy: true})
	for round := range 3 {
		c.outrun(r)
		c.kill(r, true, round == 1)
	}
	c.finish(r)
	c.repeated()
}

// restarts ends three runs: before any snapshot, right after one, and far ahead of that.
func restarts(c *trial, start func(settings) run) {
	c.connect()
	c.fill()
	for _, lazy := range []bool{true, false, true} {
		r := start(settings{Lazy: lazy})
		if lazy {
			c.outrun(r)
		} else {
			c.snapshot(r)
		}
		c.end(r)
	}
	c.finish(c.start(settings{}))
	c.repeated()
}

// work is what the connector has done in several runs.
type work struct {
	handled, reached int // values; how far it has come with them
	repeated         bool
}

// add notes the last status of a run. A killed child may have done and stored much more than it has reported, which
// no later run counts. So each run is judged when it ends, by figures of one moment.
func (w *work) add(s status, sink bool) {
	reached := s.Emitted
	if sink {
		reached = int(s.Taken)
	}
	w.handled, w.reached = w.handled+s.Handled, max(w.reached, reached)
	w.repeated = w.repeated || w.handled > w.reached
}

// repeated fails a case whose faults have tested nothing.
func (c *trial) repeated() {
	if !c.work.repeated {
		c.failf("the connector has handled %d values to come to number %d, so no fault has made it repeat one, and the case proves nothing", c.work.handled, c.work.reached)
	}
}
