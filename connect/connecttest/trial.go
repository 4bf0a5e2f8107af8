package connecttest

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/pprof"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/askback/askback/stream"
)

const (
	// patience bounds each wait. Only a case that fails waits so long.
	patience = 2 * time.Minute
	poll     = 2 * time.Millisecond
	nudge    = 100 * time.Millisecond // see advance

	seedVariable = "CONNECTTEST_SEED"
)

// A connector is a Source or a Sink, without its type.
type connector struct {
	outside func(*testing.T) Outside
	declare func(*testing.T, *stream.Topology, settings, *probe)
	carried func(t *testing.T, address string) bool // of a sink: whether its state can move
	key     func(record string) string              // see Sink.Key
	cases   []testCase
	skip    map[string]string
	each    int // records in a partition: several times what a source emits in one call

	sink, live, ordered, repeats, noPosition bool
}

type testCase struct {
	name string
	run  func(*trial)
}

func (k *connector) test(t *testing.T) {
	t.Helper()
	seed := rand.Uint64()
	if text := os.Getenv(seedVariable); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("connecttest: %s: %v", seedVariable, err)
		}
	}
	mark := fmt.Sprintf("connecttest-%x", rand.Uint64())
	cases := append(slices.Clip(k.cases), testCase{"goroutines", func(c *trial) { goroutines(c, mark) }})
	for name := range k.skip {
		if !slices.ContainsFunc(cases, func(x testCase) bool { return x.name == name }) {
			t.Fatalf("connecttest: Skip names %q, which is no case of this connector", name)
		}
	}
	for i, x := range cases {
		t.Run(x.name, func(t *testing.T) {
			if os.Getenv(childVariable) != "" {
				k.serve(t)
			}
			if why, skipped := k.skip[x.name]; skipped {
				t.Skip(why)
			}
			c := k.trial(t, seed)
			if i > 0 { // the first case may start goroutines that a library keeps for ever
				c.labels = pprof.Labels(mark, x.name)
			}
			x.run(c)
		})
	}
}

// A trial is one case under way.
type trial struct {
	*connector
	Outside
	t       *testing.T
	seed    uint64
	rand    *rand.Rand
	labels  pprof.LabelSet // of the goroutines of its runs
	records *records
	fail    func(text string) // does not return
	sub     func(name string, part func(*trial))
	wait    time.Duration

	// Of the present Outside.
	name, dir string
	lengths   [Partitions]int // records appended
	got       *received
	work      work     // of the runs that have ended
	ordered   bool     // the output must have the order of the input
	failing   bool     // the run is expected to fail
	down      bool     // the Outside is
	mixed     bool     // the input had no single order, so no key has one
	dropsBad  bool     // the sink is to give Sink.Bad up
	again     []string // the records that may be in the output twice
}

func (k *connector) trial(t *testing.T, seed uint64) *trial {
	c := &trial{connector: k, ordered: k.ordered, t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 0)), records: newRecords(seed, k.each), wait: patience}
	c.fail = func(text string) { t.Fatalf("%s\n(%s=%d)", text, seedVariable, seed) }
	c.sub = func(name string, part func(*trial)) {
		t.Run(name, func(t *testing.T) {
			own := k.trial(t, seed)
			own.labels = c.labels
			part(own)
		})
	}
	return c
}

func (c *trial) failf(format string, args ...any) { c.fail(fmt.Sprintf(format, args...)) }

func (c *trial) must(err error) {
	if err != nil {
		c.failf("connecttest: %v", err)
	}
}

// need skips the case, with the reason, unless a condition holds.
func (c *trial) need(holds bool, otherwise string) {
	if !holds {
		c.t.Skip(otherwise)
	}
}

// connect makes an empty Outside, and an empty log. The topology has a name of its own, since a
// server that the cases share may keep positions by it.
func (c *trial) connect() {
	c.Outside, c.got = c.outside(c.t), newReceived(c.records)
	c.name, c.dir, c.lengths, c.work = fmt.Sprintf("test-%08x", rand.Uint32()), c.t.TempDir(), [Partitions]int{}, work{}
	if c.sink && c.Read == nil || !c.sink && c.Append == nil {
		c.failf("connecttest: the Outside of a source needs Append, and that of a sink Read")
	}
}

