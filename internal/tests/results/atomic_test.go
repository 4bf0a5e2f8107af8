package results

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

var (
	errNoAccount = errors.New("no account")
	touchedTag   = stream.NewTag[int64]("touched")
)

// A busyProcessor changes all that a Process can have, and then fails if it is told to.
type busyProcessor struct {
	fails  func(n int64) bool
	lists  *stream.State[int64, []int64]
	recent *stream.State[int64, int64]
	timers *stream.Timers[int64]
}

func secondAt(n int64) time.Time { return noon.Add(time.Duration(n) * time.Second) }

func (p *busyProcessor) Open(c *stream.Context) error {
	var errs [3]error
	p.lists, errs[0] = stream.OpenState[int64, []int64](c, "lists")
	p.recent, errs[1] = stream.OpenExpiringState[int64, int64](c, "recent", 5*time.Second)
	p.timers, errs[2] = stream.OpenTimers(c, "timers", p.fire)
	return errors.Join(errs[:]...)
}

func (p *busyProcessor) fire(_ *stream.Context, key int64, at time.Time, out func(string)) error {
	out(fmt.Sprint("timer ", key, " ", at.Sub(noon)))
	return nil
}

func (p *busyProcessor) take(c *stream.Context, n int64, out func(string)) error {
	list := p.lists.At(n % 5)
	*list = append(*list, n)
	if other, ok := p.lists.Get(n % 3); ok {
		other[0]++
	}
	p.lists.Delete(n % 7)
	*p.recent.At(n % 4)++
	p.recent.Delete(n % 9)
	p.timers.Set(n%6, secondAt(n+4))
	p.timers.Delete(n % 11)
	for key, list := range p.lists.All() {
		out(fmt.Sprint(n, key, list))
	}
	for key, count := range p.recent.All() {
		out(fmt.Sprint(n, key, count, p.recent.Len()))
	}
	touchedTag.Emit(c, n)
	if p.fails(n) {
		return errNoAccount
	}
	return nil
}

// runBusy returns the output of a busyProcessor that gets the numbers which pass.
func runBusy(h *streamtest.Harness, passes, fails func(int64) bool, policy func(stream.Stream[string])) string {
	in := streamtest.In[int64](h, "in")
	passed := stream.Filter(stream.AssignTime(in.Stream(), "time", secondAt, 0), "pass", passes)
	busy := stream.Process("busy", func() *busyProcessor { return &busyProcessor{fails: fails} },
		stream.OnKeyed(stream.KeyBy(passed, func(n int64) int64 { return n % 2 }), (*busyProcessor).take))
	policy(busy)
	out, side := streamtest.Out(h, "out", busy), streamtest.Out(h, "side", stream.Side(busy, touchedTag))
	for n := range int64(60) {
		in.Send(n)
		switch n % 20 {
		case 9:
			h.Checkpoint()
		case 19:
			h.Settle()
			h.Kill("busy")
		}
	}
	h.Finish()
	return fmt.Sprint(out.Values(), side.Values())
}

func TestFailedCallOfAProcessLeavesNoTrace(t *testing.T) {
	all, none := func(int64) bool { return true }, func(int64) bool { return false }
	bad, good := func(n int64) bool { return n%3 == 1 }, func(n int64) bool { return n%3 != 1 }
	drop := func(s stream.Stream[string]) { s.Drop() }
	got, want := runBusy(streamtest.New(t), all, bad, drop), runBusy(streamtest.New(t), good, none, drop)
	if got != want {
		t.Errorf("Drop:\ngot  %s\nwant %s", got, want)
	}
	calls := 0
	flaky := func(int64) bool {
		calls++
		return calls%3 != 0
	}
	retry := func(s stream.Stream[string]) { s.Retry(2, 0) }
	got, want = runBusy(streamtest.New(t), all, flaky, retry), runBusy(streamtest.New(t), all, none, retry)
	if got != want {
		t.Errorf("Retry:\ngot  %s\nwant %s", got, want)
	}
}

// A keyedAdder adds numbers in keyed state, and fails for 2 after it has added that.
type keyedAdder struct{ sum *state.Map[int, int64] }

func (a *keyedAdder) Prepare(ctx bolt.Context) (err error) {
	a.sum, err = state.Open[int, int64](ctx, "sum")
	return err
}

func (a *keyedAdder) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	return addOrFail(a.sum.Entry(0), t, out)
}

