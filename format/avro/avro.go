// Package avro is the format of Avro's binary encoding, plain or in the wire format of a schema
// registry. The manual is docs/connect/formats.md.
//
// Values are mapped by github.com/twmb/avro: the tag `avro:"name"` gives a field its name in the
// schema. In a file each record follows its length as a varint. Object container files are refused.
package avro

import (
	"context"
	"fmt"
	"reflect"
	"sync"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/askback/askback/format"
	"github.com/askback/askback/format/internal/framing"
	"github.com/askback/askback/format/internal/registry"
)

// Plain is the format of records that are all written with one schema, and do not name it. The schema
// is JSON, as in an .avsc file. If it is "", it is derived from the struct T.
func Plain[T any](schema string) format.Format[T] { return newFormat[T](schema) }

// Registered is the format of records that begin with the id of their schema in a registry.
//
// A source resolves the schema of each record to the given one, by Avro's rules. A sink writes with
// the given one, which it finds under r.Subject. If it is "", it is derived from the struct T.
func Registered[T any](r format.Registry, schema string) format.Format[T] {
	f, client := newFormat[T](schema), registry.Client(r)
	f.registry = &client
	f.writers = registry.NewCache(f.resolve)
	f.id = registry.NewCache(func(ctx context.Context, _ uint32) (uint32, error) {
		own, _ := f.schema()
		return client.ID(ctx, own.String())
	})
	return f
}

type avroFormat[T any] struct {
	framing.Delimited
	schema func() (*schema, error)

	registry *registry.Client              // nil if it is plain
	writers  *registry.Cache[*avro.Schema] // each resolved to the format's
	id       *registry.Cache[uint32]       // one entry: of the format's schema
}

func newFormat[T any](text string) *avroFormat[T] {
	return &avroFormat[T]{schema: sync.OnceValues(func() (*schema, error) {
		if text == "" {
			s, err := avro.SchemaFor[T]()
			if err != nil {
				return nil, fmt.Errorf("no Avro schema can be derived from %v: %w: give one", reflect.TypeFor[T](), err)
			}
			return newSchema(s), nil
		}
		s, err := avro.Parse(text)
		if err != nil {
			return nil, fmt.Errorf("the Avro schema is invalid: %w", err)
		}
		return newSchema(s), nil
	})}
}

func (f *avroFormat[T]) NewDecoder() (format.Decoder[T], error) { return f.coder(false) }

func (f *avroFormat[T]) NewEncoder() (format.Encoder[T], error) { return f.coder(true) }

func (f *avroFormat[T]) coder(writing bool) (interface {
	format.Decoder[T]
	format.Encoder[T]
}, error) {
	own, err := f.schema()
	if err != nil {
		return nil, err
	}
	t := reflect.TypeFor[T]()
	if err := fits(t, own.root, writing, map[any]bool{}); err != nil {
		return nil, fmt.Errorf("%v does not fit its Avro schema: %w", t, err)
	}
	if f.registry != nil {
		if err := f.registry.Check(writing); err != nil {
			return nil, err
		}
	}
	return &coder[T]{f, own}, nil
}

// resolve returns the schema that reads the records of an id as the format's own.
func (f *avroFormat[T]) resolve(ctx context.Context, id uint32) (*avro.Schema, error) {
	found, err := f.registry.Schema(ctx, id)
	if err != nil {
		return nil, err
	}
	if found.Type != sr.TypeAvro {
		return nil, fmt.Errorf("it is of type %v, and not Avro", found.Type)
	}
	texts, err := f.registry.References(ctx, found)
	if err != nil {
		return nil, err
	}
	var named avro.SchemaCache
	var writer *avro.Schema
	for _, text := range append(texts, found.Schema) {
		// Some producers have registered names that the specification forbids, such as with a hyphen.
		if writer, err = named.Parse(text, avro.WithLaxNames(nil)); err != nil {
			return nil, fmt.Errorf("it is invalid: %w", err)
		}
	}
	own, _ := f.schema()
	resolved, err := avro.Resolve(writer, own.Schema)
	if err == nil {
		err = sameUnits(own.root, newSchema(writer).root, "", map[any]bool{})
	}
	if err != nil {
		return nil, fmt.Errorf("it cannot be read with the source's schema: %w", err)
	}
	return resolved, nil
}

type coder[T any] struct {
	*avroFormat[T]
	own *schema
}

var skipUnknown = []avro.Opt{avro.SkipUnknown()}

func (c *coder[T]) Decode(ctx context.Context, record []byte, v *T) error {
	err := framing.CheckSize(ctx, len(record))
	s, body := c.own.Schema, record
	if err == nil && c.registry != nil {
		s, body, err = c.writers.Of(ctx, record)
	}
	if err != nil {
		return err
	}
	rest, err := s.Decode(body, v, skipUnknown...)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes are left behind the value: the record was written with another schema", len(rest))
	}
	if err != nil && c.registry == nil && len(record) >= 5 && record[0] == 0 && record[1] == 0 {
		err = fmt.Errorf("%w (if it is in the wire format of a schema registry, use avro.Registered)", err)
	}
	return err
}

func (c *coder[T]) Append(ctx context.Context, dst []byte, v *T) ([]byte, error) {
	out := dst
	if c.registry != nil {
		id, err := c.id.Get(ctx, 0)
		if err != nil {
			return dst, err
		}
		out = registry.AppendID(out, id)
	}
	out, err := c.AppendKey(out, v)
	if err == nil {
		err = framing.CheckSize(ctx, len(out)-len(dst))
	}
	if err != nil {
		return dst, err
	}
	return out, nil
}

// AppendKey implements format.KeyEncoder.
func (c *coder[T]) AppendKey(dst []byte, v *T) ([]byte, error) {
	out, err := c.own.AppendEncode(dst, v)
	if err == nil && c.own.hasMaps {
		sortMaps(c.own.root, out[len(dst):])
	}
	return out, err
}
