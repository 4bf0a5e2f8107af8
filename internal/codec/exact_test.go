package codec

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
	"unsafe"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/tuple"
)

var newYork = must.Get(time.LoadLocation("America/New_York"))

func exactOf[T any]() *Codec[T] {
	return (*Codec[T])(unsafe.Pointer(must.Get(Exact(reflect.TypeFor[T]()))))
}

// read returns the value of a payload.
func read[T any](t testing.TB, c *Codec[T], payload []byte) (v T) {
	t.Helper()
	in := at(t, payload, c.Fields()...)
	if err := must.Get(c.Bind(in.Fields())).Decode(in, &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// exactBack returns v as it comes back, and checks that this is written with the same bytes.
func exactBack[T any](t *testing.T, v T) T {
	t.Helper()
	c := exactOf[T]()
	first := encode(t, c, &v)
	got := read(t, c, first)
	if again := encode(t, c, &got); !bytes.Equal(first, again) {
		t.Errorf("%v is written as %x, and then as %x", v, first, again)
	}
	return got
}

type unusual struct {
	At      time.Time
	Times   []time.Time
	Wrapped onlyTime
	IP      net.IP
	Float   *big.Float
	URL     url.URL
	Message *timestamppb.Timestamp
	Raw     []byte
}

func someUnusual() []unusual {
	when := time.Unix(1772950000, 5)
	return []unusual{
		{At: when.In(newYork), Times: []time.Time{when, when.UTC()}, IP: net.IP{1, 2, 3, 4}, Float: big.NewFloat(1.5), Raw: []byte{}},
		{At: when.In(time.FixedZone("odd", 1)), Wrapped: onlyTime{when}, IP: net.IP{1}, URL: url.URL{Host: "a b"}, Message: timestamppb.New(when)},
	}
}

func TestTimeKeepsItsZone(t *testing.T) {
	ReopenLocations()
	for _, loc := range []*time.Location{
		time.UTC, time.Local, newYork, must.Get(time.LoadLocation("CET")), must.Get(time.LoadLocation("Etc/GMT+5")),
		time.FixedZone("", 0), time.FixedZone("", 9*3600), time.FixedZone("", 19800), time.FixedZone("UTC", 0), time.FixedZone("Local", 60),
		time.FixedZone("America/New_York", -5*3600), time.FixedZone("odd", -1), time.FixedZone("far", 1<<30), new(time.Location),
	} {
		for _, when := range []time.Time{{}, time.Unix(1772900000, 1), time.Unix(1785000000, 0), time.Unix(-1<<33, 0), time.Unix(1<<36, 7)} {
			v := when.In(loc)
			if got := exactBack(t, v); got != v {
				t.Errorf("%v in %q comes back as %v in %q, or at another address", v, loc, got, got.Location())
			}
		}
	}
	if now := time.Now(); exactBack(t, now) != now.Round(0) {
		t.Error("the present time differs by more than its monotonic reading")
	}
}

// inNamedZone returns the tuple of a time as a host writes it that knows its zone so.
func inNamedZone(when time.Time, kind byte, name, abbr string, offset int64) []byte {
	content := binary.AppendVarint(append(wire.AppendTime(nil, when), kind), offset)
	content = append(append(append(content, byte(len(abbr))), abbr...), name...)
	return append([]byte{wire.FixArray | 1, wire.Ext8, byte(len(content)), wire.ExtZoned}, content...)
}

// A zone that the program has never written is loaded by its name.
func TestZoneOfAnotherProcess(t *testing.T) {
	c, eve := exactOf[time.Time](), time.Date(2026, 3, 28, 11, 0, 0, 0, time.UTC)
	payload := inNamedZone(eve, namedZone, "Europe/Berlin", "CET", 3600)
	got := read(t, c, payload)
	if next := got.AddDate(0, 0, 1); next.Sub(got) != 23*time.Hour || got != read(t, c, payload) {
		t.Errorf("the day after %v is %v", got, next)
	}
	own := must.Get(time.LoadLocation("Europe/Berlin"))
	if RegisterLocation(own); read(t, c, payload) != eve.In(own) {
		t.Error("a registered location is not given")
	}
}

// The wall clock, the names and the bytes stay on a host that lacks a zone, or has other rules for it.
func TestZoneThatThisHostKnowsOtherwise(t *testing.T) {
	c := exactOf[time.Time]()
	for _, when := range []time.Time{time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(1800, 1, 1, 0, 0, 0, 0, time.UTC)} {
		for _, name := range []string{"Mars/Olympus", "America/New_York", "../../x", "XYZ", "UTC", ""} {
			kind, want := byte(namedZone), name
			if name == "" {
				kind, want = localZone, "Local"
			}
			payload := inNamedZone(when, kind, name, "XYZ", 3660)
			got := read(t, c, payload)
			if text := got.Format("15:04 MST ") + got.Location().String(); text != "01:01 XYZ "+want || !bytes.Equal(encode(t, c, &got), payload) {
				t.Errorf("%q: %s, written as %x", name, text, encode(t, c, &got))
			}
		}
	}
	if v := time.Unix(0, 0).In(newYork); exactBack(t, v).AddDate(0, 6, 0).Format("MST") != "EDT" {
		t.Error("a stand-in has replaced the zone")
	}
}

func TestLocationsAreBounded(t *testing.T) {
	table, kept := new(locations), 0
	for i := range 3 * len(table) {
		key := fmt.Append(nil, i)
		if table.add(key, newYork) != newYork {
			t.Fatal("a full table gives another location")
		}
		if table.get(key) != nil {
			kept++
		}
	}
	if kept > len(table) || kept < len(table)*9/10 {
		t.Errorf("%d locations are kept", kept)
	}
}

func TestZonesAllocateNothing(t *testing.T) {
	type times struct{ A, B, C, D time.Time }
	when := time.Unix(1<<32, 1)
	v, c := &times{when, when.In(newYork), when.In(time.FixedZone("IST", 19800)), when.UTC()}, exactOf[times]()
	in := tupleOf(t, c, v)
	r, row := must.Get(c.Bind(in.Fields())), tuple.NewRow(in.Fields(), nil)
	if n := testing.AllocsPerRun(20, func() {
		c.Append(row.Begin(), v)
		must.Do(t, r.Decode(in, v))
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// A bolt reads the instant, as it did from the flat form.
func TestBoltsReadTimesWithZones(t *testing.T) {
	v := someUnusual()[0]
	in, utc := tupleOf(t, exactOf[unusual](), &v), v.At.UTC()
	var list []time.Time
	if in.Time(0) != utc || in.Any(0) != utc || in.Any(1).([]any)[0] != utc || in.Decode(1, &list) != nil || !list[0].Equal(utc) || in.Any(3) != "1.2.3.4" {
		t.Errorf("%s: %v, %v", in.Summary(500), list, in.Err())
	}
	if got := in.Summary(500); !strings.Contains(got, v.At.Format(time.RFC3339Nano)) {
		t.Errorf("the summary is %s", got)
	}
	if row := tuple.NewRow(in.Fields(), nil).Begin().Tuple(in); row.Hash(0) != tuple.Hash(wire.AppendTime(nil, utc)) {
		t.Error("the hash depends on the zone")
	}
}

// The flat form keeps its bytes and its layout, and the exact one reads them.
func TestFlatFormStays(t *testing.T) {
	type old struct {
		At      time.Time
		Wrapped onlyTime
		IP      net.IP
		Float   *big.Float
		Raw     []byte
	}
	when := time.Unix(5, 0).In(time.FixedZone("", 3600))
	v, flat := old{when, onlyTime{when}, net.IP{1, 2, 3, 4}, big.NewFloat(1.5), []byte{}}, must.Get(Of[old]())
	want := "\x95\xd6\xff\x00\x00\x00\x05\xc4\x0f" + string(must.Get(when.MarshalBinary())) + "\xa71.2.3.4\xa31.5\xa0"
	if got := encode(t, flat, &v); string(got) != want {
		t.Errorf("%x, want %x", got, want)
	}
	if a, b := read(t, flat, []byte(want)), read(t, exactOf[old](), []byte(want)); !reflect.DeepEqual(a, b) {
		t.Errorf("read as %v and as %v", a, b)
	}
	for _, form := range []*Form{&flat.form, &exactOf[old]().form} {
		if got := form.Layout(); got != "At:time Wrapped:other IP:other Float:other Raw:text" {
			t.Error(got)
		}
	}
}

func TestStandardTypesStay(t *testing.T) {
	for _, ip := range []net.IP{nil, {}, {1}, {1, 2, 3, 4}, net.IPv4(1, 2, 3, 4), net.IPv6zero, net.ParseIP("1111:2222:3333:4444:5555:6666:7777:8888")} {
		if got := exactBack(t, ip); !reflect.DeepEqual(got, ip) {
			t.Errorf("%#v comes back as %#v", ip, got)
		}
	}
	for _, u := range []url.URL{{}, *must.Get(url.Parse("https://a:b@c/d%2Fe?f#g")), {Scheme: "HTTP", Host: "a b", Path: "c", User: url.User("")}, {Path: "a:b"}} {
		if got := exactBack(t, u); !reflect.DeepEqual(got, u) {
			t.Errorf("%#v comes back as %#v", u, got)
		}
	}
	third := new(big.Float).SetPrec(200).SetMode(big.ToZero).Quo(big.NewFloat(1), big.NewFloat(3))
	keys := must.Get(KeyOf[*big.Float]())
	for _, x := range []*big.Float{third, new(big.Float), big.NewFloat(math.Inf(-1)), big.NewFloat(math.Copysign(0, -1))} {
		if got := exactBack(t, x); got.Cmp(x) != 0 || got.Prec() != x.Prec() || got.Mode() != x.Mode() || got.Acc() != x.Acc() || got.Signbit() != x.Signbit() {
			t.Errorf("%v comes back as %v", x, got)
		}
		wider, key := new(big.Float).SetPrec(999).Set(x), new(big.Float)
		if b := keys.Append(nil, &x); !bytes.Equal(b, keys.Append(nil, &wider)) || keys.Decode(b, &key) != nil || key.Cmp(x) != 0 {
			t.Errorf("the key %v comes back as %v", x, key)
		}
	}
}

type (
	// A declaring has methods of its own beside those of its time.
	declaring[T any] struct {
		time.Time
		n byte
	}
	// A viewing keeps the bytes that it is given. Its methods are small enough to be inlined.
	viewing struct{ b []byte }
)

func (d declaring[T]) MarshalText() ([]byte, error)  { return []byte{d.n}, nil }
func (d *declaring[T]) UnmarshalText(b []byte) error { d.n = b[0]; return nil }
func (v viewing) MarshalBinary() ([]byte, error)     { return v.b, nil }
func (v *viewing) UnmarshalBinary(b []byte) error    { v.b = b; return nil }

func TestEmbeddedFormsLoseNoField(t *testing.T) {
	type (
		twice   struct{ named }
		several struct {
			viewing
			*big.Int
			stamp
			N int
		}
		message struct {
			*timestamppb.Timestamp
			N int
		}
		pointer struct{ *big.Int }
		small   struct {
			viewing
			N int
		}
	)
	when := time.Unix(5, 6).In(time.FixedZone("", 3600))
	for _, pair := range [][2]any{
		andBack(t, named{when, "a"}), andBack(t, twice{named{when, "a"}}), andBack(t, onlyTime{when}), andBack(t, declaring[int]{n: 7}),
		andBack(t, several{viewing{[]byte("a")}, big.NewInt(2), stamp(when), 3}), andBack(t, message{N: 4}), andBack(t, pointer{}),
		andBack(t, pointer{big.NewInt(5)}), andBack(t, small{viewing{[]byte("a")}, 6}),
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) {
			t.Errorf("%#v comes back as %#v", pair[0], pair[1])
		}
	}
}

func andBack[T any](t *testing.T, v T) [2]any { return [2]any{v, exactBack(t, v)} }

func TestMethodMayKeepItsBytes(t *testing.T) {
	c := exactOf[viewing]()
	payload := encode(t, c, &viewing{[]byte("abc")})
	got := read(t, c, payload)
	if clear(payload); string(got.b) != "abc" {
		t.Errorf("%q", got.b)
	}
}

func TestMapKeysThatWouldMergeFail(t *testing.T) {
	one := func() time.Time { return time.Unix(0, 0).In(time.FixedZone("a", 1)) }
	c := exactOf[map[time.Time]int]()
	row := tuple.NewRow(must.Get(tuple.NewFields(ValueField)), nil).Begin()
	c.Append(row, &map[time.Time]int{one(): 1, one(): 2})
	if err := row.Emit(); !errors.Is(err, tuple.ErrEncode) || !strings.Contains(err.Error(), "two keys") {
		t.Error(err)
	}
	if got := exactBack(t, map[float64]int{math.NaN(): 1, math.NaN(): 2}); len(got) != 2 {
		t.Error(got)
	}
}

func BenchmarkTimeWithZone(b *testing.B) {
	for _, loc := range []*time.Location{time.UTC, time.Local, time.FixedZone("", 19800), newYork} {
		b.Run(fmt.Sprintf("%q", loc), func(b *testing.B) {
			v, c := new(time.Unix(1772950000, 5).In(loc)), exactOf[time.Time]()
			in := tupleOf(b, c, v)
			r, row := must.Get(c.Bind(in.Fields())), tuple.NewRow(in.Fields(), nil)
			for b.Loop() {
				c.Append(row.Begin(), v)
				if err := r.Decode(in, v); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// A location that is offered before a time of its zone is read is the one that readers give.
func TestOfferedLocation(t *testing.T) {
	ReopenLocations()
	own, when := must.Get(time.LoadLocation("Asia/Tokyo")), time.Unix(1772950000, 0)
	OfferLocation(own)
	OfferLocation(must.Get(time.LoadLocation("Asia/Tokyo")))
	if got := read(t, exactOf[time.Time](), inNamedZone(when, namedZone, "Asia/Tokyo", "JST", 9*3600)); got != when.In(own) {
		t.Errorf("%v has another location", got)
	}
}
