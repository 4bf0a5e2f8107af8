package stream_test

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/tuple"
)

type tagsOfBoth struct {
	User   string `askback:"uid"`
	Shop   string `msgpack:"s,omitempty"`
	Count  int    `askback:"n" msgpack:"c"`
	Amount float32
}

type embedsTagged struct {
	reading `askback:"reading"`
	Note    string
}

// A shouted has its own form in package msgpack only.
type shouted string

func (s shouted) EncodeMsgpack(e *msgpack.Encoder) error { return e.EncodeString(string(s) + "!") }

func (s *shouted) DecodeMsgpack(d *msgpack.Decoder) error {
	text, err := d.DecodeString()
	*s = shouted(strings.TrimSuffix(text, "!"))
	return err
}

// A serial has its own form in typed steps only.
type serial struct{ N int }

func init() {
	stream.RegisterCodec(
		func(s serial) ([]byte, error) { return fmt.Append(nil, s.N), nil },
		func(b []byte) (serial, error) {
			n, err := strconv.Atoi(string(b))
			return serial{n}, err
		})
}

// A sundry has a field of each kind that typed steps and bolts write in different ways.
type sundry struct {
	Tags     tagsOfBoth
	List     []tagsOfBoth
	Map      map[int]*tagsOfBoth
	Embeds   embedsTagged
	Float    float32
	Floats   [2]float32
	Bytes    []byte
	NoBytes  struct{ Nil, Empty []byte }
	ID       [4]byte
	Raw      json.RawMessage
	Nil      *int
	Empty    []string
	Time     time.Time
	Duration time.Duration
	Decimals []decimal.Decimal
	IP       net.IP
	Addr     netip.Addr
	URL      url.URL
	Int      big.Int
	BigFloat *big.Float
	Message  *wrapperspb.StringValue
	Shouted  shouted
	Serial   serial
	Any      map[string]any
}

func someSundry() *sundry {
	tags := tagsOfBoth{"u", "s", 1, 1.1}
	return &sundry{
		Tags: tags, List: []tagsOfBoth{tags}, Map: map[int]*tagsOfBoth{1: &tags, 2: nil},
		Embeds: embedsTagged{nthReading(1), "note"}, Float: 1.1, Floats: [2]float32{0.1, 2},
		Bytes: []byte{0, 255}, NoBytes: struct{ Nil, Empty []byte }{Empty: []byte{}}, ID: [4]byte{1},
		Raw: json.RawMessage("{}"), Empty: []string{}, Time: time.Unix(5, 6).UTC(), Duration: time.Minute,
		Decimals: []decimal.Decimal{decimal.New(150, 2)}, IP: net.ParseIP("1.2.3.4"), Addr: netip.IPv6Loopback(),
		URL: url.URL{Scheme: "a", Host: "b"}, Int: *big.NewInt(7), BigFloat: big.NewFloat(1.5),
		Message: wrapperspb.String("m"), Shouted: "hey", Serial: serial{7},
		Any: map[string]any{"n": 300, "list": []any{"x", nil}, "f": float32(1.5), "t": time.Unix(5, 0).UTC()},
	}
}

// fieldsOf returns the text of each field, with its name.
func fieldsOf(v *sundry) (texts []string) {
	for f, value := range reflect.ValueOf(v).Elem().Fields() {
		texts = append(texts, f.Name+" "+string(must.Get(json.Marshal(value.Addr().Interface()))))
	}
	return texts
}

func decodedFields(t tuple.Tuple) string {
	var v sundry
	for i := range t.Len() {
		_ = t.Decode(i, reflect.ValueOf(&v).Elem().Field(i).Addr().Interface()) // an error stays with the tuple
	}
	return strings.Join(fieldsOf(&v), "\n")
}

func TestValuesCrossTheBridgeWhole(t *testing.T) {
	names := must.Get(codec.Exact(reflect.TypeFor[sundry]())).Fields()
	h := streamtest.New(t)
	top := h.Topology()
	b := top.Builder()
	in := streamtest.In[int](h, "in")
	stream.Map(in.Stream(), "step", func(int) sundry { return *someSundry() })
	b.Bolt("decodes", describing(decodedFields)).Shuffle("step").Fields("text")
	var row []any
	for _, value := range reflect.ValueOf(someSundry()).Elem().Fields() {
		row = append(row, value.Interface())
	}
	b.Spout("spout", spout.Rows([][]any{row})).Fields(names...)
	read := stream.Map(stream.Read[sundry](top, "spout"), "reads", func(v sundry) string {
		return strings.Join(fieldsOf(&v), "\n")
	})
	fromSpout := streamtest.Out(h, "from-spout", read)
	fromStep := streamtest.Out(h, "from-step", stream.Read[string](top, "decodes"))
	in.Send(1)
	h.Finish()
	wantTexts(t, strings.Split(fromSpout.Values()[0], "\n"), fieldsOf(someSundry()))
	wantTexts(t, strings.Split(fromStep.Values()[0], "\n"), fieldsOf(someSundry()))
}

func TestBoltPassesOnTheValueOfAStep(t *testing.T) {
	type outer struct{ Inner tagsOfBoth }
	want := tagsOfBoth{"u", "s", 1, 1.1}
	h := streamtest.New(t)
	top := h.Topology()
	in := streamtest.In[outer](h, "in")
	top.Builder().Bolt("relay", relay).Shuffle("in").Fields("inner")
	top.Builder().Bolt("decodes", describing(func(t tuple.Tuple) string {
		var part struct {
			User string `askback:"uid"`
		}
		var whole tagsOfBoth
		_, _ = t.Decode(0, &part), t.Decode(0, &whole) // an error stays with the tuple
		return fmt.Sprint(part.User, whole)
	})).Shuffle("relay").Fields("text")
	read := streamtest.Out(h, "read", stream.Read[outer](top, "relay"))
	decoded := streamtest.Out(h, "decoded", stream.Read[string](top, "decodes"))
	in.Send(outer{want})
	h.Finish()
	wantTexts(t, decoded.Values(), []string{fmt.Sprint("u", want)})
	if got := read.Values()[0].Inner; got != want {
		t.Errorf("Read gives %v, want %v", got, want)
	}
}

func TestReadOfAMapAsANestedStruct(t *testing.T) {
	type outer struct{ Inner reading }
	fields := must.Get(tuple.NewFields("Inner"))
	r := must.Get(must.Get(codec.OfRows(reflect.TypeFor[outer]())).Bind(fields))
	for want, m := range map[string]map[string]any{
		"{{a 1}} <nil>":         {"sensor_id": "a", "second": 1, "other": true},
		"{{b 0}} <nil>":         {"sensor_id": "a", "SensorID": "b"},
		"a map with other keys": {"other": true},
	} {
		v := new(outer)
		err := r.Decode(must.Get(tuple.New(fields, m)), reflect.ValueOf(v).UnsafePointer())
		if got := fmt.Sprint(*v, err); !strings.Contains(got, want) {
			t.Errorf("%v is read as %s, want %s", m, got, want)
		}
	}
}
