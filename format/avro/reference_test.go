package avro_test

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/internal/framing"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/testkit/confluent"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first generated schema")
	seeds     = flag.Uint64("seeds", 1000, "how many schemas to generate")
)

// Each seed gives a writer's schema, a reader's schema that has evolved from it, their Go types, and some values.
func TestAgreesWithConfluent(t *testing.T) {
	suite.System(t)
	fake := srfake.New()
	defer fake.Close()
	call := confluent.Start(t, fake.URL())
	var resolved, refused int
	seed := *firstSeed
	defer func() { t.Logf("up to seed %d: %d values resolved, %d refused by both", seed, resolved, refused) }()
	for ; seed < *firstSeed+*seeds; seed++ {
		g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), evolved: map[*shape]*shape{null: null}}
		w := g.record(1 + g.IntN(3))
		r := g.evolve(w)
		typ, writer, reader := w.goType(), w.schema(), r.schema()
		check := func(what string, err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("%s: %v\nwriter %s\nreader %s", what, err, writer, reader)
			}
		}
		topic := fmt.Sprint("t", seed)
		coders := func(typ reflect.Type, subject, schema string) (framing.Encoder, framing.Decoder) {
			c := avro.CoderOf(typ, &format.Registry{URL: fake.URL(), Subject: subject, Register: true}, schema)
			d, err := c.NewDecoder()
			check("decoder", err)
			e, err := c.NewEncoder()
			if schema != "" {
				check("encoder", err)
			}
			return e, d
		}
		e, d := coders(typ, topic+"-value", writer)
		evolvedE, evolvedD := coders(r.goType(), topic+"-reader", reader)
		_, withoutSchema := coders(typ, "", "")
		anyE, anyD := coders(reflect.TypeFor[any](), topic+"-value", writer)
		container := avro.CoderOf(typ, nil, writer)
		packer := must.Get(container.NewEncoder())

		var values, shown []any
		var written, again [][]byte
		file := packer.AppendHeader(nil)
		for range 4 {
			v := reflect.New(typ)
			values, shown = append(values, v.Interface()), append(shown, g.fill(w, v.Elem()))
			record, err := e.Append(t.Context(), nil, v.Interface())
			check("write", err)
			written, file = append(written, record), packer.AppendRecord(file, must.Get(packer.Append(t.Context(), nil, v.Interface())))

			evolved := reflect.New(r.goType()).Interface()
			if err := evolvedD.Decode(t.Context(), nil, record, evolved); err == nil {
				record, err = evolvedE.Append(t.Context(), nil, evolved)
				check("write what was resolved", err)
				again, resolved = append(again, record), resolved+1
			} else if again, refused = append(again, nil), refused+1; bolt.IsPermanent(err) || bolt.IsOutage(err) {
				check("resolve", err)
			}
		}
		file = packer.(interface{ Merge([]byte) []byte }).Merge(file)
		var theirs struct {
			Records [][]byte
			File    []byte
		}
		call("avro", object{"topic": topic, "writer": writer, "reader": reader, "values": shown, "written": written, "resolved": again,
			"file": file, "codec": []string{"null", "deflate", "snappy", "zstandard", "bzip2"}[seed%5]}, &theirs)

		fromFile := must.Get(container.NewDecoder())
		records, err := recordsOf(fromFile, theirs.File)
		check("unpack", err)
		if len(records) != len(values) || len(theirs.Records) != len(values) {
			t.Fatalf("%d records, and %d in the file", len(theirs.Records), len(records))
		}
		for i, want := range values {
			same := func(d framing.Decoder, record []byte) error {
				got := reflect.New(typ).Interface()
				if err := d.Decode(t.Context(), nil, record, got); err != nil {
					return err
				}
				if got, want := show(got), show(want); got != want {
					return fmt.Errorf("\n got %s\nwant %s", got, want)
				}
				return nil
			}
			check("read", same(d, theirs.Records[i]))
			check("read without a schema", same(withoutSchema, theirs.Records[i]))
			check("read the file", same(fromFile, records[i]))
			var untyped, back any
			check("read as any", anyD.Decode(t.Context(), nil, theirs.Records[i], &untyped))
			record, err := anyE.Append(t.Context(), nil, &untyped)
			if err != nil && strings.Contains(err.Error(), "fits two branches") { // an any cannot name its branch
				continue
			}
			check("write any", err)
			if check("read any back", anyD.Decode(t.Context(), nil, record, &back)); show(back) != show(untyped) {
				check("copy as any", fmt.Errorf("\n got %s\nwant %s", show(back), show(untyped)))
			}
		}
	}
}

// show prints a value so that equal numbers are equal, which DeepEqual does not find of big.Rat.
func show(v any) string { return shown(reflect.ValueOf(v)) }

func shown(v reflect.Value) string {
	if v.IsValid() {
		holder := reflect.New(v.Type())
		if holder.Elem().Set(v); holder.Type().NumMethod() > 0 {
			return fmt.Sprint(holder.Interface())
		}
	}
	parts := object{}
	switch v.Kind() {
	case reflect.Invalid:
		return "nil"
	case reflect.Pointer, reflect.Interface:
		return shown(v.Elem())
	case reflect.Struct:
		for f, value := range v.Fields() {
			parts[f.Name] = shown(value)
		}
	case reflect.Map, reflect.Slice:
		for key, value := range v.Seq2() {
			parts[fmt.Sprint(key)] = shown(value)
		}
	default:
		return string(must.Get(json.Marshal(v.Interface())))
	}
	return fmt.Sprint(parts)
}

// recordsOf reads a container as files.Read does.
func recordsOf(d format.FileDecoder, file []byte) (records [][]byte, _ error) {
	text, err := io.ReadAll(d.(plaintext.Unpacker).Unpack(bytes.NewReader(file)))
	if err != nil {
		return nil, err
	}
	size, err := d.Header(text, true)
	for err == nil && size < len(text) {
		var record []byte
		text = text[size:]
		size, record, err = d.Split(text, true)
		records = append(records, record)
	}
	return records, err
}

func TestConfluentsOtherWireFormats(t *testing.T) {
	suite.System(t)
	fake := srfake.New()
	defer fake.Close()
	call := confluent.Start(t, fake.URL())
	r := format.Registry{URL: fake.URL(), Subject: "raw-value", Register: true}

	var parts [2][]byte
	call("with_header", object{"topic": "orders", "schema": schema, "value": object{"id": 1, "shop": "ab", "time": 2}}, &parts)
	d := must.Get(avro.Registered[Order](r, schema).NewDecoder()).(interface {
		DecodeWithID(context.Context, []byte, []byte, *Order) error
	})
	var got Order
	if err := d.DecodeWithID(t.Context(), parts[0], parts[1], &got); got != order || err != nil {
		t.Errorf("with the id in a header: %v, %v", got, err)
	}

	// A value that is just bytes has no length.
	call("with_header", object{"topic": "raw", "schema": `"bytes"`, "value": python("bytes", []byte("\x02a"))}, &parts)
	f := avro.Registered[[]byte](r, `"bytes"`)
	record := must.Get(encode(t, f, []byte("\x02a")))
	if got, err := decode(t, f, record); record[5:] != string(parts[1]) || string(got) != "\x02a" || err != nil {
		t.Errorf("bytes are written as %q, and read as %q, %v; the client writes %q", record, got, err, parts[1])
	}
}
