package local_test

import (
	"context"
	"errors"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

type longValue struct {
	N    int64
	Text string
}

type longKeeper struct{ last *stream.State[int64, string] }

func (k *longKeeper) Open(c *stream.Context) (err error) {
	k.last, err = stream.OpenState[int64, string](c, "last")
	return err
}

// longTopology sends each value through a dead letter, the stored output of a nondeterministic step,
// and keyed state. The sink gets the checksum of the value before it.
func longTopology(from stream.Source[int64], value func(int64) longValue, out *sums) *stream.Topology {
	top := stream.New("long")
	values := stream.Map(stream.From(top, "in", from), "value", value)
	refused := stream.TryMap(values, "refuse", func(context.Context, longValue) (subtotal, error) { return subtotal{}, errors.New("no") }).Isolate()
	again := stream.Map(stream.DeadLetters[longValue](refused), "again", func(d stream.Dead[longValue]) longValue { return d.Value }).Nondeterministic()
	kept := stream.Process("keep", func() *longKeeper { return new(longKeeper) },
		stream.OnKeyed(stream.KeyBy(again, func(longValue) int64 { return 0 }), func(k *longKeeper, _ *stream.Context, v longValue, out func(subtotal)) error {
			out(subtotal{v.N, int64(crc32.ChecksumIEEE([]byte(*k.last.At(0))))})
			*k.last.At(0) = v.Text
			return nil
		}))
	stream.To(stream.Merge(kept, refused), "out", tickedSink[subtotal]{write: out.note})
	return top
}

// Values far above max_payload, and above all bounds of a channel, survive kills and a savepoint.
func TestLongValues(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	text := strings.Repeat("0123456789", 7<<20)[:nightly.Pick(3<<20, 64<<20)]
	value := func(n int64) longValue { return longValue{n, text[n : n+n%2*int64(len(text)-10)]} }
	want := map[int64]int64{0: 0}
	for n := range int64(6) {
		want[n+1] = int64(crc32.ChecksumIEEE([]byte(value(n).Text)))
	}
	for name, option := range map[string]askback.Option{
		"nats": nil, "disk": askback.WithTransport(askback.Memory), "barrier": askback.WithStrategy(strategy.Barrier),
	} {
		t.Run(name, func(t *testing.T) {
			out, dir, file, drain := new(sums), t.TempDir(), filepath.Join(t.TempDir(), "savepoint"), make(chan struct{})
			run := func(from counter, options ...askback.Option) {
				top := longTopology(from, value, out)
				if name == "disk" {
					top.OnDisk(disk.New(16 << 20))
				}
				must.Get(askback.Run(t.Context(), top, append(options, askback.WithTransport(askback.NATS), option, askback.WithMaxPayload(128<<10),
					askback.WithWindow(64<<10), askback.WithRetention(64<<10, 256<<10), askback.WithSnapshotEvery(20*time.Millisecond))...))
			}
			run(counter{limit: 2, reached: sync.OnceFunc(func() { close(drain) })}, askback.WithDir(dir), askback.WithDrain(drain, 0))
			must.Do(t, saveDir(t.Context(), dir, file))
			var control *faults.Controller
			var seen sync.Map
			var killers sync.WaitGroup
			out.wrote = func(v subtotal) { // the next value is under way
				if _, again := seen.LoadOrStore(v.N, true); !again && v.N < 6 {
					tasks := control.Plan().Tasks
					killers.Go(func() { control.Kill(tasks[(seed+uint64(v.N))%uint64(len(tasks))].Alias) })
				}
			}
			run(counter{limit: 7, last: true}, askback.WithSavepoint(file), faults.Control(func(c *faults.Controller) { control = c }))
			if killers.Wait(); !maps.Equal(out.of, want) || out.odds.Load() > 0 {
				t.Errorf("got %v, %d in two ways; want %v", out.of, out.odds.Load(), want)
			}
		})
	}
}
