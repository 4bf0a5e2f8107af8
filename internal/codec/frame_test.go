package codec

import (
	"bytes"
	"reflect"
	"testing"
	"time"
	"unsafe"

	"pgregory.net/rapid"

	"github.com/askback/askback/tuple"
)

// payloadSink joins the rows that it takes.
type payloadSink struct{ payload []byte }

func (s *payloadSink) Take(r *tuple.Row) error {
	s.payload = append(s.payload, r.Encoded()...)
	return nil
}

// Write, PutWords and Scan agree with rows and cursors, in each form and for damaged bytes too.
func TestFrameAgreesWithRows(t *testing.T) {
	type words struct {
		A, B int64
		C    uint64
	}
	type mixed struct {
		N     int32
		U     uint8
		F     float32
		D     float64
		Is    bool
		Name  string
		Bytes []byte
		Inner struct{ A, B int }
		List  []string
		Maybe *int16
	}
	type timed struct {
		At    time.Time
		Bytes []byte
	}
	text := rapid.OneOf(rapid.Just([]byte(nil)), rapid.SliceOf(rapid.Byte()), rapid.SliceOfN(rapid.Byte(), 30, 33), rapid.SliceOfN(rapid.Byte(), 254, 257))
	agreeOn(t, rapid.Int64())
	agreeOn(t, rapid.Make[words]())
	agreeOn(t, rapid.Make[mixed]())
	agreeOn(t, text)
	agreeOn(t, rapid.Custom(func(t *rapid.T) timed {
		zone := rapid.SampledFrom([]*time.Location{time.UTC, time.FixedZone("", 3600)}).Draw(t, "zone")
		return timed{time.Unix(0, rapid.Int64().Draw(t, "at")).In(zone), text.Draw(t, "bytes")}
	}))
}

func agreeOn[T any](t *testing.T, of *rapid.Generator[T]) {
	t.Run(reflect.TypeFor[T]().String(), rapid.MakeCheck(func(t *rapid.T) {
		forms := []func(reflect.Type) (*Form, error){Exact, For, WithOffsets}
		c, err := forms[rapid.IntRange(0, 2).Draw(t, "form")](reflect.TypeFor[T]())
		if err != nil {
			t.Fatal(err)
		}
		fields, _ := tuple.NewFields(c.Fields()...)
		values, rows := rapid.SliceOfN(of, 1, 20).Draw(t, "values"), new(payloadSink)
		for i := range values {
			v, row := unsafe.Pointer(&values[i]), tuple.NewRow(fields, rows).Begin()
			if c.Append(row, v); row.Emit() != nil {
				t.Fatal(row.Emit())
			}
			if got, err := c.Write(nil, v); err != nil || !bytes.Equal(got, row.Encoded()) {
				t.Fatalf("Write: %x, %v; the row is %x", got, err, row.Encoded())
			}
			if room := new([WordsRoom]byte); c.IsWords() {
				if n := c.PutWords(room, v); n > 0 && !bytes.Equal(room[:n], row.Encoded()) {
					t.Fatalf("PutWords: %x; the row is %x", room[:n], row.Encoded())
				}
			}
		}
		payload, damaged := rows.payload, rapid.Bool().Draw(t, "damaged")
		if place := rapid.IntRange(0, len(payload)-1); damaged {
			payload[place.Draw(t, "at")] = rapid.Byte().Draw(t, "byte")
			payload = payload[:len(payload)-place.Draw(t, "cut")]
		}
		r, _ := c.Bind(fields)
		got, ends := make([]T, len(values)), make([]uint32, len(values))
		n := r.Scan(payload, unsafe.Pointer(&got[0]), ends)
		if !damaged && n != len(values) {
			t.Fatalf("Scan reads %d of %d", n, len(values))
		}
		var cursor tuple.Cursor
		cursor.Reset(payload, tuple.Origin{Fields: fields})
		for i := range n {
			var want T
			if item, err := cursor.Next(); item != tuple.Data || cursor.Offset() != int(ends[i]) {
				t.Fatalf("tuple %d ends at %d; a cursor finds %v up to %d, %v", i, ends[i], item, cursor.Offset(), err)
			}
			err := r.Decode(cursor.Tuple(), unsafe.Pointer(&want))
			a, _ := c.Write(nil, unsafe.Pointer(&got[i])) // NaN is not equal to itself
			if b, _ := c.Write(nil, unsafe.Pointer(&want)); err != nil || !bytes.Equal(a, b) || !damaged && !reflect.DeepEqual(got[i], want) {
				t.Fatalf("tuple %d is %#v; Decode reads %#v, %v", i, got[i], want, err)
			}
		}
	}))
}
