// Package avro is the format of Avro's binary encoding: plain, in the wire format of a schema
// registry, or in object container files. The manual is docs/connect/formats.md.
//
// The tag `avro:"name"` gives a field its name in the schema. Tags and single values are mapped as by
// github.com/twmb/avro. The writer's schema is compared with the Go type: each value is converted, or
// refused with the name of its field.
//
// # Evolution
//
// A field that the writer lacks gets its default, and without one the job fails. A record with a new enum symbol, a
// new branch or a null that the type cannot hold is a bad record. Without a schema, defaults and aliases come from the
// tag options default= and alias=, a pointer's default is nil, and the name of the Go type must be that of a
// registered record. A map that is written as a record must have no other keys.
//
// # Times and decimals
//
// The writer's unit is its logical type, or the connect.name of Kafka Connect and Debezium. A time.Time, a
// time.Duration, a decimal.Decimal, a *big.Rat, a string and a float64 get the converted value. An integer or a []byte
// gets the bare value, and the job fails if the writer's unit then changes. If the writer names no unit, give it in
// your schema or with a tag option such as timestamp-millis. A date is written as the day in the time's own zone.
//
// # Unions
//
// A pointer or an sql.Null type stands for null and one other type. For other unions use a struct with a pointer for
// each branch, such as struct{ Paid *Paid; Refunded *Refunded }, whose fields have the names of the branches. It also
// reads a topic whose records have several schemas. A struct with the name of one record stands for that branch. An any
// holds a record as a map[string]any. A value that fits two branches, such as a string and an enum, is not written.
//
// # Limits
//
// Records nest up to 1,000 deep. The lists, maps and pointers of a value may take 4 MiB plus 1,024 times the size of
// its record, up to about 256 MiB. Decoded strings share blocks of 1 KiB, so clone one that stays in state for long.
package avro

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/internal/framing"
	"github.com/askback/askback/format/internal/registry"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/row"
	"github.com/askback/askback/internal/stored/rules"
)

// Plain is the format of records that are all written with one schema, and do not name it. The schema
// is JSON, as in an .avsc file. If it is "", it is derived from the struct T. In a file each record
// follows its length as a varint.
func Plain[T any](schema string) format.Format[T] { return newFormat[T](nil, schema, false) }

// Registered is the format of records that begin with the id of their schema in a registry.
//
// A source resolves the schema of each record to the given one, by Avro's rules. A sink writes with
// the given one, which it finds under r.Subject. If it is "", a source compares the schema of each
// record with T itself, and a sink derives one from the struct T.
//
// A value whose whole schema is "bytes" has no length in front, as Confluent's clients write it.
func Registered[T any](r format.Registry, schema string) format.Format[T] {
	return newFormat[T](&r, schema, false)
}

// Container is the format of object container files (.avro), for files.Read and files.Write. Each
// file holds its schema, which is resolved as by Registered.
//
// A source reads the codecs null, deflate, snappy, zstandard and bzip2, blocks of up to 128 MiB, and a schema of up to
// 2 MiB. A sink does not compress. A restarted task reads its current file again from the start.
func Container[T any](schema string) format.Format[T] { return newFormat[T](nil, schema, true) }

func newFormat[T any](r *format.Registry, schema string, container bool) format.Format[T] {
	derive := func(name string) (*avro.Schema, error) { return avro.SchemaFor[T](avro.WithName(name)) }
	return framing.Format[T](newCoder(reflect.TypeFor[T](), r, schema, container, derive))
}

// A coder implements framing.Coder, and is its own encoder.
type coder struct {
	framing.Delimited
	values             reflect.Type
	derived, container bool

	parse, planReading, planWriting func() error // each sets its fields, once
	text                            string
	own                             *node  // nil if none can be derived
	read                            reader // of the records of own
	write                           writer

	lastFile atomic.Pointer[filePlan] // most files of a source have one schema
	registry *registry.Client         // nil if it is plain
	writers  *registry.Cache[reader]
	id       *registry.Cache[uint32] // one entry: of the format's schema
	lookout  registry.Lookout
	units    reading.Units

	library  func() (*avro.Schema, error)  // own, for decodeAsEarlier
	resolved *registry.Cache[*avro.Schema] // likewise
}

