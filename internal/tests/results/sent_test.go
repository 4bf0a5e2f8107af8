package results

import (
	"context"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A key is computed from a time with an offset, as time.Parse and encoding/json make them. Each key has one count.
func TestKeyOfATimeWithAZone(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[event](h, "in")
	days := stream.KeyBy(in.Stream(), func(e event) string { return e.At.Format(time.DateOnly) })
	out := streamtest.Out(h, "out", days.Count("count").Parallel(4))
	for _, text := range []string{"2026-03-02T08:00:00+09:00", "2026-03-02T20:00:00+09:00", "2026-03-03T08:00:00+09:00", "2026-03-03T20:00:00+09:00"} {
		in.Send(event{At: must.Get(time.Parse(time.RFC3339, text))})
	}
	h.Finish()
	same(t, out.Values(), "{2026-03-02 2}", "{2026-03-03 2}")
}

// A hexID is what the common UUID types are: an array with a form of its own. That of 0xff fails, and that of 0xfe panics.
type hexID [2]byte

func (i hexID) String() string { return hex.EncodeToString(i[:]) }
func (i hexID) MarshalText() ([]byte, error) {
	switch i[0] {
	case 0xff:
		return nil, errors.New("no such id")
	case 0xfe:
		panic("no such id")
	}
	return []byte(i.String()), nil
}
func (i *hexID) UnmarshalText(b []byte) error { _, err := hex.Decode(i[:], b); return err }

// countedAsKeys counts values that are their own keys, with a restore half-way.
func countedAsKeys[K any](t *testing.T, keys []K, want ...string) {
	t.Helper()
	for _, combine := range []bool{false, true} {
		h := streamtest.New(t)
		in := streamtest.In[K](h, "in")
		keyed := stream.KeyBy(in.Stream(), func(k K) K { return k })
		if combine {
			keyed = keyed.Combine()
		}
		out := streamtest.Out(h, "out", keyed.Count("count").Parallel(3))
		in.Send(keys[:1]...)
		restore(h)
		in.Send(keys[1:]...)
		h.Finish()
		same(t, out.Values(), want...)
	}
}

func TestUUIDAndAddressAreKeys(t *testing.T) {
	type hit struct {
		User hexID
		From netip.Prefix
	}
	one, net8 := netip.MustParseAddr("1.2.3.4"), netip.MustParsePrefix("10.0.0.0/8")
	countedAsKeys(t, []hexID{{1}, {2}, {1}}, "{0100 2}", "{0200 1}")
	countedAsKeys(t, []netip.Addr{one, {}, one}, "{1.2.3.4 2}", "{invalid IP 1}")
	countedAsKeys(t, []hit{{hexID{1}, net8}, {hexID{2}, net8}, {hexID{1}, net8}}, "{{0100 10.0.0.0/8} 2}", "{{0200 10.0.0.0/8} 1}")
	countedAsKeys(t, []net.IP{{1, 2, 3, 4}, net.IPv4(1, 2, 3, 4), nil}, "{1.2.3.4 2}", "{<nil> 1}")
	countedAsKeys(t, []*big.Int{big.NewInt(7), nil, big.NewInt(7), new(big.Int)}, "{7 2}", "{<nil> 1}", "{0 1}")
	countedAsKeys(t, []*big.Rat{big.NewRat(1, 2), big.NewRat(2, 4)}, "{1/2 2}")
	countedAsKeys(t, []time.Time{noon.In(time.FixedZone("", 3600)), noon.Local(), noon}, fmt.Sprintf("{%v 3}", noon))
	countedAsKeys(t, []struct{ time.Time }{{noon.Local()}, {noon}}, fmt.Sprintf("{%v 2}", noon))
}

func TestKeyWhoseMethodFails(t *testing.T) {
	for _, first := range []int{0xff, 0xfe} {
		for _, combine := range []bool{false, true} {
			h := streamtest.New(t)
			in := streamtest.In[int](h, "in")
			keyed := stream.KeyBy(in.Stream(), func(n int) hexID { return hexID{byte(n)} })
			if combine {
				keyed = keyed.Combine()
			}
			streamtest.Out(h, "out", keyed.Count("count"))
			in.Send(1, first)
			if err := h.TryFinish(); err == nil || !strings.Contains(err.Error(), "MarshalText of results.hexID") {
				t.Errorf("%x, Combine %v: %v", first, combine, err)
			}
		}
	}
}

// sentLikeFused shows values where they are made, after a channel, as dead letters, and restored from state and from Combine.
func sentLikeFused[T any](t *testing.T, show func(T) string, values ...T) {
	t.Helper()
	h := streamtest.New(t)
	in := streamtest.In[int](h, "in")
	made := stream.Map(in.Stream(), "make", func(i int) T { return values[i] })
	refusing := stream.TryMap(made, "refuse", func(context.Context, T) (int, error) { return 0, errors.New("no") })
	dead := stream.Map(stream.DeadLetters[T](refusing), "letter", func(d stream.Dead[T]) string { return show(d.Value) })
	first := func(k stream.Keyed[string, T], name string) stream.Stream[string] {
		return stream.Map(stream.Reduce(k, name, func(a, _ T) T { return a }), name+"-show", func(e stream.Entry[string, T]) string { return show(e.Value) })
	}
	numbers, want := map[string]string{}, []string(nil)
	for i, v := range values {
		numbers[show(v)], want = strconv.Itoa(i), append(want, show(v))
	}
	keyed := stream.KeyBy(made, func(v T) string { return numbers[show(v)] })
	outs := map[string]*streamtest.Output[string]{}
	for name, s := range map[string]stream.Stream[string]{
		"sent": stream.Map(made.Rebalance(), "show", show), "dead": dead, "kept": first(keyed, "keep"), "combined": first(keyed.Combine(), "combine"),
	} {
		outs[name] = streamtest.Out(h, name, s)
	}
	for i := range values {
		in.Send(i)
	}
	restore(h)
	h.Finish()
	for name, out := range outs {
		t.Run(fmt.Sprintf("%T/%s", values, name), func(t *testing.T) { same(t, out.Values(), want...) })
	}
}

func sentSyntax[T any](v T) string { return fmt.Sprintf("%#v", v) }

func TestSentTimes(t *testing.T) {
	type day time.Time
	type latest struct {
		time.Time
		Count int
	}
	ny := must.Get(time.LoadLocation("America/New_York"))
	eve := time.Date(2026, 3, 7, 12, 0, 0, 1, ny)
	show := func(v time.Time) string { return fmt.Sprint(v, v.Location(), v.AddDate(0, 0, 1), v == time.Time{}) }
	sentLikeFused(t, show, eve, eve.In(time.FixedZone("America/New_York", -5*3600)), eve.In(time.FixedZone("", 1)), time.Unix(1, 0), time.Time{})
	sentLikeFused(t, func(v day) string { return show(time.Time(v)) }, day(eve))
	sentLikeFused(t, func(v latest) string { return fmt.Sprint(show(v.Time), v.Count) }, latest{eve, 3})
	sentLikeFused(t, func(v sql.NullTime) string { return fmt.Sprint(show(v.Time), v.Valid) }, sql.NullTime{Time: eve, Valid: true}, sql.NullTime{})
	sentLikeFused(t, func(m map[time.Time]time.Month) string { return m[eve].String() }, map[time.Time]time.Month{eve: time.March})
}

func TestSentBytesAndNumbers(t *testing.T) {
	type line struct{ Text []byte }
	sentLikeFused(t, sentSyntax, []byte(nil), []byte{}, []byte("a"))
	sentLikeFused(t, sentSyntax, line{}, line{[]byte{}})
	sentLikeFused(t, sentSyntax, json.RawMessage(nil), json.RawMessage{}, json.RawMessage(`{ "a": 1 }`))
	sentLikeFused(t, sentSyntax, net.IP(nil), net.IP{}, net.IP{1, 2, 3, 4}, net.IPv4(1, 2, 3, 4))
	sentLikeFused(t, func(x big.Float) string { return fmt.Sprint(&x, x.Prec(), x.Mode()) }, *new(big.Float).SetPrec(9).SetMode(big.ToZero).SetInt64(1001))
	sentLikeFused(t, (*big.Int).String, nil, new(big.Int).Lsh(big.NewInt(-1), 200))
}

// Count reads lines in batches, and its key function tells nil from empty there too.
func TestCountTellsNilFromEmpty(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[[]byte](h, "in")
	keyed := stream.KeyBy(in.Stream(), func(b []byte) []byte { return strconv.AppendBool(nil, b == nil) })
	out := streamtest.Out(h, "out", stream.Map(keyed.Count("count"), "text", func(e stream.Entry[[]byte, int64]) string { return fmt.Sprint(string(e.Key), e.Value) }))
	in.Send(nil, []byte{}, nil, []byte("a"), nil)
	h.Finish()
	same(t, out.Values(), "true3", "false2")
}

func TestSentProtobuf(t *testing.T) {
	type envelope struct {
		One  *structpb.Value
		Many []*timestamppb.Timestamp
		By   map[string]*descriptorpb.UninterpretedOption_NamePart // it has required fields
	}
	show := func(m proto.Message) string {
		return fmt.Sprintf("%v %x;", m.ProtoReflect().IsValid(), must.Get(proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(m)))
	}
	tree := must.Get(structpb.NewValue(map[string]any{"a": 1, "b": []any{nil, "x", map[string]any{"c": true}}, "d": "", "e": 2}))
	unknown := timestamppb.New(noon)
	unknown.ProtoReflect().SetUnknown([]byte{0x78, 1})
	sentLikeFused(t, func(v *structpb.Value) string { return show(v) }, tree, nil, new(structpb.Value), structpb.NewNumberValue(0))
	sentLikeFused(t, func(e envelope) string { return show(e.One) + show(e.Many[0]) + show(e.Many[1]) + show(e.By["a"]) },
		envelope{tree, []*timestamppb.Timestamp{nil, unknown}, map[string]*descriptorpb.UninterpretedOption_NamePart{"a": {}}})
	sentLikeFused(t, func(v []timestamppb.Timestamp) string { return show(&v[0]) }, []timestamppb.Timestamp{{Seconds: 5}})
}

type (
	sentShape  interface{ corners() int }
	sentSquare struct{ Side int }
	// A sentChain contains itself, and exports nothing.
	sentChain struct{ next *sentChain }
)

func (sentSquare) corners() int { return 4 }

func (c *sentChain) String() string {
	if c == nil {
		return ""
	}
	return "o" + c.next.String()
}

func init() {
	stream.RegisterCodec(func(sentShape) ([]byte, error) { return nil, nil }, func([]byte) (sentShape, error) { return sentSquare{}, nil })
	stream.RegisterCodec(func(c *sentChain) ([]byte, error) { return []byte(c.String()), nil }, func(b []byte) (c *sentChain, _ error) {
		for range b {
			c = &sentChain{c}
		}
		return c, nil
	})
}

func TestRegisteredCodecs(t *testing.T) {
	two := &sentChain{&sentChain{}}
	sentLikeFused[sentShape](t, sentSyntax, nil, sentSquare{})
	sentLikeFused(t, func(v []*sentChain) string { return fmt.Sprint(v) }, []*sentChain{two, nil})
	countedAsKeys(t, []*sentChain{two, two.next, {&sentChain{}}}, "{oo 2}", "{o 1}")
	for want, register := range map[string]func(){
		"another codec":             registerAny[sentShape],
		"already uses the type":     func() { sentLikeFused(t, sentSyntax, sentSquare{}); registerAny[sentSquare]() },
		"define a type of your own": registerAny[time.Time],
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("%s, want %s", got, want)
				}
			}()
			register()
		}()
	}
}

