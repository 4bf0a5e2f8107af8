package results

import (
	"bytes"
	"context"
	"io"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	opaque "google.golang.org/protobuf/cmd/protoc-gen-go/testdata/nameclash/test_name_clash_opaque"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/debezium"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/testkit/must"
)

type (
	Day         time.Time
	day         time.Time
	Secret      struct{ n int64 }
	serial      int64
	visible     struct{ M int64 }
	fieldsStamp struct{ time.Time }
	money       struct {
		Currency string
		cents    int64
	}

	// A fieldsPair has a field that every format keeps, beside the one under test.
	fieldsPair[V any] struct {
		V V
		N int64
	}
	withDay struct {
		Day
		N int64
	}
)

func (m *money) MarshalJSON() ([]byte, error) { return strconv.AppendInt(nil, m.cents, 10), nil }

type listener struct {
	reading.Task
	warnings []string
}

func (l *listener) Warn(what string, cause error) {
	l.warnings = append(l.warnings, what+": "+cause.Error())
}

func listen(t *testing.T) (context.Context, *listener) {
	l := new(listener)
	return reading.WithTask(t.Context(), l), l
}

// expect wants one warning if data was lost, and none if it was kept.
func (l *listener) expect(t *testing.T, doing string, v any, kept bool) {
	t.Helper()
	warned := len(l.warnings) == 1 && strings.Contains(l.warnings[0], "loses data")
	if kept && l.warnings != nil || !kept && !warned {
		t.Errorf("%s %#v: kept is %t, and the warnings are %q", doing, v, kept, l.warnings)
	}
}

// written writes two different values, and returns the second record. Equal records prove a loss.
func written[T any](t *testing.T, name string, e format.Encoder[T], value func(int64) *T) []byte {
	t.Helper()
	ctx, l := listen(t)
	first := must.Get(e.Append(ctx, nil, value(1)))
	second := must.Get(e.Append(ctx, nil, value(2)))
	l.expect(t, name+" writes", value(2), !bytes.Equal(first, second))
	return second
}

// throughFile returns a record as a decoder finds it in a file, if the format needs a file.
func throughFile(t *testing.T, encoder, decoder any, record []byte) []byte {
	e, ok := encoder.(format.FileEncoder)
	if !ok {
		return record
	}
	text := e.AppendRecord(e.AppendHeader(nil), record)
	if packer, ok := e.(format.Packer); ok {
		var file bytes.Buffer
		must.Do(t, packer.Pack(&file, bytes.NewReader(text)))
		text = file.Bytes()
	}
	switch u := decoder.(type) {
	case format.Unpacker:
		rows := must.Get(u.Unpack(bytes.NewReader(text), int64(len(text))))
		defer rows.Close()
		text = must.Get(io.ReadAll(rows))
	case interface{ Unpack(io.Reader) io.Reader }:
		text = must.Get(io.ReadAll(u.Unpack(bytes.NewReader(text))))
	}
	d := decoder.(format.FileDecoder)
	_, record, err := d.Split(text[must.Get(d.Header(text, true)):], true)
	must.Do(t, err)
	return record
}

// inAllFormats writes and reads a type. Refusing names the formats that do not accept it.
func inAllFormats[T any](t *testing.T, refusing string, value func(int64) *T) {
	t.Helper()
	for name, f := range map[string]format.Format[T]{
		"JSON": format.JSON[T](), "CSV": format.CSV[T](), "Avro": avro.Plain[T](""), "Parquet": parquet.Format[T](),
	} {
		e, err := f.NewEncoder()
		if (err != nil) != strings.Contains(refusing, name) {
			t.Errorf("%s for %T: the error is %v", name, value(1), err)
		}
		if err != nil {
			continue
		}
		d := must.Get(f.NewDecoder())
		record := throughFile(t, e, d, written(t, name, e, value))
		ctx, l := listen(t)
		read := new(T)
		must.Do(t, d.Decode(ctx, record, new(T)))
		must.Do(t, d.Decode(ctx, record, read))
		l.expect(t, name+" reads", read, reflect.DeepEqual(read, value(2)))
	}
}

func second(n int64) time.Time { return time.Unix(n, 0).UTC() }

