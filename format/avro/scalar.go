package avro

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/avro"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/row"
)

var (
	timeType     = row.TimeType
	durationType = row.DurationType
	ratType      = row.RatType
	periodType   = reflect.TypeFor[avro.Duration]()
	numberType   = reflect.TypeFor[json.Number]()
)

// What a unit measures. Values in two units of one measure can be converted.
const instant, span, number = "instant", "span", "number"

const variableScale = "variable-scale-decimal"

var units = map[string]struct {
	measures string
	kinds    []string
	own      bool // it is no logical type of the specification
}{
	"date":                   {instant, []string{"int"}, false},
	"timestamp-millis":       {instant, []string{"long"}, false},
	"timestamp-micros":       {instant, []string{"long"}, false},
	"timestamp-nanos":        {instant, []string{"long"}, false},
	"local-timestamp-millis": {instant, []string{"long"}, false},
	"local-timestamp-micros": {instant, []string{"long"}, false},
	"local-timestamp-nanos":  {instant, []string{"long"}, false},
	"timestamp-text":         {instant, []string{"string"}, true},
	"time-millis":            {span, []string{"int"}, false},
	"time-micros":            {span, []string{"long"}, false},
	"time-nanos":             {span, []string{"long"}, true},
	"decimal":                {number, []string{"bytes", "fixed"}, false},
	"big-decimal":            {number, []string{"bytes"}, false},
	variableScale:            {number, nil, true},
	"uuid":                   {"", []string{"string", "fixed"}, false},
	"duration":               {"", []string{"fixed"}, false},
}

// connectUnits has the values of connect.name, by which Kafka Connect and Debezium say what a column holds.
var connectUnits = map[string]string{
	"org.apache.kafka.connect.data.Date":      "date",
	"org.apache.kafka.connect.data.Time":      "time-millis",
	"org.apache.kafka.connect.data.Timestamp": "timestamp-millis",
	"org.apache.kafka.connect.data.Decimal":   "decimal",
	"io.debezium.time.Date":                   "date",
	"io.debezium.time.Time":                   "time-millis",
	"io.debezium.time.MicroTime":              "time-micros",
	"io.debezium.time.NanoTime":               "time-nanos",
	"io.debezium.time.MicroDuration":          "time-micros",
	"io.debezium.time.NanoDuration":           "time-nanos",
	"io.debezium.time.Timestamp":              "timestamp-millis",
	"io.debezium.time.MicroTimestamp":         "timestamp-micros",
	"io.debezium.time.NanoTimestamp":          "timestamp-nanos",
	"io.debezium.time.ZonedTimestamp":         "timestamp-text",
	"io.debezium.time.IsoTimestamp":           "timestamp-text",
}

// instants converts the usual units of an instant. A date is written by the library, as that of the time's own zone.
var instants = map[string]struct {
	of    func(int64) time.Time
	count func(time.Time) int64
}{
	"date":             {of: func(i int64) time.Time { return time.Unix(i*86400, 0) }},
	"timestamp-millis": {time.UnixMilli, time.Time.UnixMilli},
	"timestamp-micros": {time.UnixMicro, time.Time.UnixMicro},
	"timestamp-nanos":  {func(i int64) time.Time { return time.Unix(0, i) }, time.Time.UnixNano},
}

func (n *node) measures() string { return units[n.unit].measures }

// asBig reports whether the library reads the numbers of a node only as those of a big-decimal.
func (n *node) asBig() bool {
	return n.unit == variableScale || n.unit == "decimal" && n.kind == "bytes" && n.scale < 0
}

// library returns the schema by which the library converts the values of a node, as those of a unit.
func (n *node) library(unit string) (*avro.Schema, error) {
	s := avro.SchemaNode{Type: n.kind, Symbols: n.symbols}
	switch {
	case unit == variableScale || unit == "decimal" && n.asBig():
		return avro.Parse(`{"type":"bytes","logicalType":"big-decimal"}`)
	case unit == "decimal":
		s.LogicalType, s.Precision, s.Scale = unit, max(n.precision, n.scale), n.scale
	case !units[unit].own:
		s.LogicalType = unit
	}
	if n.named() {
		s.Name, s.Size = n.name, n.size
	}
	return s.Schema(laxNames)
}

