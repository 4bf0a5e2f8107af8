package executor_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

const rememberedKeys = 700

// A remembers passes the numbers on, but computes each from how often its key has come.
type remembers struct {
	seen    *state.Map[int64, int64]
	careful bool // it recovers from panics, and emits nonsense then
}

func (r *remembers) Prepare(ctx bolt.Context) (err error) {
	r.seen, err = state.Open[int64, int64](ctx, "seen")
	return err
}

func (r *remembers) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) (err error) {
	if r.careful {
		defer func() {
			if recover() != nil {
				err = out.Row().Int(-1).Emit()
			}
		}()
	}
	key := t.Int(0) % rememberedKeys
	seen := r.seen.Entry(key)
	*seen++
	return out.Row().Int((*seen-1)*rememberedKeys + key).Emit()
}

// remembering is chain with a spout that waits at a gate.
func remembering(n int64, gate *atomic.Int64, middle remembers) (*topology.Builder, *topology.Node, *bolt.Collector) {
	b, sink := topology.New("chain"), bolt.NewCollector()
	b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error {
		if i >= gate.Load() {
			return spout.ErrIdle
		}
		return out.Row().Int(i).Emit()
	})).Fields("n")
	node := b.Bolt("middle", func() bolt.Bolt { return new(middle) }).Shuffle("numbers").Fields("n")
	b.Bolt("sink", sink.New).Global("middle")
	return b, node, sink
}

func TestStateInFilesSurvivesKills(t *testing.T) {
	t.Parallel()
	const rounds, each = 6, 1000
	for name, standby := range map[string]bool{"cold": false, "standby": true} {
		t.Run(name, func(t *testing.T) {
			var gate atomic.Int64
			b, _, sink := remembering(2*rounds*each+1, &gate, remembers{})
			h := open(t, b, memlog.Options{}, func(o *executor.Options) {
				o.Config.LargeState, o.Config.FileSize, o.KeepStandby = 1, 512, standby
			})
			middle := h.tasks["middle.0"]
			for round := range uint64(rounds) {
				passed := gate.Add(each)
				h.until("the state is stored, and followed", func() bool {
					i := middle.Info()
					return len(sink.Rows()) == int(passed) && i.Recoveries.Count == round && i.StateStoredBytes > 0 &&
						(!standby || i.Standby != nil && i.Standby.Ready && i.Standby.Loads > 0)
				})
				gate.Add(each)
				h.until("it is killed", middle.Kill)
			}
			gate.Add(1)
			h.complete()
			has(t, sink, gate.Load())
			if r := middle.Info().Recoveries; r.Count != rounds || r.Promotions > 0 != standby {
				t.Errorf("%+v", r)
			}
			if s := h.tasks["numbers.0"].Info().Standby; s != nil {
				t.Errorf("a task without keyed state has a standby: %+v", s)
			}
		})
	}
}