type filePlan struct {
	schema string
	read   reader
}

func newCoder(t reflect.Type, r *format.Registry, text string, container bool, derive func(name string) (*avro.Schema, error)) framing.Coder {
	c := &coder{values: t, derived: text == "", container: container, text: text, registry: (*registry.Client)(r)}
	c.parse = sync.OnceValue(func() (err error) {
		if c.derived {
			c.text, err = deriveSchema(t, derive)
			if err != nil {
				return fmt.Errorf("no Avro schema can be derived from %v: %w: give one", t, err)
			}
		}
		c.own, err = parse(c.text)
		return err
	})
	c.planReading = sync.OnceValue(func() (err error) {
		if err = c.parse(); err == nil {
			c.read, err = newPlanner(false).reader(c.own, c.own, t)
			return about(err, "%v does not fit its Avro schema", t)
		} else if c.derived && (r != nil || container) { // each record brings a schema
			return nil
		}
		return err
	})
	c.planWriting = sync.OnceValue(func() (err error) {
		if err = c.parse(); err != nil {
			return err
		}
		c.write, err = newPlanner(c.derived).writer(c.own, t)
		return about(err, "%v does not fit its Avro schema", t)
	})
	c.writers = registry.NewCache(c.resolve)
	c.id = registry.NewCache(func(ctx context.Context, _ registry.Key) (uint32, error) { return c.registry.ID(ctx, c.text) })
	c.library = sync.OnceValues(func() (*avro.Schema, error) {
		if c.derived {
			s, err := derive(nameOf(baseOf(t)))
			return s, bolt.Permanent(cmp.Or(c.parse(), err))
		}
		s, err := avro.Parse(c.text)
		return s, bolt.Permanent(cmp.Or(c.parse(), err))
	})
	c.resolved = registry.NewCache(c.resolveWhole)
	if container {
		return packer{coder: c}
	}
	return c
}

func (c *coder) NewDecoder() (framing.Decoder, error) {
	return &decoder{coder: c}, cmp.Or(c.planReading(), c.registry.Check(false))
}

// Extension is not .avro, which readers take for a container.
func (*coder) Extension() string { return ".avrobin" }

func (c *coder) NewEncoder() (framing.Encoder, error) {
	return c, cmp.Or(c.planWriting(), c.registry.Check(true))
}

// resolve returns the reader of the records of an id.
func (c *coder) resolve(ctx context.Context, id registry.Key) (read reader, err error) {
	found, err := c.registry.Schema(ctx, id)
	if err != nil {
		return nil, err
	}
	var w *node
	p, t := newPlanner(c.derived), baseOf(c.values)
	texts, err := c.registry.Texts(ctx, found, sr.TypeAvro)
	if err == nil {
		w, err = parse(texts...)
	}
	// A topic can hold several types with the same fields, so the name counts also without a schema.
	if err == nil && c.derived && w.kind == "record" && isRecord(t) && choiceOf(t, w) == nil &&
		t.Name() != "" && !row.Alike(nameOf(t), short(w.name)) && (c.own == nil || !c.own.reads(w)) {
		err = fmt.Errorf("it is the %v, and the source reads %v: give the type that name, or give a schema", w, t)
	} else if err == nil {
		read, err = c.readerOf(p, w)
	}
	if err != nil {
		var names []string
		for _, b := range cmp.Or(c.own, &node{kind: "record", name: nameOf(t)}).records() {
			if w != nil && b.reads(w) {
				return nil, c.registry.Unreadable(ctx, err)
			}
			names = append(names, short(b.name))
		}
		return nil, c.registry.Foreign(ctx, id, found, names, err)
	}
	if w.kind == "bytes" {
		read = c.wholeBytes(read)
	}
	return read, c.registry.CheckReading(ctx, id, found, p.lacks, func(tag string) bool { return slices.Contains(p.tags, any(tag)) })
}

func (c *coder) readerOf(p *planner, w *node) (reader, error) {
	read, err := p.reader(w, cmp.Or(c.own, w), c.values)
	if len(p.bare) > 0 {
		read = c.notingUnits(read, p.bare)
	}
	return read, about(err, "it cannot be read as %v", c.values)
}

