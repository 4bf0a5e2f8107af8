package replay_test

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/replay"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A seen is a tuple that a clerk got, with the time and the random number that it drew for it.
type seen struct {
	number int64
	at     int64
	chance uint64
}

// A clerk is a sink. It draws a time and a random number for every tenth tuple, and adds to the list that is current when it is made.
type clerk struct {
	ctx  bolt.Context
	list *[]seen
}

func (c *clerk) Prepare(ctx bolt.Context) error {
	c.ctx = ctx
	return nil
}

func (c *clerk) Execute(_ context.Context, in tuple.Tuple, _ bolt.Emitter) error {
	s := seen{number: in.Int(0)}
	if s.number%10 == 0 {
		s.at, s.chance = c.ctx.Now().UnixNano(), c.ctx.Rand()
	}
	*c.list = append(*c.list, s)
	return nil
}

// clerks is even, odd > clerk, and even > pass > clerk.
func clerks(t *testing.T, n int64, list *atomic.Pointer[[]seen]) *topology.Plan {
	t.Helper()
	numbers := func(rest int64) spout.Source {
		return spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Row().Int(2*i + rest).Emit() })
	}
	b := topology.New("clerks")
	b.Spout("even", numbers(0)).Fields("n")
	b.Spout("odd", numbers(1)).Fields("n")
	b.Bolt("pass", bolt.Func(func(_ context.Context, in tuple.Tuple, out bolt.Emitter) error {
		return out.Row().Int(in.Int(0)).Emit()
	})).
		Global("even").Global("odd").Fields("n")
	b.Bolt("clerk", func() bolt.Bolt { return &clerk{list: list.Load()} }).Global("even").Global("odd").Global("pass")
	plan, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// No frame waits for what a sink records, so its determinants are in its snapshots alone: it consumes in its replay in the same order, at the
// same times and with the same random numbers. When the snapshots lack them, the replay tells from where on it is another order.
func TestReplaySink(t *testing.T) {
	const n = 20_000
	var list atomic.Pointer[[]seen]
	begin := func() *[]seen {
		list.Store(new([]seen))
		return list.Load()
	}
	alias := msgid.Alias{Operator: "clerk"}
	for name, strategy := range map[string]recovery.Factory{"as it is": backtrack.New, "without the order": recovery.Planted(backtrack.New, "order_forgotten")} {
		t.Run(name, func(t *testing.T) {
			plan, lived := clerks(t, n, &list), begin()
			log := runAll(t, plan, strategy, math.MaxInt)
			again := begin()
			r, err := replay.Run(t.Context(), replay.Config{Plan: plan, Task: alias, Log: log})
			if name == "as it is" {
				if all := uint64(4*n + 3); err != nil || r != (replay.Result{From: 0, Recorded: all, To: all}) {
					t.Errorf("%+v, %v", r, err)
				}
				if !slices.Equal(*again, *lived) {
					t.Errorf("%d tuples were consumed again, or others, of %d", len(*again), len(*lived))
				}
				return
			}
			// The order of pass is forgotten, too, unless a frame has waited for all of it.
			if err != nil && !strings.Contains(err.Error(), "descends from pass.0") || err == nil && r.Recorded >= r.To {
				t.Errorf("the log lacks the order: %+v, %v", r, err)
			}
			if errors.Is(err, replay.ErrNoRecord) {
				t.Error(err)
			}
		})
	}
}
