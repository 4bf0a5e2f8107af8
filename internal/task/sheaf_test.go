package task

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A fanning is the outputs of a bolt with a stream to five tasks, and one to four tasks in two ways.
type fanning struct {
	*emitting
	route *lane.Route // of the first stream
}

func newFanning(wide, frameSize int) fanning {
	b := topology.New("fanning")
	b.Spout("in", spout.Slice("a")).Fields("text")
	b.Bolt("x", bolt.Func(nil)).Shuffle("in").Fields("n", "text").Stream("side", "n", "text")
	b.Bolt("five", bolt.Func(nil)).Parallel(5).Shuffle("x")
	b.Bolt("shuffle", bolt.Func(nil)).Parallel(2).Shuffle("x:side")
	b.Bolt("all", bolt.Func(nil)).Parallel(2).All("x:side")
	plan := must.Get(b.Build())
	cfg := Config{Plan: plan, Task: plan.Operator("x").Tasks[0], FrameSize: frameSize, Wide: wide}
	cfg.applyDefaults()
	o := newOutputs(&cfg, 1, make([]recovery.Position, len(cfg.Task.Out)))
	return fanning{&emitting{outputs: o, sent: map[recovery.Output][]channel.Frame{}}, o.main.Route()}
}

// write puts an item as a typed step does.
func (f fanning) write(t *testing.T, target int, item []byte) {
	t.Helper()
	if l := f.route.Lanes[target]; l.Room() >= len(item) {
		copy(l.Raw[len(l.Raw):l.Limit], item)
		l.Wrote(len(item))
	} else if err := f.route.Put(target, item); err != nil {
		t.Fatal(err)
	}
}

// anyStep returns something that a task may do to its outputs.
func anyStep(t *testing.T, r *rand.Rand) func(fanning) {
	sizes := []int{0, 3, 3, 3, 20, 20, 200, 900}
	if r.IntN(100) == 0 {
		sizes = []int{20_000, transport.SheafItem + 1}
	}
	n, text := r.Int64N(7), bytes.Repeat([]byte{byte(r.IntN(128))}, sizes[r.IntN(len(sizes))])
	switch kind := r.IntN(40); {
	case kind == 0:
		return func(f fanning) { f.seal(recovery.Tick(n)) }
	case kind == 1:
		return func(f fanning) { f.now, f.birth = f.now+1, 100-n }
	case kind == 2:
		return func(f fanning) { f.shorten(&f.channels[n], 1+len(text)) }
	case kind == 3:
		return func(f fanning) { f.putMark(tuple.AppendWatermark(nil, n)) }
	case kind < 15:
		return func(f fanning) { f.write(t, int(n%5), append([]byte{0x91}, text...)) }
	case kind < 20:
		return func(f fanning) { f.emit(t, []draft{{"side", n, text}}) }
	}
	return func(f fanning) { f.emit(t, []draft{{"", n, text}}) }
}

// With a sheaf, each channel has the frames that it has without one, to the byte, and at the same moments.
func TestSheafChangesNoFrame(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	for round := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, round))
		size := []int{600, 16 << 10, 1 << 20}[round%3]
		got, want := newFanning(1, size), newFanning(100, size)
		if got.sheaf == nil || want.sheaf != nil {
			t.Fatal("Wide does not decide which outputs have a sheaf")
		}
		for at := range 1500 {
			step := anyStep(t, r)
			step(got)
			step(want)
			if len(got.sealed) != len(want.sealed) || got.pending() != want.pending() {
				t.Fatalf("seed %d, round %d, step %d: %d sealed, want %d",
					seed, round, at, len(got.sealed), len(want.sealed))
			}
			for i := range got.channels {
				if a, b := got.next(&got.channels[i]), want.next(&want.channels[i]); a != b {
					t.Fatalf("seed %d, round %d, step %d: output %d is at %d, want %d", seed, round, at, i, a, b)
				}
			}
			got.called()
			want.called()
		}
		for _, f := range []fanning{got, want} {
			f.end()
			f.called()
		}
		for output, b := range want.sent {
			a := got.sent[output]
			if !slices.EqualFunc(a, b, func(a, b channel.Frame) bool { return bytes.Equal(a.Raw, b.Raw) }) {
				t.Fatalf("seed %d, round %d, output %d: %s\nwant %s", seed, round, output, headers(a), headers(b))
			}
		}
	}
}

// The sender retains a frame that it has lent, and an operator may write to the bytes of its tuples.
func TestLentFrameIsCopied(t *testing.T) {
	b := topology.New("lent")
	b.Spout("a", spout.Slice("a")).Fields("text")
	b.Bolt("wide", bolt.Func(nil)).Global("a").Fields("text")
	b.Bolt("x", bolt.Func(nil)).Global("wide")
	plan := must.Get(b.BuildWith(nil, bolt.Strategy{Name: "backtrack", ExactlyOnce: true, Snapshots: true}))
	heard := &listener{}
	cfg := Config{Plan: plan, Task: plan.Operator("x").Tasks[0], Wide: 1}
	ch := cfg.Task.In[0]
	cfg.Strategy = func(c recovery.Config, h recovery.History) (_ recovery.Machine, err error) {
		heard.Machine, err = backtrack.New(c, h)
		return heard, err
	}
	c := must.Get(NewCore(t.Context(), cfg, &checkpoint.History{Incarnation: 1}, &eras{}))
	c.Start()
	open := transport.NewBuilder(plan.Version, ch.Number, 1, 1, 0, 1<<10)
	open.Append([]byte{0x91, 0x01})
	lent := open.SealBare().Raw
	c.Fetch([][]byte{lent, nil, []byte("AF no frame")})
	c.Receive(channel.Message{From: ch.Source.Alias, Payload: lent})
	clear(heard.heard[0].Frame.Raw)
	if _, err := channel.Decode(lent); err != nil {
		t.Errorf("the sender's frame has changed: %v", err)
	}
}
