package results

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata"
	"unsafe"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// The named types that the law is tried on. Package reflect cannot make types with methods or embedded fields.
type (
	lawDay     time.Time
	lawID      [16]byte
	lawCommon  struct{ ID int }
	lawWrapped struct{ time.Time }
	lawStamped struct {
		time.Time
		lawCommon
		Body []byte
	}
	// A lawForeign can travel only by its registered codec.
	lawForeign struct{ digits string }
)

func (i lawID) MarshalText() ([]byte, error)  { return hex.AppendEncode(nil, i[:]), nil }
func (i *lawID) UnmarshalText(b []byte) error { _, err := hex.Decode(i[:], b); return err }

func init() {
	stream.RegisterCodec(
		func(f lawForeign) ([]byte, error) { return []byte(f.digits), nil },
		func(b []byte) (lawForeign, error) { return lawForeign{string(b)}, nil })
}

func typesOf(values ...any) (types []reflect.Type) {
	for _, v := range values {
		types = append(types, reflect.TypeOf(v))
	}
	return types
}

var (
	lawComparable = typesOf(false, 0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0), uint16(0), uint32(0), uint64(0), float32(0), 0.0, "",
		time.Duration(0), time.Time{}, lawDay{}, lawID{}, lawWrapped{}, lawForeign{}, netip.Addr{})
	lawKeys   = append(typesOf([]byte{}, json.RawMessage{}, net.IP{}, new(big.Int), lawStamped{}), lawComparable...)
	lawLeaves = append(typesOf(big.Int{}, new(big.Rat), new(big.Float), new(structpb.Value), url.URL{}, struct{}{}), lawKeys...)
	lawZones  = []*time.Location{
		time.UTC, time.Local, time.FixedZone("", 0), time.FixedZone("", 9*3600), time.FixedZone("odd", -12345),
		must.Get(time.LoadLocation("America/New_York")), must.Get(time.LoadLocation("Europe/London")),
	}
)

// A lawDraw draws types and values.
type lawDraw struct{ *rand.Rand }

func oneOf[T any](d lawDraw, of ...T) T { return of[d.IntN(len(of))] }

// typ draws a type that can travel or, if key is true, one that can be a key.
func (d lawDraw) typ(depth int, key bool) reflect.Type {
	choice := d.IntN(7)
	switch {
	case depth == 0 || choice < 2:
	case choice == 2:
		return reflect.ArrayOf(d.IntN(3), d.typ(depth-1, key))
	case choice == 3 || key:
		fields := make([]reflect.StructField, 1+d.IntN(4))
		for i := range fields {
			name := strconv.Itoa(i)
			fields[i] = reflect.StructField{Name: "F" + name, Type: d.typ(depth-1, key)}
			fields[i].Tag = reflect.StructTag(oneOf(d, "", "", `askback:"a`+name+`"`, `msgpack:"m`+name+`,omitempty"`))
		}
		return reflect.StructOf(fields)
	case choice == 4:
		return reflect.SliceOf(d.typ(depth-1, false))
	case choice == 5:
		return reflect.MapOf(oneOf(d, lawComparable...), d.typ(depth-1, false))
	default:
		t := d.typ(depth-1, false)
		if k := t.Kind(); k == reflect.Pointer || k == reflect.Slice || k == reflect.Map {
			return t // a tuple refuses a pointer to what may be nil
		}
		return reflect.PointerTo(t)
	}
	if key {
		return oneOf(d, lawKeys...)
	}
	return oneOf(d, lawLeaves...)
}

func (d lawDraw) bytes() []byte {
	b := make([]byte, oneOf(d, 0, 1, 4, 16, 31, 32, 300))
	for i := range b {
		b[i] = byte(d.Uint32())
	}
	return b
}

func (d lawDraw) time() time.Time {
	t := oneOf(d, time.Time{}, noon, time.Unix(d.Int64N(1<<36)-1<<35, d.Int64N(1e9)), time.Date(2026, 11, 1, 6, 30, 0, 0, time.UTC))
	return t.In(oneOf(d, lawZones...))
}

func (d lawDraw) number() int64 { return int64(d.Uint64()) >> d.IntN(64) }

