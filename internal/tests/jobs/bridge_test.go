package jobs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A keyCounter adds to each tuple how many of its key it has had.
type keyCounter struct{ counts *state.Map[string, int64] }

func (b *keyCounter) Prepare(ctx bolt.Context) (err error) {
	b.counts, err = state.Open[string, int64](ctx, "counts")
	return err
}

func (b *keyCounter) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	n := b.counts.At(t.Field("Key").Bytes())
	*n++
	return out.Emit(t.Field("Key").String(), t.Field("Second").Int(), *n)
}

// Spout, steps, bolt, window, bolt and sink keep their state through kills, and through deploys that rescale them
// and fuse the steps in other ways.
func TestMixedTopologyIsRescaled(t *testing.T) {
	const all, keys, size = 6000, 7, 1000
	type event struct {
		Key    string
		Second int64
	}
	type numbered struct {
		Key       string
		Second, N int64
	}
	type total struct {
		Window string
		Sum    int64
	}
	key := func(i int64) string { return fmt.Sprint("k", i%keys) }
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	want, got := map[string]int64{}, map[string]int64{}
	for i := range int64(all) {
		want[fmt.Sprint(key(i), " ", i/size*size)] += i/keys + 1
	}
	var mu sync.Mutex
	dir, seed := t.TempDir(), uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	for run, tasks := range []map[string]int{nil, {"number": 3}, {"number": 1, "sum": 3, "print": 2}} {
		drain := make(chan struct{})
		stop := sync.OnceFunc(func() { close(drain) })
		b := topology.New("mixed")
		b.Spout("in", spout.Generate(all, func(i int64, out spout.Emitter) error {
			if i >= int64(2500*(run+1)) {
				stop()
				return spout.ErrIdle
			}
			return out.Emit(i)
		})).Fields("i")
		s := stream.Of(b)
		timed := stream.AssignTime(stream.Read[int64](s, "in"), "time", at, 0)
		if run == 1 { // so that "event" begins an operator
			timed.Isolate()
		}
		stream.Map(timed, "event", func(i int64) event { return event{key(i), i} })
		b.Bolt("number", func() bolt.Bolt { return new(keyCounter) }).Parallel(2).
			GroupBy("event", "Key").Fields("key", "second", "n")
		rows := stream.Read[numbered](s, "number").TimeBy(func(v numbered) time.Time { return at(v.Second) })
		byKey := stream.KeyBy(rows, func(v numbered) string { return v.Key })
		windows := stream.Window(byKey, stream.Tumbling(size*time.Second))
		stream.AggregateWindow(windows.DropLate(), "sum", stream.Sum(func(v numbered) int64 { return v.N }))
		b.Bolt("print", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
			window := fmt.Sprint(t.Field("Key").String(), " ", t.Field("Start").Time().Unix())
			return out.Emit(window, t.Field("Value").Int())
		})).Shuffle("sum").Fields("window", "sum")
		stream.ForEach(stream.Read[total](s, "print"), "out", func(_ context.Context, v total) error {
			mu.Lock()
			defer mu.Unlock()
			if before, again := got[v.Window]; again && before != v.Sum {
				return errors.New("a window has two results")
			}
			got[v.Window] = v.Sum
			return nil
		})
		must.Get(askback.Run(t.Context(), b.Rescale(tasks), askback.WithDir(dir), askback.WithDrain(drain, 0),
			faults.Kill(3, seed)))
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
}

// Tuples wait for a bolt or a step that has failed. They move to a plan in which the steps are fused in another way.
func TestMixedTopologyMovesTuplesInFlight(t *testing.T) {
	const all = 1000
	type event struct {
		Key    string
		Second int64
	}
	for _, culprit := range []string{"relay", "check"} {
		dir, got := t.TempDir(), bolt.NewCollector()
		program := func(broken string) *topology.Builder {
			fails := func(name string, second int64) error {
				if name == broken && second == all/2 {
					return errors.New("a bad row")
				}
				return nil
			}
			s := stream.New("mixed")
			in := stream.From(s, "in", stream.Generate(all, func(i int64) int64 { return i }))
			events := stream.Map(in, "event", func(i int64) event { return event{fmt.Sprint("k", i%4), i} })
			stream.Map(events, "other", func(e event) string { return e.Key })
			b := s.Builder()
			b.Bolt("relay", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
				return errors.Join(fails("relay", t.Int(1)), out.Emit(t.Int(1), t.String(0)))
			})).GroupBy("event", "Key").Fields("second", "key")
			relayed := stream.Read[event](s, "relay")
			checked := stream.TryMap(relayed, "check", func(_ context.Context, e event) (string, error) {
				return e.Key, fails("check", e.Second)
			})
			stream.KeyBy(checked, func(key string) string { return key }).Count("count")
			b.Bolt("out", got.New).Global("count")
			if broken == "" {
				events.Isolate()
				in.Isolate()
			}
			return b
		}
		_, err := askback.Run(t.Context(), program(culprit), askback.WithDir(dir))
		if !strings.Contains(fmt.Sprint(err), "a bad row") {
			t.Fatal(err)
		}
		must.Get(askback.Run(t.Context(), program(""), askback.WithDir(dir)))
		counts := map[any]any{}
		for _, row := range got.Rows() {
			counts[row[0]] = row[1]
		}
		if fmt.Sprint(counts) != "map[k0:250 k1:250 k2:250 k3:250]" {
			t.Errorf("after a failure of %s the counts are %v", culprit, counts)
		}
	}
}