// sample returns a valid value of a node.
func (n *node) sample() []byte {
	switch {
	case n.kind == "bytes" || n.asBig(): // also a valid big-decimal
		return []byte{6, 2, 0, 0}
	case n.kind == "string" && n.unit == "uuid":
		return appendString(nil, "00000000-0000-0000-0000-000000000000")
	}
	return make([]byte, min(max(8, n.size), maxBlock))
}

// converts reports whether a type holds what the values of a node mean, and not their bare numbers or bytes.
func converts(t reflect.Type, n *node) bool {
	switch k := t.Kind(); n.measures() {
	case instant:
		return t == timeType || k == reflect.String && t.NumMethod() == 0
	case span:
		return t == durationType
	case number:
		return t == ratType || k == reflect.String || k == reflect.Float32 || k == reflect.Float64
	}
	return false
}

// converter returns the library's schema for a node and a type, or why they do not fit.
func converter(n *node, t reflect.Type, writing bool) (*avro.Schema, error) {
	unit, k := n.logical, t.Kind()
	if converts(t, n) {
		unit = n.unit
	} else if n.asBig() && n.kind == "bytes" { // the bare value
		unit = ""
	} else if n.kind == "record" || (t == timeType || t == durationType) && n.logical == "" && n.label != "" {
		return nil, cannotHold(t, n)
	}
	s, err := n.library(unit)
	if err != nil {
		return nil, err
	}
	// Whether a type takes a text, or so many bytes, depends on the value.
	text := n.kind == "string" || n.kind == "enum" || n.kind == "fixed" && unit == "uuid"
	if text && reflect.PointerTo(t).NumMethod() > 0 && t != durationType || k == reflect.Array && t.Elem().Kind() == reflect.Uint8 && (n.kind == "bytes" || text) {
		return s, nil
	}
	v := reflect.New(t).Interface()
	if _, err = s.Decode(n.sample(), v); err != nil && writing {
		_, err = s.AppendEncode(nil, v)
	}
	if err != nil {
		return nil, cannotHold(t, n)
	}
	return s, nil
}

// scalar returns the reader of a type without parts.
func (p *planner) scalar(w, r *node, t reflect.Type) (reader, error) {
	if p.noteBare(w, r, t); isAny(t) {
		s, err := r.library(r.logical)
		var v any
		if err == nil {
			_, err = s.Decode(r.sample(), &v)
		}
		if err != nil || w.kind == r.kind && !w.named() && w.inFull() == r.inFull() && !w.asBig() {
			return byLibrary(s), err
		}
		return p.boxed(w, r, reflect.TypeOf(v))
	}
	n, err := p.meaning(w, r, t)
	switch {
	case err != nil:
		return nil, err
	case r.kind == "enum":
		return enumReader(w, r, t)
	case (w.kind == "int" || w.kind == "long") && (r.kind == "float" || r.kind == "double") && reflect.Zero(t).CanFloat():
		return func(in *input, v reflect.Value) error {
			i := in.integer(w)
			if v.SetFloat(float64(i)); r.kind == "float" {
				v.SetFloat(float64(float32(i)))
			}
			return in.err
		}, nil
	}
	read, err := scalarReader(n, t)
	if err != nil || n == w || !p.guesses(r) && (w.label == "" || r.measures() == "") {
		return read, err
	}
	name := p.member.name
	var noUnit error
	if p.guesses(r) {
		noUnit = unreadable{fmt.Errorf("it has no unit in the writer's schema: "+
			"give that with a tag such as `avro:\"%s,%s\"`", name, r.unit)}
	}
	read = refusing(noUnit, read)
	return func(in *input, v reflect.Value) error {
		// As milliseconds these would be early in 1970, or beyond the year 9999.
		if i, _ := binary.Varint(in.b); t == timeType && r.unit == "timestamp-millis" && (1e9 <= i && i < 4e9 || i > 253402300799999) {
			return unreadable{fmt.Errorf("it has no unit in the writer's schema, and %d is hardly in milliseconds: "+
				"read an int64, or give the unit with a tag such as `avro:\"%s,timestamp-micros\"`", i, name)}
		}
		return read(in, v)
	}, nil
}