// fill sets a zero value, which can be addressed.
func (d lawDraw) fill(v reflect.Value) {
	if d.IntN(8) == 0 {
		return
	}
	switch p := exposed(v).(type) {
	case *time.Time:
		*p = d.time()
	case *lawDay:
		*p = lawDay(d.time())
	case *netip.Addr:
		*p = netip.MustParseAddr(oneOf(d, "10.0.0.1", "::ffff:10.0.0.1", "fe80::1%eth0", "::"))
	case *net.IP:
		*p = oneOf(d, net.IP{10, 0, 0, 1}, net.ParseIP("10.0.0.2"), net.ParseIP("::1"))
	case *big.Int:
		p.Lsh(big.NewInt(d.number()), d.UintN(200))
	case *big.Rat:
		p.SetFrac64(d.number(), 1+d.Int64N(99))
	case *big.Float:
		p.SetPrec(1 + d.UintN(200)).SetFloat64(d.NormFloat64())
	case *url.URL:
		*p = *must.Get(url.Parse(oneOf(d, "https://u:p@example.com/a%2Fb?q=1#f", "mailto:a@example.com")))
	case *structpb.Value:
		p.Kind = must.Get(structpb.NewValue(map[string]any{"a": d.Float64(), "b": []any{"c", nil}, "d": true})).Kind
	default:
		d.fillKind(reflect.ValueOf(p).Elem())
	}
}

func (d lawDraw) fillKind(v reflect.Value) {
	switch t := v.Type(); {
	case v.CanInt():
		v.SetInt(d.number())
	case v.CanUint():
		v.SetUint(uint64(d.number()))
	case v.CanFloat():
		v.SetFloat(oneOf(d, math.NaN(), math.Inf(-1), math.Copysign(0, -1), 1, d.NormFloat64()))
	case t.Kind() == reflect.Bool:
		v.SetBool(true)
	case t.Kind() == reflect.String:
		v.SetString(string(d.bytes()))
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		d.fill(v.Elem())
	case t.Kind() == reflect.Struct:
		for _, f := range v.Fields() {
			d.fill(f)
		}
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range d.IntN(4) {
			v.SetMapIndex(d.value(t.Key()), d.value(t.Elem()))
		}
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		v.SetBytes(d.bytes())
	default:
		if n := d.IntN(4); t.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(t, n, n))
		}
		for i := range v.Len() {
			d.fill(v.Index(i))
		}
	}
}

func (d lawDraw) value(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	d.fill(v)
	return v
}

// exposed returns a pointer to a value, even to a field that is not exported.
func exposed(v reflect.Value) any {
	if v.CanAddr() {
		return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Interface()
	}
	own := reflect.New(v.Type())
	own.Elem().Set(v)
	return own.Interface()
}

// observed returns all that a function can tell of a value or, if key is true, all that tells keys apart.
func observed(v reflect.Value, key bool) string {
	switch p := exposed(v).(type) {
	case *lawDay:
		return observed(reflect.ValueOf(time.Time(*p)), key)
	case *time.Time:
		if key {
			return p.UTC().String()
		}
		return fmt.Sprint(p, p.Location(), p.AddDate(0, 6, 0), *p == p.UTC())
	case *net.IP:
		if key {
			return p.String()
		}
	case *netip.Addr, *big.Int, *big.Rat, *url.URL:
		return fmt.Sprint(p)
	case *big.Float:
		return fmt.Sprint(p.Text('p', 0), p.Prec(), p.Mode())
	case *structpb.Value:
		return hex.EncodeToString(must.Get(proto.MarshalOptions{Deterministic: true}.Marshal(p)))
	}
	return observedKind(reflect.ValueOf(exposed(v)).Elem(), key)
}

func observedKind(v reflect.Value, key bool) string {
	var parts []string
	switch k := v.Kind(); {
	case k == reflect.String, k == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 && (key || !v.IsNil()):
		return fmt.Sprintf("%q", v)
	case (k == reflect.Pointer || k == reflect.Slice || k == reflect.Map) && v.IsNil():
		return "nil"
	case k == reflect.Pointer:
		return "&" + observed(v.Elem(), key)
	case k == reflect.Struct:
		for _, f := range v.Fields() {
			parts = append(parts, observed(f, key))
		}
	case k == reflect.Map:
		for name, value := range v.Seq2() {
			parts = append(parts, observed(name, key)+":"+observed(value, key))
		}
		slices.Sort(parts)
	case k == reflect.Slice || k == reflect.Array:
		for i := range v.Len() {
			parts = append(parts, observed(v.Index(i), key))
		}
	case key && v.CanFloat() && v.Float() == 0:
		return "0"
	default:
		return fmt.Sprint(v)
	}
	return "[" + strings.Join(parts, " ") + "]"
}