func TestNoFieldIsLostInSilence(t *testing.T) {
	type (
		withLowerDay struct {
			day
			N int64
		}
		withSecret struct {
			Secret
			N int64
		}
		withSerial struct {
			serial
			N int64
		}
		withTime struct {
			time.Time
			N int64
		}
		withStamp struct {
			fieldsStamp
			N int64
		}
		healthy struct {
			sync.Mutex
			visible
			Day   `json:"-" csv:"-" avro:"-" parquet:"-"`
			At    time.Time
			cache Secret
		}
	)
	inAllFormats(t, "CSV Parquet", func(n int64) *fieldsPair[Secret] { return &fieldsPair[Secret]{Secret{n}, 7} })
	inAllFormats(t, "", func(n int64) *withLowerDay { return &withLowerDay{day(second(n)), 7} })
	inAllFormats(t, "", func(n int64) *fieldsPair[withSecret] { return &fieldsPair[withSecret]{withSecret{Secret{n}, 7}, 7} })
	inAllFormats(t, "", func(n int64) *withSerial { return &withSerial{serial(n), 7} })
	inAllFormats(t, "JSON", func(n int64) *withStamp { return &withStamp{fieldsStamp{second(n)}, 7} })
	inAllFormats(t, "JSON", func(n int64) *withTime { return &withTime{second(n), 7} })
	inAllFormats(t, "", func(n int64) *healthy { return &healthy{visible: visible{n}, At: second(1), cache: Secret{}} })
}

func TestJSONWarnsOfWhatInterfacesLose(t *testing.T) {
	type stamped struct {
		time.Time
		N int64
	}
	type rival visible
	type ambiguous struct {
		visible
		rival
	}
	type hiding struct {
		*fieldsPair[any]
		V int64
	}
	for _, held := range []func(n int64) any{
		func(n int64) any { return Day(second(n)) },
		func(n int64) any { return map[string]any{"a": []any{1, &Secret{n}}} },
		func(n int64) any { return map[int][]fieldsPair[any]{1: {{V: withDay{Day: Day(second(n))}}}} },
		func(n int64) any { return ambiguous{visible{n}, rival{n}} },
		func(n int64) any { return map[string]money{"a": {cents: n}} },
		func(n int64) any { return stamped{N: n} },
		func(n int64) any { return *big.NewInt(n) },
		func(n int64) any { return opaque.M1_builder{GetGetFoo: new(int32(n))}.Build() },

		func(n int64) any { return big.NewInt(n) },
		func(n int64) any { return wrapperspb.Int64(n) },
		func(n int64) any { return []any{second(n), nil, struct{}{}, (*fieldsPair[any])(nil)} },
		func(n int64) any { return []money{{cents: n}} },
		func(n int64) any {
			hidden := new(fieldsPair[any])
			hidden.V = []any{Day{}, hidden, hidden}
			return hiding{hidden, n}
		},
	} {
		e := must.Get(format.JSON[fieldsPair[any]]().NewEncoder())
		must.Get(e.Append(t.Context(), nil, &fieldsPair[any]{V: "the first value is harmless"}))
		written(t, "JSON", e, func(n int64) *fieldsPair[any] { return &fieldsPair[any]{V: held(n)} })
	}
}

func debeziumReads[T any](t *testing.T, after string, want T) {
	t.Helper()
	ctx, l := listen(t)
	var c debezium.Change[T]
	event := `{"schema":{"fields":[{"field":"after"}]},"payload":{"op":"c","after":` + after + `}}`
	must.Do(t, must.Get(debezium.JSON[T]().NewDecoder()).Decode(ctx, []byte(event), &c))
	l.expect(t, "Debezium reads", c.Row, reflect.DeepEqual(c.Row, want))
}

func TestDebeziumWarnsOfLostFields(t *testing.T) {
	type hiding struct {
		visible
		M int64 `db:"other"`
	}
	debeziumReads(t, `{"m":1,"other":2}`, hiding{visible{1}, 2})
	debeziumReads(t, `{"day":"1970-01-01T00:00:01Z","n":7}`, withDay{Day(second(1)), 7})
	debeziumReads(t, `{"v":"{\"n\":1}","n":7}`, fieldsPair[Secret]{Secret{1}, 7})
	debeziumReads(t, `{"v":"{\"m\":1}","n":7}`, fieldsPair[visible]{visible{1}, 7})
	debeziumReads(t, `{"v":"1970-01-01T00:00:01Z","n":7}`, fieldsPair[time.Time]{second(1), 7})
}
