package connecttest

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/stream"
)

// troubleCases move the state of a job that cannot drain.
func (s Sink[T]) troubleCases() []testCase {
	return []testCase{{"failed_step", failedStep}, {"bad_value", s.badValue}, {"down_moves", downMoves}, {"down_too_old", downTooOld}}
}

// trouble is the part of the settings for these cases.
type trouble struct {
	Checked, Fused bool // a step precedes the sink; and follows its sender by a call
	FailsAt        int  // the record at which that fails; 0: none
	BadAt          int  // the record before which Sink.Bad comes; 0: none
	Filtered       bool // a step removes that
}

const badText = "bad"

var errChecked = errors.New("connecttest: the step before the sink fails")

func (t trouble) input(texts []string) []string {
	if t.BadAt == 0 {
		return texts
	}
	return slices.Insert(slices.Clone(texts), t.BadAt, badText)
}

// check declares: tap ─► sender ─► check. A sink that can be fused with that is.
func (t trouble) check(texts stream.Stream[string], p *probe) stream.Stream[string] {
	sent := stream.Map(stream.Map(texts, "tap", p.tap).Global(), "sender", strings.Clone)
	if !t.Fused {
		sent = sent.Isolate()
	}
	return stream.TryMap(sent, "check", func(_ context.Context, text string) (string, error) {
		if t.FailsAt != 0 && p.records.number[text] == t.FailsAt {
			return "", bolt.Permanent(errChecked)
		}
		return text, nil
	})
}

func (s Sink[T]) good(v T) bool { return !reflect.DeepEqual(v, s.Bad()) }

func (c *trial) connectCarried() {
	c.connect()
	c.need(c.carried(c.t, c.Address), "the sink is not one of package connect, so its state goes to the task of the same index, or nowhere")
}

// fails lets a run read three quarters of its input, and wants it to end with an error.
func (c *trial) fails(r *local, says string) {
	c.failing = true
	r.allow(3 * c.each)
	if s := c.await(r, "the run to fail", func(status) bool { return false }); s.Err == "" || !strings.Contains(s.Err, says) {
		c.failf("the run must fail with %q, and has ended with %q", says, s.Err)
	}
	r.stop()
	c.failing = false
}

// failedStep goes on with a plan that calls the failing step while it imports the tuples in flight. The
// first such start fails at the second of them, and must leave the output as it is.
func failedStep(c *trial) {
	c.connectCarried()
	set := settings{Moves: true, Lazy: true, Trouble: trouble{Checked: true, FailsAt: 2*c.each + 2*c.rand.IntN(c.each/4)}}
	r := c.start(set)
	c.outrun(r)
	c.fails(r, errChecked.Error())
	set.Trouble.Fused, set.Trouble.FailsAt = true, set.Trouble.FailsAt+1
	c.fails(c.start(set), errChecked.Error())
	set.Trouble.FailsAt = 0
	c.finish(c.start(set))
}

func (s Sink[T]) badValue(c *trial) {
	c.need(s.Bad != nil, "the Sink has no Bad")
	c.connectCarried()
	set := settings{Moves: true, Tasks: c.several(2), Trouble: trouble{BadAt: 2*c.each + c.rand.IntN(c.each/2)}}
	set.Lazy = !s.holds(c) // it may meet the value only at a snapshot
	r := c.start(set)
	c.outrun(r)
	c.fails(r, "")
	set.Tasks, set.Trouble.Filtered = c.several(3), true
	r, wasDown := c.startAfterFailure(set)
	if wasDown || s.NoPosition && !s.AtLeastOnce { // what may have been written passes no new step
		c.fails(r, "could not process")
		set.Policy, c.dropsBad = true, true
		r = c.start(set)
	}
	c.finish(r)
}

// startAfterFailure also reports whether the failed run has taken its output to be down when it saved its state. On a
// busy machine an output may answer too late for that.
func (c *trial) startAfterFailure(set settings) (r *local, wasDown bool) {
	logged := c.keepLog(&set)
	r = c.start(set)
	c.failing = true // the caller judges that
	c.await(r, "the run to start", func(status) bool { return true })
	c.failing = false
	return r, strings.Contains(logged(), "straight to the sink: its output was down")
}

func (s Sink[T]) holds(c *trial) bool {
	_, is := s.Open(c.t, c.Address).New().(bolt.Committer)
	return is
}

// goDown starts a run, lets its sink write beyond a snapshot, and takes a savepoint in an outage. That
// lasts until up.
func (c *trial) goDown() (r *local, savepoint string, up func()) {
	c.connectCarried()
	c.need(c.Down != nil && c.Up != nil, "the Outside has no Down and Up")
	r = c.start(settings{Tasks: c.several(2), Moves: true, Lazy: true})
	if c.advance(r); c.rand.IntN(2) == 0 {
		c.save(r) // for the snapshot
	}
	c.outrun(r)
	c.Down()
	c.down, up = true, sync.OnceFunc(func() { c.Up(); c.down = false })
	c.t.Cleanup(up) // later cases may share the server
	target := r.status().Emitted + c.each/4
	r.allow(target)
	c.await(r, "more records to be emitted", func(s status) bool { return s.Emitted >= target || loud(s) })
	if c.noPosition { // so that the savepoint has all that the run has emitted
		r.allow(0)
	}
	return r, c.save(r), up
}

// downMoves changes the plan twice within one outage.
func downMoves(c *trial) {
	r, savepoint, up := c.goDown()
	c.end(r)
	r = c.startFrom(savepoint, settings{Tasks: 3, Rename: true, Renamed: true})
	savepoint = c.save(r)
	c.end(r)
	r = c.startFrom(savepoint, settings{Tasks: 1, Renamed: true})
	c.kill(r, true, true)
	up()
	c.advance(r)
	c.kill(r, true, false)
	c.finish(r)
}

// downTooOld starts from such a savepoint when its job has gone on. The refusal comes after the
// probation, and must keep the state for its remedy.
func downTooOld(c *trial) {
	c.need(!c.repeats, "the sink is AtLeastOnce")
	r, savepoint, up := c.goDown()
	up()
	c.finish(r)
	c.Down()
	c.down, up = true, sync.OnceFunc(func() { c.Up(); c.down = false })
	defer up()
	r = c.startFrom(savepoint, settings{})
	c.await(r, "the outage to restart the sink", func(s status) bool { return s.LastError != "" })
	up()
	c.fails(r, "--write-again")
	c.check()
	c.repeats = true
	defer func() { c.repeats = false }()
	c.finish(c.start(settings{Moves: true, Again: true, From: savepoint}))
}
