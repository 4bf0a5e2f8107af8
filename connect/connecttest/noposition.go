package connecttest

import (
	"slices"
	"strings"
)

// withoutPosition replaces, for a sink with NoPosition, the cases that demand a refusal.
var withoutPosition = map[string]func(*trial){
	"second_start": secondStartGoesOn, "old_savepoint": oldSavepointGoesOn, "down_too_old": downTooOldGoesOn,
	"log_went_back": logWentBackGoesOn, "changed_program": changedProgramGoesOn, "two_jobs": twoJobsGoOn, "older_log": olderLogGoesOn,
}

// mayRepeat lets the output have twice the records that a run has yet to emit.
func (c *trial) mayRepeat(r run) { c.again = c.records.texts[r.status().Emitted:] }

// finishFrom lets a start from a savepoint that the output is ahead of come to its end, with --write-again.
func (c *trial) finishFrom(savepoint string, tasks int) {
	if !c.repeats {
		c.dir = c.t.TempDir()
		c.fails(c.start(settings{Tasks: c.several(tasks), From: savepoint, Moves: true}), "--write-again")
	}
	c.finish(c.startFrom(savepoint, settings{Tasks: tasks}))
}

// finishUnlessRefused is finish for a run whose replay differs. It reports false if the sink has noticed that, and
// has failed rather than write records twice.
func (c *trial) finishUnlessRefused(r *local) bool {
	c.failing = !c.repeats
	r.allow(all)
	s := c.await(r, "the run to end", func(status) bool { return false })
	c.failing = false
	if strings.Contains(s.Err, "twice") {
		return false
	}
	c.finish(r)
	return true
}

func secondStartGoesOn(c *trial) {
	r, savepoint := c.beginMoves(2)
	c.end(r)
	c.mayRepeat(r)
	r = c.startFrom(savepoint, settings{Tasks: 3})
	c.grow(r)
	c.end(r)
	c.finishFrom(savepoint, 1)
}

// oldSavepointGoesOn has the first job go on beside the second.
func oldSavepointGoesOn(c *trial) {
	r, savepoint := c.beginMoves(2)
	c.mayRepeat(r)
	c.grow(r)
	c.finishFrom(savepoint, 3)
	c.grow(r)
	c.end(r)
	c.check()
}

// downTooOldGoesOn must not double the tuples in flight, which the first job has written meanwhile.
func downTooOldGoesOn(c *trial) {
	r, savepoint, up := c.goDown()
	c.mayRepeat(r)
	up()
	c.grow(r)
	c.grow(r)
	c.end(r)
	c.finishFrom(savepoint, 1)
}

// forkAhead is fork, after which the job goes on and is stopped. It also returns how many records it has emitted.
func (c *trial) forkAhead(set settings) (older string, emitted int) {
	older = c.fork()
	c.again = c.records.texts[len(withoutRepeats(c.Read(), c.records.texts)):]
	r := c.start(set)
	c.grow(r)
	c.grow(r)
	c.end(r)
	return older, r.status().Emitted
}

// olderLogGoesOn reads the same input again, which gives no record twice.
func olderLogGoesOn(c *trial) {
	c.dir, _ = c.forkAhead(settings{Moves: true})
	c.again = nil
	c.finish(c.start(settings{Moves: true}))
}

func logWentBackGoesOn(c *trial) {
	older, emitted := c.forkAhead(settings{Moves: true})
	c.dir = older
	c.finishReversed(emitted)
}

// changedProgramGoesOn changes it right after the crash, or after a drain that follows the crash.
func changedProgramGoesOn(c *trial) {
	c.sub("crashed", func(c *trial) {
		_, emitted := c.forkAhead(settings{Moves: true, Lazy: true})
		c.finishReversed(emitted)
	})
	c.sub("drained", func(c *trial) {
		_, emitted := c.forkAhead(settings{Moves: true, Lazy: true})
		r := c.start(settings{Moves: true})
		r.allow(emitted + 1) // the drain waits for what the sink has sent
		close(r.drain)
		drained := c.await(r, "the drain", func(status) bool { return false })
		c.finishReversed(max(emitted, drained.Emitted))
	})
}

// finishReversed gives the sink other records under ids that it has used, and checks the order of those
// that no earlier run has emitted.
func (c *trial) finishReversed(emitted int) {
	r, ordered := c.start(settings{Moves: true, Reversed: true}), c.ordered
	c.ordered = false
	if !c.finishUnlessRefused(r) {
		return
	}
	news := slices.DeleteFunc(slices.Clone(c.Read()), func(text string) bool { return c.records.number[text] < emitted })
	if ordered {
		c.inOrder(news, func(string) string { return "" }, -1)
	} else if c.key != nil {
		c.inOrder(news, c.key, -1)
	}
}

// twoJobsGoOn stops the first job early, so that only the second can write the rest.
func twoJobsGoOn(c *trial) {
	other, _ := c.forkAhead(settings{Moves: true})
	first := c.start(settings{Moves: true})
	c.dir, c.ordered = other, false
	second := c.start(settings{Moves: true, Reversed: true})
	c.failing = !c.repeats
	for range 2 {
		c.advance(first)
		c.advance(second)
	}
	c.end(first)
	c.finishUnlessRefused(second)
}

// withoutRepeats leaves only the first copy of some records in an output.
func withoutRepeats(output, of []string) []string {
	copies := make(map[string]int, len(of))
	for _, text := range of {
		copies[text] = 0
	}
	return slices.DeleteFunc(slices.Clone(output), func(text string) bool {
		n, may := copies[text]
		if may {
			copies[text]++
		}
		return n > 0
	})
}

// inOrder wants the first copies of each key's records in the order of the input, or with direction -1 in the reverse.
func (c *trial) inOrder(output []string, key func(string) string, direction int) {
	last := map[string]string{}
	for _, text := range withoutRepeats(output, c.records.texts) {
		if before, has := last[key(text)]; has && (c.records.number[text]-c.records.number[before])*direction < 0 {
			c.failf("%q is in the output after %q, which has the same key and has followed it in the input", text, before)
		}
		last[key(text)] = text
	}
}
