package task

import (
	"context"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery/none"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// Where branches meet, a task under load lets the one that is behind catch up.
func TestBranchesStayInStep(t *testing.T) {
	for pressed, want := range map[bool]string{false: "abababab", true: "babbbaaa"} {
		var got string
		b := topology.New("branches")
		b.Spout("a", spout.Func(func() spout.Spout { return new(once) })).Fields("n")
		b.Spout("b", spout.Func(func() spout.Spout { return new(once) })).Fields("n")
		b.Bolt("join", bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
			got += t.Source().Operator
			return nil
		})).Global("a").Global("b")
		plan, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		join := plan.Operator("join").Tasks[0]
		c, err := NewCore(t.Context(), Config{
			Plan: plan, Task: join, Strategy: none.New, Load: func(int) Load { return Load{Pressed: pressed} },
		}, &checkpoint.History{Incarnation: 1}, &eras{})
		if err != nil {
			t.Fatal(err)
		}
		c.Start()
		c.Tick(1)
		for i, ch := range join.In {
			frames := transport.NewBuilder(plan.Version, ch.Number, 1, 1, 0, 0)
			for n := range 4 {
				frames.Append([]byte{0x91, 1}) // a tuple of one number
				frames.SetBirth(int64(100 - 50*i + n))
				c.Receive(channel.Message{Kind: channel.Data, From: ch.Source.Alias, Payload: frames.Seal().Raw})
			}
		}
		for c.Work() {
		}
		if got != want || c.Err() != nil {
			t.Errorf("pressed: %t; turns %q, want %q; %v", pressed, got, want, c.Err())
		}
	}
}