// A decoder decodes the records of one partition or file.
type decoder struct {
	*coder
	file reader // nil unless it has seen the header of a container
	in   input
}

// Header implements format.FileDecoder.
func (d *decoder) Header(text []byte, atEnd bool) (int, error) {
	rest, unpacked := bytes.CutPrefix(text, []byte(unpackedMark))
	switch {
	case unpacked:
	case !atEnd && (bytes.HasPrefix([]byte(unpackedMark), text) || bytes.HasPrefix([]byte(plaintext.AvroContainer), text)):
		return -1, nil
	case d.container && !plaintext.Packed(text):
		return 0, errors.New("it is no Avro object container file: if each record follows its length, use avro.Plain")
	default:
		return d.Delimited.Header(text, atEnd)
	}
	size, schema, err := d.Split(rest, atEnd)
	if size == 0 {
		return -1, err
	}
	plan := d.lastFile.Load()
	if plan == nil || plan.schema != string(schema) {
		plan = &filePlan{schema: string(schema)}
		w, err := parseOfFile(plan.schema)
		if err == nil {
			plan.read, err = d.readerOf(newPlanner(d.derived), w)
		}
		if err != nil {
			return 0, fmt.Errorf("its schema: %w", err)
		}
		d.lastFile.Store(plan)
	}
	d.file = plan.read
	return len(unpackedMark) + size, nil
}

func (d *decoder) Decode(ctx context.Context, header, record []byte, v any) (err error) {
	var rest []byte
	switch {
	case d.file != nil:
		rest, err = d.decode(ctx, d.file, record, v)
	case d.container:
		return bolt.Permanent(errors.New("avro.Container reads only files: use avro.Plain or avro.Registered"))
	case rules.FromContext(ctx).ResolvesWholeSchemas():
		rest, err = d.decodeAsEarlier(ctx, record, v)
	case d.registry == nil:
		rest, err = d.decode(ctx, d.read, record, v)
	default:
		var read reader
		if read, rest, err = d.writers.Of(ctx, header, record); header != nil {
			rest = record
		}
		if err == nil {
			rest, err = d.decode(ctx, read, rest, v)
		}
	}
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes are left behind the value: the record was written with another schema", len(rest))
	}
	if err != nil && d.registry == nil && d.file == nil && len(record) >= 5 && record[0] == 0 && record[1] == 0 {
		err = fmt.Errorf("%w (if it is in the wire format of a schema registry, use avro.Registered)", err)
	}
	return err
}

func (d *decoder) decode(ctx context.Context, read reader, body []byte, v any) (rest []byte, err error) {
	d.in.ctx, d.in.b, d.in.err, d.in.depth = ctx, body, nil, 0
	d.in.allowance = sizes.AllowanceFor(len(body))
	value := reflect.ValueOf(v).Elem()
	value.SetZero()
	err = read(&d.in, value)
	if rest, d.in.ctx, d.in.b = d.in.b, nil, nil; err == nil {
		return rest, nil
	}
	switch _, ofSchema := errors.AsType[unreadable](err); {
	case !ofSchema:
		return nil, err
	case d.file != nil || d.registry == nil:
		return nil, bolt.Permanent(err)
	}
	return nil, d.registry.Unreadable(ctx, err)
}

func (c *coder) Append(ctx context.Context, dst []byte, v any) ([]byte, error) {
	if c.registry != nil {
		id, err := c.id.Get(ctx, registry.Key{})
		if err == nil {
			err = c.lookout.Check(ctx, c.registry)
		}
		if err != nil {
			return dst, err
		}
		dst = binary.BigEndian.AppendUint32(append(dst, 0), id)
	}
	out, err := c.write(ctx, dst, reflect.ValueOf(v).Elem(), 0)
	if err == nil && c.registry != nil && c.own.kind == "bytes" && !c.bytesHaveLength(ctx) {
		_, size := binary.Varint(out[len(dst):])
		out = slices.Delete(out, len(dst), len(dst)+size)
	}
	return out, err
}

func (c *coder) AppendKey(dst []byte, v any) ([]byte, error) {
	return c.write(quiet, dst, reflect.ValueOf(v).Elem(), 0)
}