// noteBare notes a field that gets a time or a decimal unconverted, unless the format's schema fixes its unit.
func (p *planner) noteBare(w, r *node, t reflect.Type) {
	switch {
	case w.measures() == "", converts(t, w), t == timeType, t == durationType:
	case isAny(t) && r.logical != "", !isAny(t) && r != w && r.unit != "":
	default:
		unit := strings.NewReplacer("local-", "", "decimal", fmt.Sprint("decimal of scale ", w.scale)).Replace(w.unit)
		p.bare = append(p.bare, reading.Bare{Path: p.path, Name: p.member.name, Unit: unit})
	}
}

// notingUnits returns a reader that tells the units of a plan's bare fields, once for each decoder.
func (c *coder) notingUnits(read reader, bare []reading.Bare) reader {
	const remedy = "read it into a time.Time, a time.Duration or a *big.Rat, which convert each"
	return func(in *input, v reflect.Value) error {
		if plan := &bare[0]; !in.noted[plan] {
			if in.noted == nil {
				in.noted = map[*reading.Bare]bool{}
			}
			for _, field := range bare {
				field.Type = baseOf(c.values).Name()
				if err := c.units.Note(in.ctx, field, remedy); err != nil {
					return bolt.Permanent(err)
				}
			}
			in.noted[plan] = true
		}
		return read(in, v)
	}
}

// guesses reports whether the unit of a node is the default of a derived schema.
func (p *planner) guesses(n *node) bool {
	return p.derived && (n.unit == "timestamp-millis" || n.unit == "time-millis") && !slices.Contains(p.member.options, n.unit)
}

// meaning returns the node that says what a writer's values mean: its own, or the reader's if it is silent.
func (p *planner) meaning(w, r *node, t reflect.Type) (*node, error) {
	local := func(n *node) bool { return strings.HasPrefix(n.logical, "local") }
	float := w.kind == "float" || w.kind == "double"
	switch k := t.Kind(); {
	case w.kind == "string" && r.measures() == number: // it is the text of a number, and not its bytes
	case w.silent && r.unit != "" && r.reads(w) && !(p.guesses(r) && (w.kind != r.kind || w.label != "")):
		return r, nil
	case converts(t, w) && (p.derived || w.measures() == r.measures() && (w.logical == "" || r.logical == "" || local(w) == local(r))):
	case w.unit != "" && r.unit != "" && (w.unit != r.unit && (w.logical != "" || "local-"+w.unit != r.unit) || w.scale != r.scale):
		return nil, fmt.Errorf("it was written as %s, and would be read as %s: give it the writer's logical type", w.inFull(), r.inFull())
	case !p.derived && !r.reads(w):
		return nil, misfit{fmt.Errorf("it was written as %v, and the schema has %v", w, r)}
	case p.derived && (t == timeType || t == durationType) && w.unit == "":
		return nil, misfit{fmt.Errorf("it was written as %v, which has no known unit for a %v: read the bare value, and convert it", w, t)}
	case p.derived && (float && k != reflect.Float64 && (k != reflect.Float32 || w.kind == "double") || w.kind == "enum" && (r.kind == "int" || r.kind == "long")),
		p.derived && (t == timeType || t == durationType) && (r == w || w.unit != r.unit):
		return nil, cannotHold(t, w)
	}
	return w, nil
}

func (n *node) inFull() string {
	if n.unit == "decimal" {
		return fmt.Sprintf("decimal(%d,%d)", n.precision, n.scale)
	}
	return n.label
}

