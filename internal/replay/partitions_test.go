package replay_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/replay"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

const partitions, records = 4, 5000

// An outside is a source whose partitions deliver their numbers unevenly, and a sink that refuses
// every tenth. It counts the calls that change it.
type outside struct{ changes atomic.Int64 }

func (o *outside) List(context.Context, connect.Known[connect.Offset]) (connect.Listing[connect.Offset], error) {
	l := connect.Listing[connect.Offset]{Final: true}
	for i := range connect.Offset(partitions) {
		l.Partitions = append(l.Partitions, connect.Partition[connect.Offset]{Name: fmt.Sprint(i), Start: i * records})
	}
	return l, nil
}

func (o *outside) Open(_ context.Context, name string, at connect.Offset) (connect.Reader[int64, connect.Offset], error) {
	return &uneven{at, connect.Offset(name[0]-'0'+1) * records}, nil
}

type uneven struct{ at, end connect.Offset }

func (r *uneven) Read(_ context.Context, into *connect.Batch[int64, connect.Offset]) error {
	for range 1 + rand.IntN(40) {
		if r.at == r.end {
			return io.EOF
		}
		r.at++
		into.Add(int64(r.at), r.at)
	}
	return nil
}

func (o *outside) change() error {
	o.changes.Add(1)
	return nil
}

func (o *outside) Report(context.Context, map[string]connect.Offset) error  { return o.change() }
func (o *outside) Release(context.Context, map[string]connect.Offset) error { return o.change() }
func (o *outside) Claim(context.Context) (string, error)                    { return "", o.change() }
func (o *outside) Commit(context.Context, []int64, string) error            { return o.change() }

func (o *outside) Encode(_ context.Context, v int64) (int64, error) {
	if v%10 == 0 {
		return 0, errors.New("a round number")
	}
	return v, nil
}

// plan is in > out > refused, with a diary in the first and the last.
func (o *outside) plan(t *testing.T, read, refused *diary) *topology.Plan {
	t.Helper()
	note := func(d *diary, v int64) int64 {
		seen := d.numbers.Load()
		*seen = append(*seen, v)
		return v
	}
	top := stream.New("partitions")
	in := stream.From(top, "in", connect.NewSource(func(bolt.Task) (connect.Input[int64, connect.Offset], error) { return o, nil }))
	sink := connect.NewSink(func(bolt.Task) (connect.Output[int64, int64], error) { return o, nil }, connect.SinkOptions{})
	dead := stream.To(stream.Map(in, "read", func(v int64) int64 { return note(read, v) }), "out", sink).DeadLetters()
	stream.To(stream.Map(dead, "refused", func(d stream.Dead[int64]) int64 { return note(refused, d.Value) + 1 }).Isolate(), "end", sink)
	plan, err := top.Builder().Build()
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// A source with partitions, and a task behind it, get their values in the order of the run. The
// replay releases no input, and neither claims nor writes the output of the sink between them.
func TestReplayPartitions(t *testing.T) {
	for name, lag := range map[string]int{"whole log": math.MaxInt, "purged log": 0} {
		t.Run(name, func(t *testing.T) {
			var o outside
			var read, refused diary
			plan := o.plan(t, &read, &refused)
			lived := map[string]*[]int64{"in": read.begin(), "refused": refused.begin()}
			log := runAll(t, plan, backtrack.New, lag)
			o.changes.Store(0)
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			for _, task := range []string{"in", "refused"} {
				again := map[string]*[]int64{"in": read.begin(), "refused": refused.begin()}[task]
				r, err := replay.Run(ctx, replay.Config{Plan: plan, Task: msgid.Alias{Operator: task}, Log: log})
				if lag == 0 && errors.Is(err, replay.ErrNoRecord) { // all was done before the oldest snapshot that is left
					continue
				}
				if err != nil || r.Recorded != r.To {
					t.Fatalf("%s: %+v, %v", task, r, err)
				}
				all := *lived[task]
				if from := len(all) - len(*again); from < 0 || lag > 0 && from > 0 || !slices.Equal(*again, all[from:]) {
					t.Errorf("%s got %d values again, or others, of %d", task, len(*again), len(all))
				}
			}
			if n := o.changes.Load(); n > 0 {
				t.Errorf("the replays have changed the outside %d times", n)
			}
		})
	}
}