// append appends the next records of a partition.
func (c *trial) append(partition, n int) {
	from := partition*c.each + c.lengths[partition]
	c.lengths[partition] += n
	c.Append(partition, slices.Clone(c.records.texts[from:from+n]))
}

// fill appends the rest of a source's input, but for the last record of each partition: see finish.
func (c *trial) fill() {
	for p := 0; p < Partitions && !c.sink; p++ {
		c.append(p, c.each-1-c.lengths[p])
	}
}

// appended returns how many records the input has.
func (c *trial) appended() (n int) {
	if c.sink {
		return len(c.records.texts)
	}
	for _, length := range c.lengths {
		n += length
	}
	return n
}

func (c *trial) complete(set settings) settings {
	set.Tasks, set.Address = max(set.Tasks, 1), cmp.Or(set.Address, c.Address)
	set.Name, set.Dir, set.Seed, set.Seen = c.name, c.dir, c.seed, c.got.which()
	c.mixed = c.mixed || set.Reversed || set.Tasks > 1 && !set.Moves
	if c.sink && !c.failing && !c.down { // after Damage there may be nothing to read from
		for _, text := range c.Read() {
			if n, known := c.records.number[text]; known {
				set.Seen[n] = true
			}
		}
	}
	return set
}

// start starts a run in this process, from the log of those before it.
func (c *trial) start(set settings) (r *local) {
	set = c.complete(set)
	pprof.Do(context.Background(), c.labels, func(ctx context.Context) { r = c.run(ctx, c.t, set, c.records, c.got.record) })
	return r
}

// keepLog has the run with these settings log to a file. It returns a function that reads the file.
func (c *trial) keepLog(set *settings) (logged func() string) {
	log, err := os.CreateTemp(c.t.TempDir(), "log")
	c.must(err)
	c.t.Cleanup(func() { _ = log.Close() })
	set.log = log
	return func() string {
		text, err := os.ReadFile(log.Name())
		c.must(err)
		return string(text)
	}
}

// await waits until a condition holds or the run has ended. It fails the case as soon as anything is wrong.
func (c *trial) await(r run, what string, holds func(status) bool) status {
	for deadline := time.Now().Add(c.wait); ; time.Sleep(poll) {
		late, s := time.Now().After(deadline), r.status()
		switch wrong := c.got.now().wrong; {
		case wrong != "":
			c.fail(wrong)
		case s.GivenUp != "" && !c.dropsBad:
			c.failf("the sink has given up a value that is not at fault: %s\nReturn a fault of the outside as a bolt.Outage.", s.GivenUp)
		case s.Diverged && !c.failing && !c.sink:
			c.failf("a restored source has emitted other values than before: from a position it must emit the same values in the same order\n%s", s.Err)
		case s.Err != "" && !c.failing:
			c.failf("the run has failed while the suite waited for %s: %s", what, s.Err)
		case s.Ended, s.Started && holds(s):
			return s
		case late:
			c.failf("the suite has waited %v for %s. %d of %d records were emitted.\nProblem of the connector: %s\nIts last error: %s",
				c.wait, what, s.Emitted, c.appended(), cmp.Or(s.Problem, "none"), cmp.Or(s.LastError, "none"))
		}
	}
}

// release lets the source emit some more records. It returns the status before that, and how many
// will have been emitted then.
func (c *trial) release(r run) (before status, target int) {
	before = c.await(r, "the run to start", func(status) bool { return true })
	target = min(before.Emitted+1+c.rand.IntN(c.each/4), c.appended())
	r.allow(target)
	return before, target
}

