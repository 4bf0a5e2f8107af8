package task

import (
	"cmp"
	"context"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/none"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// An idle task keeps a frame open as long as Linger says. Until then it has work, and does not stand still.
func TestLinger(t *testing.T) {
	b := topology.New("linger")
	b.Spout("a", spout.Func(func() spout.Spout { return new(once) })).Fields("n")
	b.Bolt("b", bolt.Func(nil)).Global("a")
	plan, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	linger, early, quiet := recovery.Tick(50), 0, uint64(0)
	c, err := NewCore(t.Context(), Config{
		Plan: plan, Task: plan.Tasks[0], Strategy: none.New,
		Load:   func(sealed int) Load { early += sealed; return Load{Linger: linger} },
		Orders: func() *lifecycle.Orders { return &lifecycle.Orders{Quiesce: quiet} },
	}, &checkpoint.History{Incarnation: 1}, &eras{})
	if err != nil {
		t.Fatal(err)
	}
	sealed := func() msgid.Seq { return c.Status().Outputs[0].Seq }
	c.Start()
	c.Tick(1)
	for c.Work() {
	}
	c.Idle()
	if at := c.sealAfter(); sealed() != 0 || !c.Lingers() || at != 51 {
		t.Fatalf("%d tuples went on; the next are due at %d, want 51", sealed(), at)
	}
	c.Tick(50)
	if quiet = 7; sealed() != 0 {
		t.Fatal("the frame went too early")
	}
	if _, is := c.Quiesced(); is {
		t.Error("the task has an open frame, and stands still")
	}
	c.Tick(51)
	if sealed() != 1 || c.Lingers() {
		t.Errorf("%d tuples went on in time, want 1", sealed())
	}
	if c.Tick(52); early != 1 {
		t.Errorf("Linger was told of %d frames that were not full, want 1", early)
	}
}

// A spout that has nothing is polled ever more seldom.
func TestPollsFollowTheData(t *testing.T) {
	b := topology.New("polls")
	b.Spout("a", spout.Func(func() spout.Spout { return new(once) })).Fields("n")
	b.Bolt("b", bolt.Func(nil)).Global("a")
	plan, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	c, err := NewCore(t.Context(), Config{Plan: plan, Task: plan.Tasks[0], Strategy: none.New, Wake: func() {}}, &checkpoint.History{Incarnation: 1}, &eras{})
	if err != nil {
		t.Fatal(err)
	}
	c.Start()
	for _, poll := range []struct{ at, pause recovery.Tick }{{1, 1}, {20, 1}, {321, 11}, {10_000, longestPoll}} {
		if c.Turn(poll.at); c.source.pollAt != poll.at+poll.pause || c.Brisk() {
			t.Errorf("the poll after that at %d is at %d, want a pause of %d; brisk: %t", poll.at, c.source.pollAt, poll.pause, c.Brisk())
		}
	}
	*c.op.spout.(*once) = once{then: spout.ErrIdle}
	if c.Turn(20_000); c.source.pollAt != 20_001 {
		t.Errorf("the poll after a tuple at 20,000 is at %d", c.source.pollAt)
	}
}

// once is a spout that emits one number, and is idle then.
type once struct {
	emitted bool
	then    error // of the call that emits
}

func (o *once) Next(_ context.Context, out spout.Emitter) error {
	if o.emitted {
		return spout.ErrIdle
	}
	o.emitted = true
	return cmp.Or(out.Row().Int(1).Emit(), o.then)
}
func (*once) Position(dst []byte) []byte { return dst }
func (*once) Seek([]byte) error          { return nil }
