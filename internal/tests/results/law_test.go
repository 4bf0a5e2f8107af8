package results

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"math/big"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/structpb"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/state"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/tuple"
)

// The law: a function cannot tell whether a value was fused, sent, kept, joined or restored.

var lawSeed = flag.Uint64("law", 0, "the one seed with which the law of values is tried")

// eachLawSeed calls try with so many seeds, until it fails.
func eachLawSeed(t *testing.T, n int, try func(d lawDraw)) {
	seed, last := uint64(1), uint64(n)
	if *lawSeed != 0 {
		seed, last = *lawSeed, *lawSeed
	}
	defer func() {
		if seed <= last {
			t.Logf("repeat it with -law %d", seed)
		}
	}()
	for ; seed <= last; seed++ {
		if try(lawDraw{rand.New(rand.NewPCG(seed, 0))}); t.Failed() {
			return
		}
	}
}

func TestLawForDrawnTypes(t *testing.T) {
	eachLawSeed(t, nightly.Seeds(800, 100_000), func(d lawDraw) {
		typ := d.typ(3, false)
		if typ == reflect.TypeFor[struct{}]() {
			return // a tuple needs a field
		}
		v := d.value(typ)
		want := observed(v, false)
		for path, got := range map[string]reflect.Value{"sent": lawSent(t, v), "restored": lawRestored(t, v), "both": lawRestored(t, lawSent(t, v))} {
			if got := observed(got, false); got != want {
				t.Errorf("%v, %s:\n got %s\nwant %s", typ, path, got, want)
			}
		}
	})
}

// Values are one key if and only if they are equal, on whatever path they came.
func TestLawForDrawnKeys(t *testing.T) {
	eachLawSeed(t, nightly.Seeds(400, 100_000), func(d lawDraw) {
		typ := d.typ(2, true)
		form := must.Get(codec.KeyFor(typ))
		key := func(v reflect.Value) []byte { return form.Append(nil, v.Addr().UnsafePointer()) }
		a, b, back := d.value(typ), d.value(typ), reflect.New(typ)
		if bytes.Equal(key(a), key(b)) != (observed(a, true) == observed(b, true)) {
			t.Errorf("%v: %s has the key %x, and %s has %x", typ, observed(a, true), key(a), observed(b, true), key(b))
		}
		if !bytes.Equal(key(a), key(lawSent(t, a))) || !bytes.Equal(key(a), key(lawRestored(t, a))) {
			t.Errorf("%v: the key of %s changes on the way", typ, observed(a, false))
		}
		if err := form.Decode(key(a), back.UnsafePointer()); err != nil || observed(back.Elem(), true) != observed(a, true) {
			t.Errorf("%v: the key %s is read as %s: %v", typ, observed(a, true), observed(back.Elem(), true), err)
		}
	})
}

type lawFrame []byte

func (f *lawFrame) Take(r *tuple.Row) error {
	*f = append(*f, r.Encoded()...)
	return nil
}

// lawSent returns what a step keeps of a value that came in a frame, after that was used again.
func lawSent(t *testing.T, v reflect.Value) reflect.Value {
	form, err := codec.Exact(v.Type())
	if err != nil {
		t.Fatal(err)
	}
	var frame lawFrame
	fields, got := must.Get(tuple.NewFields(form.Fields()...)), reflect.New(v.Type())
	row := tuple.NewRow(fields, &frame).Begin()
	form.Append(row, v.Addr().UnsafePointer())
	if err := row.Emit(); err != nil {
		t.Fatalf("%v: %v", v.Type(), err)
	}
	if err := must.Get(form.Bind(fields)).Decode(must.Get(tuple.Parse(fields, frame)), got.UnsafePointer()); err != nil {
		t.Fatalf("%v: %v", v.Type(), err)
	}
	if detach := codec.Detacher(v.Type()); detach != nil {
		detach(got.UnsafePointer())
	}
	clear(frame)
	return got.Elem()
}

// lawRestored returns what a store that is restored from a snapshot has of a value.
func lawRestored(t *testing.T, v reflect.Value) reflect.Value {
	entry := func(s *state.Store) reflect.Value {
		m, err := (*keyed.Store)(s).Open("m", reflect.TypeFor[string](), v.Type())
		if err != nil {
			t.Fatal(err)
		}
		return reflect.NewAt(v.Type(), m.At([]byte("key"))).Elem()
	}
	before, after := state.NewStore(), state.NewStore()
	entry(before).Set(v)
	for before.Begin(true); !must.Get(before.Step(1000)); {
	}
	if err := after.Apply(before.Take()); err != nil {
		t.Fatal(err)
	}
	return entry(after)
}

// A lawAll has a field of each kind.
type lawAll struct {
	lawCommon
	At      time.Time
	Day     lawDay
	Stamped []lawStamped
	Wrapped *lawWrapped
	ByTime  map[time.Time][]byte
	ByFloat map[float64]float32
	Raw     json.RawMessage
	IP      net.IP
	Addr    netip.Addr
	User    lawID
	Int     *big.Int
	Rat     *big.Rat
	Float   *big.Float
	URL     url.URL
	Message *structpb.Value
	Foreign lawForeign
}

func TestLawOnEveryPath(t *testing.T) {
	t.Run("a struct of all", lawOnEveryPath[lawAll])
	t.Run("an embedded time", lawOnEveryPath[lawStamped])
	t.Run("a time", lawOnEveryPath[time.Time])
	t.Run("raw JSON", lawOnEveryPath[json.RawMessage])
	t.Run("a message", lawOnEveryPath[*structpb.Value])
}

// A lawKeeper keeps its values until the input ends.
type lawKeeper[T any] struct{ kept *stream.State[int, T] }