func registerAny[T any]() {
	stream.RegisterCodec(func(T) ([]byte, error) { return nil, nil }, func([]byte) (v T, _ error) { return v, nil })
}

// Local days are counted in a Go map by time, whichever task is killed when.
func TestZonesWithKills(t *testing.T) {
	ny := must.Get(time.LoadLocation("America/New_York"))
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
			in := streamtest.In[event](h, "in")
			keyed := stream.KeyBy(in.Stream(), func(event) netip.Addr { return netip.IPv6Loopback() })
			days := stream.Aggregate(keyed, "days", func(m *map[time.Time]int, e event) {
				if *m == nil {
					*m = map[time.Time]int{}
				}
				(*m)[time.Date(e.At.Year(), e.At.Month(), e.At.Day(), 0, 0, 0, 0, e.At.Location())]++
			})
			out := streamtest.Out(h, "out", days)
			in.Send(event{At: time.Date(2026, 3, 8, 1, 0, 0, 0, ny)})
			h.Checkpoint()
			in.Send(event{At: time.Date(2026, 3, 8, 23, 0, 0, 0, ny)})
			h.Finish()
			same(t, out.Values(), "{::1 map[2026-03-08 00:00:00 -0500 EST:2]}")
		}, streamtest.WithStrategy(s))
	}
}