// advance has some more records emitted and taken. It reports whether there were any. What a restored
// source emits may all be duplicates for its target; then it is allowed more after a while.
func (c *trial) advance(r run) (passed bool) {
	before, target := c.release(r)
	again := time.Now().Add(nudge)
	c.await(r, "more records to pass", func(s status) bool {
		if s.Emitted < target || s.Taken < s.Sent {
			return false
		}
		if passed = s.Taken > before.Taken; passed || time.Now().Before(again) {
			return passed
		}
		target, again = min(s.Emitted+1, c.appended()), time.Now().Add(nudge)
		r.allow(target)
		return s.Emitted >= target
	})
	return passed
}

// snapshot advances until the connector stores a snapshot in mid-stream. That may have been frozen
// before the first record; the next one of its task cannot.
func (c *trial) snapshot(r run) {
	c.advance(r)
	if c.sink {
		c.await(r, "the sink's first records to be visible", func(status) bool { return len(c.Read()) > 0 })
	}
	c.nextSnapshot(r)
}

// nextSnapshot advances until the connector has stored one more snapshot. A task takes none without
// news, so the count is noted before the records pass.
func (c *trial) nextSnapshot(r run) {
	if before := r.status(); c.advance(r) && before.Emitted < c.appended() {
		again := time.Now().Add(nudge)
		c.await(r, "a snapshot of the connector", func(s status) bool {
			// A sink takes none before it has passed what an earlier run has committed, which Read may not show yet.
			if c.sink && c.work.reached > 0 && s.Emitted < c.work.reached+c.each/2 && time.Now().After(again) {
				r.allow(min(s.Emitted+c.each/16, c.appended()))
				again = time.Now().Add(nudge)
			}
			return s.Snapshots > before.Snapshots
		})
	}
}

// outrun advances, and returns at the worst moment for a crash: when a sink has just made records
// visible. A sink need not do that before a snapshot, so this wait is short and may be in vain.
func (c *trial) outrun(r run) {
	if !c.sink || r.status().Holds {
		c.advance(r)
		return
	}
	before := len(c.Read())
	c.advance(r)
	soon := time.Now().Add(100 * time.Millisecond)
	c.await(r, "output", func(status) bool { return len(c.Read()) > before || time.Now().After(soon) })
}

// kill kills a task of the connector, one of its neighbours, or both.
func (c *trial) kill(r *local, connector, neighbour bool) {
	c.await(r, "the run to start", func(status) bool { return true })
	for i, chosen := range []bool{connector, neighbour} {
		if chosen && r.status().Started {
			among := r.aliases(i == 0)
			alias := among[c.rand.IntN(len(among))]
			c.await(r, fmt.Sprintf("task %v to start", alias), func(status) bool { return r.tasks.Kill(alias) })
		}
	}
}

// end stops a run.
func (c *trial) end(r run) {
	r.stop()
	c.work.add(c.await(r, "the run to stop", func(status) bool { return true }), c.sink)
}

// arrive waits until a live source has emitted all that was appended.
func (c *trial) arrive(r run) {
	if c.await(r, "all records to arrive", func(status) bool { return c.got.now().n >= c.appended() }).Ended {
		c.failf("the source has ended, and it is declared Live")
	}
}

// finish lets a run come to its end, and checks the result. A live source has no end. It gets one
// more record in each partition, behind which nothing can be doubled unnoticed.
func (c *trial) finish(r run) {
	if r.allow(all); c.live {
		c.arrive(r)
		for p := range Partitions {
			c.append(p, 1)
		}
		c.arrive(r)
	} else {
		c.await(r, "the run to end (a source that follows its input is declared Live)", func(status) bool { return false })
	}
	c.end(r)
	c.check()
}

// check compares the output with the input.
func (c *trial) check() {
	if c.sink {
		output := withoutRepeats(c.Read(), c.again)
		if wrong := c.records.compare(output, c.appended(), c.ordered, c.repeats); wrong != "" {
			c.fail(wrong)
		}
		if c.key != nil && !c.mixed {
			c.inOrder(output, c.key, 1)
		}
	} else if got := c.got.now().n; got != c.appended() {
		c.failf("the source has ended without an error after %d of %d records: it must read all partitions to their end, and fail if records are gone", got, c.appended())
	}
}
