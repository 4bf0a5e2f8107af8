package task

import (
	"context"
	"strings"
	"testing"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A scale is an Env that weighs the snapshots.
type scale struct{ stored, full, bytes int }

func (*scale) Send(channel.Kind, msgid.Alias, []byte) {}
func (*scale) Append(int, []byte)                     {}

func (s *scale) Store(_ int, parts [][]byte, full bool) {
	if s.stored++; full {
		s.full++
	}
	for _, p := range parts {
		s.bytes += len(p)
	}
}

// Its target makes nothing stable, so each full snapshot has all that the task has emitted.
func TestAPessimisticTaskStoresAFrameAboutOnce(t *testing.T) {
	const batches, size = 400, 2000
	b := topology.New("increments")
	b.Spout("a", spout.Func(func() spout.Spout { return new(once) })).Fields("n")
	b.Bolt("b", bolt.Func(func(_ context.Context, _ tuple.Tuple, out bolt.Emitter) error {
		return out.Emit(strings.Repeat("x", size))
	})).Global("a").Fields("text").Nondeterministic(topology.PerFrame)
	b.Bolt("c", bolt.Func(nil)).Global("b")
	plan, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	plan.Strategy = bolt.Strategy{Name: "backtrack", ExactlyOnce: true, Snapshots: true}
	task, log := plan.Operator("b").Tasks[0], new(scale)
	c, err := NewCore(t.Context(), Config{Plan: plan, Task: task, Strategy: backtrack.New}, &checkpoint.History{Incarnation: 1}, log)
	if err != nil {
		t.Fatal(err)
	}
	c.Start()
	in, answered := transport.NewBuilder(plan.Version, task.In[0].Number, 1, 1, 0, 0), 0
	for i := range batches {
		in.Append([]byte{wire.FixArray | 1, 7})
		c.Receive(channel.Message{Kind: channel.Data, From: task.In[0].Source.Alias, Payload: in.Seal().Raw})
		for c.Turn(recovery.Tick(i + 1)) {
		}
		for ; answered < log.stored; answered++ {
			c.Answered(Answer{Kind: SnapshotStored})
		}
	}
	if c.Err() != nil || log.stored < batches || log.bytes < batches*size || log.bytes > 4*batches*size {
		t.Errorf("%d snapshots, %d of them full, have %d bytes for %d of output; %v", log.stored, log.full, log.bytes, batches*size, c.Err())
	}
}