func (k *lawKeeper[T]) Open(c *stream.Context) (err error) {
	k.kept, err = stream.OpenState[int, T](c, "kept")
	return err
}

func (k *lawKeeper[T]) take(_ *stream.Context, v T, _ func(T)) error {
	if n := k.kept.Len(); n%2 == 0 {
		k.kept.Put(n, v)
	} else {
		*k.kept.At(n) = v
	}
	return nil
}

func (k *lawKeeper[T]) end(_ *stream.Context, out func(T)) error {
	for _, v := range k.kept.All() {
		out(v)
	}
	return nil
}

// lawOnEveryPath sends values along all paths, with a restore after each. Each path ends in what a function there observes.
func lawOnEveryPath[T any](t *testing.T) {
	see := func(v T) string { return observed(reflect.ValueOf(&v).Elem(), false) }
	eachLawSeed(t, nightly.Seeds(2, 200), func(d lawDraw) {
		var values []T
		var all []string
		for i := range 3 {
			values = append(values, *d.value(reflect.TypeFor[T]()).Addr().Interface().(*T))
			all = append(all, see(values[i]))
		}
		first, last := all[:1], all[2:]
		h := streamtest.New(t, streamtest.WithStrategy(oneOf(d, strategy.Backtrack, strategy.Barrier)))
		in := streamtest.In[T](h, "in")
		paths, outs := lawPaths(in.Stream(), see), map[string]*streamtest.Output[string]{}
		for name, s := range paths {
			outs[name] = streamtest.Out(h, name+"-out", s)
		}
		for _, v := range values {
			in.Send(v)
			restore(h)
		}
		h.Finish()
		want := map[string][]string{
			"reduce": first, "combine": last, "aggregate": last, "combined-window": slices.Concat(first, last),
			"window": slices.Concat(first, last, all, all[:2]), "count-window": slices.Concat(first, last, all, all[:2]),
			"join": slices.Concat(all, all, all, all, all, all), "enrich": slices.Concat(all, last, last, last),
		}
		for name, out := range outs {
			if want[name] == nil {
				want[name] = all
			}
			if got, want := slices.Sorted(slices.Values(out.Values())), slices.Sorted(slices.Values(want[name])); !slices.Equal(got, want) {
				t.Errorf("%s:\n got %q\nwant %q", name, got, want)
			}
		}
	})
}

func lawPaths[T any](in stream.Stream[T], see func(T) string) map[string]stream.Stream[string] {
	paths := map[string]stream.Stream[string]{}
	timed := stream.AssignTime(in, "clock", func(T) time.Time { return noon }, time.Second)
	keyed := stream.KeyBy(timed, func(T) int { return 0 })
	paths["fused"] = stream.Map(timed, "fused", see)
	paths["sent"] = stream.Map(timed.Rebalance(), "sent", see)
	failed := stream.TryMap(in, "fail", func(context.Context, T) (int, error) { return 0, errors.New("no") })
	paths["dead"] = stream.Map(stream.DeadLetters[T](failed), "dead", func(d stream.Dead[T]) string { return see(d.Value) })
	kept := stream.Process("keep", func() *lawKeeper[T] { return new(lawKeeper[T]) }, stream.OnKeyed(keyed, (*lawKeeper[T]).take), stream.OnEnd((*lawKeeper[T]).end))
	paths["process"] = stream.Map(kept, "process", see)

	entries := func(name string, s stream.Stream[stream.Entry[int, T]]) {
		paths[name] = stream.Map(s, name, func(e stream.Entry[int, T]) string { return see(e.Value) })
	}
	entries("reduce", stream.Reduce(keyed, "first", func(first, _ T) T { return first }))
	entries("combine", stream.Reduce(keyed.Combine(), "last", func(_, v T) T { return v }))
	entries("aggregate", stream.Aggregate(keyed, "latest", func(acc *T, v T) { *acc = v }))

	ends := stream.Both(stream.First[T](), stream.Last[T](), func(a, b T) []T { return []T{a, b} })
	concat := func(a, b []T) []T { return slices.Concat(a, b) }
	lists := stream.Both(stream.MaxBy(func(T) int { return 0 }), stream.TopK(2, func(T) int { return 0 }), concat)
	each := func(values []T, out func(string)) {
		for _, v := range values {
			out(see(v))
		}
	}
	results := func(name string, s stream.Stream[stream.Result[int, []T]]) {
		paths[name] = stream.FlatMap(s, name, func(r stream.Result[int, []T], out func(string)) { each(r.Value, out) })
	}
	minutes := stream.Window(keyed, stream.Tumbling(time.Minute)).DropLate()
	results("window", stream.AggregateWindow(minutes, "minutes", stream.Both(ends, lists, concat)))
	results("combined-window", stream.AggregateWindow(minutes.Combine(), "ends", ends))
	results("sessions", stream.AggregateWindow(stream.Window(keyed, stream.Sessions(time.Minute)).DropLate(), "collect", stream.Collect(slices.Clone[[]T])))
	paths["count-window"] = stream.FlatMap(stream.AggregateLast(keyed, "five", 5, 5, stream.Both(ends, lists, concat)), "count-window",
		func(e stream.Entry[int, []T], out func(string)) { each(e.Value, out) })

	pairs := func(p stream.Pair[T, T], out func(string)) { each([]T{p.Left, p.Right}, out) }
	paths["join"] = stream.FlatMap(stream.Join(keyed, keyed, stream.Between(0, time.Minute)).DropLate().Inner("pairs"), "join", pairs)
	paths["enrich"] = stream.FlatMap(stream.Enrich(keyed, keyed).DropLate().Inner("table"), "enrich", pairs)
	return paths
}