// scalarReader reads the usual types itself, since a call of the library costs more than they do.
func scalarReader(n *node, t reflect.Type) (reader, error) {
	s, err := converter(n, t, false)
	switch k, bare := t.Kind(), reflect.PointerTo(t).NumMethod() == 0; {
	case err != nil:
		return nil, err
	case bare && k == reflect.String && n.kind == "string":
		return func(in *input, v reflect.Value) error { v.SetString(in.keep(in.bytes())); return in.err }, nil
	case bare && (k == reflect.Int64 && n.kind == "long" || reflect.Zero(t).CanInt() && t.Bits() >= 32 && n.kind == "int"):
		return func(in *input, v reflect.Value) error { v.SetInt(in.integer(n)); return in.err }, nil
	case t == durationType && n.unit == "time-millis":
		return func(in *input, v reflect.Value) error { v.SetInt(in.integer(n) * 1e6); return in.err }, nil
	case bare && widths[n.kind] > 0 && preferred[k] == n.kind:
		return func(in *input, v reflect.Value) error {
			switch b := in.take(int64(n.size)); len(b) {
			case 1:
				v.SetBool(b[0] == 1) // as in Java
			case 4:
				v.SetFloat(float64(math.Float32frombits(binary.LittleEndian.Uint32(b))))
			case 8:
				v.SetFloat(math.Float64frombits(binary.LittleEndian.Uint64(b)))
			}
			return in.err
		}, nil
	case t == timeType && instants[n.unit].of != nil:
		of := instants[n.unit].of
		return func(in *input, v reflect.Value) error {
			*row.TimeAt(v) = of(in.integer(n)).UTC()
			return in.err
		}, nil
	case n.asBig() && converts(t, n): // a big-decimal has the same two parts, the other way round
		return func(in *input, v reflect.Value) error {
			scale := int64(n.scale)
			if n.kind == "record" {
				scale = in.long()
			}
			_, err := s.Decode(appendString(nil, binary.AppendVarint(appendString(nil, in.bytes()), scale)), v.Addr().Interface())
			return cmp.Or(in.err, err)
		}, nil
	}
	return byLibrary(s), nil
}

func byLibrary(s *avro.Schema) reader {
	return func(in *input, v reflect.Value) (err error) {
		in.b, err = s.Decode(in.b, v.Addr().Interface())
		return cmp.Or(in.err, err)
	}
}

func enumReader(w, r *node, t reflect.Type) (reader, error) {
	s, err := converter(r, t, false)
	symbols := make([][]byte, len(w.symbols)) // as the reader would write them
	for i, symbol := range w.symbols {
		if !slices.Contains(r.symbols, symbol) {
			symbol = r.fallback
		}
		if j := slices.Index(r.symbols, symbol); j >= 0 {
			symbols[i] = binary.AppendVarint(nil, int64(j))
		}
	}
	if err == nil && !slices.ContainsFunc(symbols, func(b []byte) bool { return b != nil }) {
		err = fmt.Errorf("%v has none of the writer's symbols: add them to the schema", r)
	}
	return func(in *input, v reflect.Value) (err error) {
		if i, ok := in.index(len(symbols)); ok && symbols[i] == nil {
			err = fmt.Errorf("%v has no symbol %s: add it to the schema, or give the enum a default", r, w.symbols[i])
		} else if ok {
			_, err = s.Decode(symbols[i], v.Addr().Interface())
		}
		return cmp.Or(in.err, err)
	}, err
}