func addOrFail(sum *int64, t tuple.Tuple, out bolt.Emitter) error {
	*sum += t.Int(0)
	if t.Int(0) == 2 {
		return errNoAccount
	}
	return out.Emit(*sum)
}

// A savingAdder does so in a snapshot of its own, with some padding.
type savingAdder struct {
	sum     int64
	padding int
}

func (a *savingAdder) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	return addOrFail(&a.sum, t, out)
}

func (a *savingAdder) Snapshot() ([]byte, error) {
	return fmt.Append(nil, a.sum, strings.Repeat(" ", a.padding)), nil
}

func (a *savingAdder) Restore(data []byte) error {
	_, err := fmt.Sscan(string(data), &a.sum)
	return err
}

func TestFailedCallOfABoltLeavesNoTrace(t *testing.T) {
	for name, adder := range map[string]func() bolt.Bolt{
		"keyed":          func() bolt.Bolt { return new(keyedAdder) },
		"small snapshot": func() bolt.Bolt { return new(savingAdder) },
		"large snapshot": func() bolt.Bolt { return &savingAdder{padding: 1 << 16} },
		"chain":          bolt.Chain("only", func() bolt.Bolt { return new(savingAdder) }).New,
	} {
		t.Run(name, func(t *testing.T) {
			b, got := topology.New("sums"), bolt.NewCollector()
			b.Spout("numbers", spout.Generate(5, func(i int64, out spout.Emitter) error {
				return out.Emit(i)
			})).Fields("n")
			b.Bolt("add", adder).Global("numbers").Fields("sum").Retry(2, time.Millisecond).Drop()
			b.Bolt("out", got.New).Global("add")
			must.Get(askback.Run(t.Context(), b))
			if got, want := fmt.Sprint(got.Rows()), "[[0] [1] [4] [8]]"; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

// A value is not in the accumulator if it was dropped because its result could not be sent.
func TestUnsentResultLeavesNoTrace(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[int](h, "in")
	all := stream.KeyBy(in.Stream(), func(int) int { return 0 }).Running()
	texts := stream.Aggregate(all, "texts", func(text *string, n int) { *text += strings.Repeat("x", n) }).Drop()
	out := streamtest.Out(h, "out", texts)
	in.Send(1, 65<<20, 2)
	h.Finish()
	if got := out.Values(); len(got) != 2 || got[1].Value != "xxx" || h.Dropped() != 1 {
		t.Errorf("%d results, %d dropped", len(got), h.Dropped())
	}
}

// A carts processor emits its own state, and changes it through Get.
type carts struct {
	items *stream.State[int, map[string]int]
}

func (p *carts) Open(c *stream.Context) (err error) {
	p.items, err = stream.OpenState[int, map[string]int](c, "items")
	return err
}

func (p *carts) add(_ *stream.Context, user int, out func(map[string]int)) error {
	cart, ok := p.items.Get(user)
	if !ok {
		cart = map[string]int{}
		p.items.Put(user, cart)
	}
	cart["tea"]++
	out(cart)
	return nil
}

// A change through Get is in an increment, and a fused step that changes a result does not change the state.
func TestChangeThroughGetSurvivesACrash(t *testing.T) {
	const others = 2000 // so that later snapshots are increments
	h := streamtest.New(t)
	in := streamtest.In[int](h, "in")
	added := stream.Process("carts", func() *carts { return new(carts) }, stream.On(in.Stream(), (*carts).add))
	out := streamtest.Out(h, "out", stream.Map(added, "take", func(cart map[string]int) int {
		defer clear(cart)
		return cart["tea"]
	}))
	for user := range others {
		in.Send(1 + user)
	}
	for range 3 {
		in.Send(0)
		h.Checkpoint()
	}
	h.Kill("carts")
	in.Send(0)
	h.Finish()
	if got := out.Values()[others:]; !slices.Equal(got, []int{1, 2, 3, 4}) {
		t.Errorf("the counts are %v", got)
	}
}

func TestFusedStepsDoNotShareAValue(t *testing.T) {
	type card struct {
		Fields map[string]string
		Raw    []byte
	}
	mask := func(c *card) { c.Fields["number"], c.Raw[0] = "*", '*' }
	read := func(c card) string { return c.Fields["number"] + string(c.Raw) }
	h := streamtest.New(t)
	in := streamtest.In[string](h, "in")
	parse := func(s string) card { return card{map[string]string{"number": s}, []byte(s)} }
	cards := stream.Map(in.Stream(), "parse", parse)
	stream.Update(cards, "mask", mask)
	fused := streamtest.Out(h, "fused", stream.Map(cards, "bill", read))
	apart := streamtest.Out(h, "apart", stream.Map(cards, "file", read).Isolate())
	twice := stream.FlatMap(in.Stream(), "twice", func(s string, out func(card)) {
		c := parse(s)
		out(c)
		out(c)
	})
	again := streamtest.Out(h, "again", stream.Map(twice, "spend", func(c card) string {
		defer mask(&c)
		return read(c)
	}))
	in.Send("4")
	h.Finish()
	if got := fmt.Sprint(fused.Values(), apart.Values(), again.Values()); got != "[44] [44] [44 44]" {
		t.Error(got)
	}
}

// Nothing of a skipped value's output gets through, also where its step is fused with the source.
func TestSkippedValueLeavesNoOutput(t *testing.T) {
	type lines = stream.Stream[string]
	split := func(s string, out func(string), fail func() error) error {
		out(s + "-debit")
		if s == "b" {
			return fail()
		}
		out(s + "-credit")
		return nil
	}
	for name, step := range map[string]func(lines) lines{
		"error": func(in lines) lines {
			return stream.TryFlatMap(in, "split", func(_ context.Context, s string, out func(string)) error {
				return split(s, out, func() error { return errNoAccount })
			})
		},
		"panic": func(in lines) lines {
			return stream.FlatMap(in, "split", func(s string, out func(string)) {
				_ = split(s, out, func() error { panic(errNoAccount) })
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			options, got := []askback.Option{askback.WithDir(t.TempDir())}, map[string]int64{}
			for tries := 0; ; tries++ {
				top := stream.New("job")
				parts := step(stream.From(top, "in", stream.Slice("a", "b", "b", "c")))
				counts := stream.KeyBy(parts, func(s string) string { return s }).Count("count")
				stream.ForEach(counts, "out", func(_ context.Context, e stream.Entry[string, int64]) error {
					got[e.Key] = e.Value
					return nil
				})
				_, err := askback.Run(t.Context(), top, options...)
				if err == nil && tries == 2 { // each of the equal values has a name of its own
					break
				}
				failure, ok := errors.AsType[*bolt.TupleError](err)
				if !ok || failure.Skip == "" || tries == 2 {
					t.Fatalf("run %d: %v", tries, err)
				}
				options = append(options, askback.WithSkip(failure.Skip))
			}
			if want := "map[a-credit:1 a-debit:1 c-credit:1 c-debit:1]"; fmt.Sprint(got) != want {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

// stateOf is a processor that only opens a state.
type stateOf[V any] struct{}

func (stateOf[V]) Open(c *stream.Context) error {
	_, err := stream.OpenState[int, V](c, "values")
	return err
}

// refusalsOf returns why values of a type are refused in a Process, and as an accumulator.
func refusalsOf[V any](t *testing.T) (ofProcess, ofFold error) {
	h := streamtest.New(t)
	take := func(stateOf[V], *stream.Context, int, func(int)) error { return nil }
	in := streamtest.In[int](h, "in").Stream()
	stream.Process("keep", func() stateOf[V] { return stateOf[V]{} }, stream.On(in, take))
	top := stream.New("fold")
	numbers := stream.KeyBy(stream.From(top, "in", stream.Slice(1)), func(n int) int { return n })
	stream.Aggregate(numbers, "keep", func(*V, int) {})
	return h.TryFinish(), must.Get(top.Builder().Build()).Refusal()
}

func TestStateThatARestoreWouldLoseIsRefused(t *testing.T) {
	type hidden struct {
		N   int
		Sum int `msgpack:"-"`
	}
	type declared struct {
		N     int
		Cache []int `msgpack:"-" askback:"transient"`
	}
	for want, refusals := range map[string]func(*testing.T) (error, error){
		"use values as keys": refusalsOf[struct{ By map[*int]bool }],
		"hidden.Sum":         refusalsOf[hidden],
		"<nil>":              refusalsOf[declared],
	} {
		ofProcess, ofFold := refusals(t)
		if !strings.Contains(fmt.Sprint(ofProcess), want) || !strings.Contains(fmt.Sprint(ofFold), want) {
			t.Errorf("got %v and %v, want %s", ofProcess, ofFold, want)
		}
	}
}
