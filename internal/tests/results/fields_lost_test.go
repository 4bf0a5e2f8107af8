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

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/debezium"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/stored/rules"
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

// release04 returns the context in which a format still loses data, as it must for the logs of that release.
func release04(t *testing.T) context.Context { return rules.NewContext(t.Context(), rules.Eighth) }

// expectLoss wants a failure if data would be lost, and no error if it is kept.
func expectLoss(t *testing.T, doing string, v any, kept bool, err error) {
	t.Helper()
	refused := bolt.IsPermanent(err) && strings.Contains(err.Error(), "loses data")
	if kept && err != nil || !kept && !refused {
		t.Errorf("%s %#v: kept is %t, and the error is %v", doing, v, kept, err)
	}
}

// written writes two different values, and returns the second record. Equal records prove a loss.
func written[T any](t *testing.T, name string, f format.Format[T], value func(int64) *T) []byte {
	t.Helper()
	e := must.Get(f.NewEncoder())
	first := must.Get(e.Append(release04(t), nil, value(1)))
	second := must.Get(e.Append(release04(t), nil, value(2)))
	e = must.Get(f.NewEncoder())
	_, _ = e.Append(t.Context(), nil, new(T)) // the first value may be harmless
	_, err := e.Append(t.Context(), nil, value(2))
	expectLoss(t, name+" writes", value(2), !bytes.Equal(first, second), err)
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
		record, read := written(t, name, f, value), new(T)
		d := must.Get(f.NewDecoder())
		must.Do(t, d.Decode(release04(t), throughFile(t, e, d, record), read))
		d = must.Get(f.NewDecoder())
		err = d.Decode(t.Context(), throughFile(t, e, d, record), new(T))
		expectLoss(t, name+" reads", read, reflect.DeepEqual(read, value(2)), err)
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

func TestJSONRefusesWhatInterfacesLose(t *testing.T) {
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
		written(t, "JSON", format.JSON[fieldsPair[any]](),
			func(n int64) *fieldsPair[any] { return &fieldsPair[any]{V: held(n)} })
	}
}

func debeziumReads[T any](t *testing.T, after string, want T) {
	t.Helper()
	var c debezium.Change[T]
	event := `{"schema":{"fields":[{"field":"after"}]},"payload":{"op":"c","after":` + after + `}}`
	must.Do(t, must.Get(debezium.JSON[T]().NewDecoder()).Decode(release04(t), []byte(event), &c))
	err := must.Get(debezium.JSON[T]().NewDecoder()).Decode(t.Context(), []byte(event), new(debezium.Change[T]))
	expectLoss(t, "Debezium reads", c.Row, reflect.DeepEqual(c.Row, want), err)
}

func TestDebeziumRefusesLostFields(t *testing.T) {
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