// scalarWriter returns the writer of a type without parts.
func (p *planner) scalarWriter(n *node, t reflect.Type) (writer, error) {
	s, err := converter(n, t, true)
	switch k, bare := t.Kind(), reflect.PointerTo(t).NumMethod() == 0; {
	case err != nil:
		return nil, err
	case codec.Hides(t, "MarshalText", "avro"):
		return nil, fmt.Errorf("%v would be written as the text of an embedded field, without its other fields: "+
			"give it a record in the schema", t)
	case n.asBig() && n.kind == "bytes" && converts(t, n):
		return nil, fmt.Errorf("it is a %s, and no negative scale can be written: write the bare value as a []byte", n.inFull())
	case bare && k == reflect.String && n.kind == "string" && n.unit == "":
		return func(ctx context.Context, dst []byte, v reflect.Value, _ int) ([]byte, error) {
			return appendString(dst, v.String()), checkText(ctx, v.String())
		}, nil
	case bare && reflect.Zero(t).CanInt() && (n.kind == "long" || n.kind == "int" && t.Bits() <= 32):
		return func(_ context.Context, dst []byte, v reflect.Value, _ int) ([]byte, error) {
			return binary.AppendVarint(dst, v.Int()), nil
		}, nil
	case bare && (widths[n.kind] > 0 || k == reflect.Slice && t.Elem().Kind() == reflect.Uint8 && n.unit == "") && preferred[k] == n.kind:
		return func(_ context.Context, dst []byte, v reflect.Value, _ int) ([]byte, error) {
			switch {
			case k == reflect.Slice:
				return appendString(dst, v.Bytes()), nil
			case k == reflect.Float32:
				return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(v.Float()))), nil
			case k == reflect.Float64:
				return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v.Float())), nil
			case v.Bool():
				return append(dst, 1), nil
			}
			return append(dst, 0), nil
		}, nil
	}
	count := instants[n.unit].count
	symbolic := n.kind == "enum" && t.Kind() == reflect.String && reflect.PointerTo(t).NumMethod() == 0
	floating := n.kind == "float" || n.kind == "double"
	return func(ctx context.Context, dst []byte, v reflect.Value, _ int) ([]byte, error) {
		if floating {
			if err := row.Refuse(ctx, floatMisfit(v, n.kind == "float")); err != nil {
				return nil, err
			}
		}
		if symbolic {
			if i := slices.Index(n.symbols, v.String()); i >= 0 {
				return binary.AppendVarint(dst, int64(i)), nil
			}
		}
		at, _ := reflect.TypeAssert[time.Time](v)
		if count != nil && t == timeType && 0 <= at.Unix() && at.Unix() < math.MaxInt64/int64(1e9) {
			return binary.AppendVarint(dst, count(at)), nil
		}
		if v.CanAddr() {
			v = v.Addr()
		}
		out, err := s.AppendEncode(dst, v.Interface())
		if err != nil || n.unit != variableScale {
			return out, err
		}
		in := input{b: slices.Clone(out[len(dst):])}
		in.b = in.bytes() // the library has just written them
		unscaled := in.bytes()
		return appendString(append(dst, in.b...), unscaled), nil
	}, nil
}

var (
	errFloatRange = errors.New("the number does not fit a float: give it a double in the schema")
	errRounded    = errors.New("the integer would be rounded: give it a long in the schema, or convert it to a float")
)

// floatMisfit returns why a float, or else a double, cannot hold a number. The digits of a fraction may be rounded.
func floatMisfit(v reflect.Value, single bool) error {
	var size uint64
	switch {
	case v.CanFloat():
		if x := v.Float(); single && !math.IsInf(x, 0) && math.IsInf(float64(float32(x)), 0) {
			return errFloatRange
		}
	case v.CanInt():
		size = uint64(max(v.Int(), -v.Int()))
	case v.CanUint():
		size = v.Uint()
	}
	digits := bits.Len64(size) - bits.TrailingZeros64(size)
	if digits > 53 || single && digits > 24 {
		return errRounded
	}
	return nil
}

// checkText refuses a string that other readers of Avro would change or fail at.
func checkText(ctx context.Context, text string) error {
	if utf8.ValidString(text) {
		return nil
	}
	return row.Refuse(ctx, row.ErrNotUTF8)
}

func appendString[S string | []byte](dst []byte, s S) []byte {
	return append(binary.AppendVarint(dst, int64(len(s))), s...)
}
