// Package protobuf is the format of Protobuf messages, plain or in the wire format of a schema
// registry. The manual is docs/connect/formats.md.
//
// The type of the values is a pointer to a generated message, such as *shoppb.Order. In a file each
// message follows its length as a varint, as package protodelim and Java's writeDelimitedTo write it.
package protobuf

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/askback/askback/format"
	"github.com/askback/askback/format/internal/framing"
	"github.com/askback/askback/format/internal/registry"
	"github.com/askback/askback/internal/stored/rules"
)

// maxDepth is the limit of the libraries for Java and C++.
const maxDepth = 100

// Plain is the format of records that are messages of type T and nothing else. An empty record is a
// message whose fields all have their defaults.
func Plain[T proto.Message]() format.Format[T] { return newFormat[T](nil) }

// Registered is the format of records that begin with the id of their schema in a registry, and with
// the place of their message in that schema.
//
// A source refuses a message with another name than T's, packages aside, or with fields that T would
// misread. A sink writes the id of the newest schema of r.Subject that describes T. It
// never registers one.
//
// Fields match by number, at every depth, and may have other names. A field or an enum value whose name has another
// number does not fit, nor does one of another type. Integers of different widths or signs fit, and a number that
// would overflow is refused. So is a value that sets a field which the sink's schema lacks.
func Registered[T proto.Message](r format.Registry) format.Format[T] { return newFormat[T](&r) }

func newFormat[T proto.Message](r *format.Registry) format.Format[T] {
	get := func(v any) proto.Message { return *v.(*T) }
	set := func(v any, m proto.Message) { *v.(*T) = m.(T) }
	return framing.Format[T](newCoder(new(T), r, get, set))
}

// A coder implements framing.Coder, and is its own decoder and encoder.
type coder struct {
	framing.Delimited
	values     reflect.Type
	get        func(v any) proto.Message
	set        func(v any, m proto.Message)
	message    protoreflect.MessageType // nil if the type does not tell it
	descriptor protoreflect.MessageDescriptor
	name       string // within its package

	registry *registry.Client // nil if it is plain
	outlines *registry.Cache[*comparison]
	earlier  *registry.Cache[*comparison] // the same for a log of release 0.2
	target   *registry.Cache[*comparison] // one entry, and one with the id 1 for a log of release 0.2
	lookout  registry.Lookout
}

func newCoder(zero any, r *format.Registry, get func(any) proto.Message, set func(any, proto.Message)) framing.Coder {
	f := &coder{values: reflect.TypeOf(zero).Elem(), get: get, set: set, registry: (*registry.Client)(r)}
	f.describe(get(zero))
	f.outlines, f.earlier, f.target = registry.NewCache(f.resolve), registry.NewCache(f.resolve), registry.NewCache(f.findTarget)
	return f
}

func (f *coder) describe(none proto.Message) {
	defer func() { _ = recover() }() // only a generated message knows its type when it is nil
	d := none.ProtoReflect().Descriptor()
	f.name = strings.TrimPrefix(string(d.FullName()), string(d.ParentFile().Package())+".")
	f.message, f.descriptor = none.ProtoReflect().Type(), d
}

func (f *coder) NewDecoder() (framing.Decoder, error) { return f, f.check(false) }
func (f *coder) NewEncoder() (framing.Encoder, error) { return f, f.check(true) }

// Extension is not .binpb, which readers take for one message.
func (*coder) Extension() string { return ".pb" }

func (f *coder) check(writing bool) error {
	switch {
	case f.message == nil:
		return fmt.Errorf("%v is no generated Protobuf message: use a pointer to one", f.values)
	case writing && f.registry != nil && f.registry.Register:
		return errors.New("format.Registry.Register is for Avro only: unset it, and register the .proto file yourself")
	}
	return f.registry.Check(writing)
}

// compare returns how the message of the type's name in a registered schema fits the type.
func (f *coder) compare(ctx context.Context, found registry.Schema, writing bool) (c *comparison, err error) {
	texts, err := f.registry.Texts(ctx, found, sr.TypeProtobuf)
	c = &comparison{schema: schema{}, writing: writing, seen: map[[2]any]bool{}, limits: limits{}}
	for i := 0; i < len(texts) && err == nil; i++ {
		c.file, err = c.add(texts[i])
	}
	switch earlier := rules.FromContext(ctx).ResolvesWholeSchemas(); {
	case err != nil || earlier && !writing:
	case c.file.indexes(f.name) == nil:
		err = fmt.Errorf("it has no message %s", f.name)
	case !earlier:
		err = c.message(c.schema[within(c.file.full, f.name)], f.descriptor)
	}
	return c, err
}

// resolve returns the comparison for an id, if the source can read its message.
func (f *coder) resolve(ctx context.Context, id registry.Key) (*comparison, error) {
	found, err := f.registry.Schema(ctx, id)
	if err != nil {
		return nil, err
	}
	c, err := f.compare(ctx, found, false)
	if err != nil {
		names := []string{string(f.descriptor.Name())}
		if len(c.seen) > 0 { // it has the message
			names = nil
		}
		return nil, f.registry.Foreign(ctx, id, found, names, fmt.Errorf("it cannot be read as %v: %w", f.values, err))
	}
	if rules.FromContext(ctx).ResolvesWholeSchemas() {
		return c, nil
	}
	return c, f.registry.CheckReading(ctx, id, found, c.lacks, func(string) bool { return true }) // unknown fields are kept
}

// findTarget returns the comparison for the version under which a sink writes.
func (f *coder) findTarget(ctx context.Context, _ registry.Key) (*comparison, error) {
	all := map[int]*comparison{}
	found, err := f.registry.Newest(ctx, func(s registry.Schema) (bool, error) {
		c, err := f.compare(ctx, s, true)
		all[s.ID] = c
		return err == nil && len(c.limits) == 0 && !c.renamed, err
	})
	c := all[found.ID]
	if err == nil {
		c.prefix, err = new(sr.ConfluentHeader).AppendEncode(nil, found.ID, c.file.indexes(f.name))
	}
	return c, err
}

func (f *coder) Decode(ctx context.Context, header, record []byte, v any) error {
	body := record
	var limited limits
	if outlines := f.outlines; f.registry != nil {
		if rules.FromContext(ctx).ResolvesWholeSchemas() {
			outlines, header = f.earlier, nil
		}
		from, rest, err := outlines.Of(ctx, header, record)
		if err != nil {
			return err
		}
		message, rest, err := from.file.at(rest)
		if err != nil {
			return err
		}
		if message.name != f.name {
			return fmt.Errorf("the record is a message %.200s, and the source reads %s", message.name, f.name)
		}
		if limited = from.limits; header == nil {
			body = rest
		}
	}
	m := f.message.New().Interface()
	if err := (proto.UnmarshalOptions{RecursionLimit: maxDepth}).Unmarshal(body, m); err != nil {
		if f.registry == nil && len(record) > 5 && record[0] == 0 {
			return errors.New("the record begins with the byte 0, as no message does: " +
				"if it is in the wire format of a schema registry, use protobuf.Registered")
		}
		return fmt.Errorf("%s%s", f.place(body, len(record)-len(body)), wording(err))
	}
	f.set(v, m)
	return limited.check(f.descriptor, body)
}

// place names the first field of a message that cannot be decoded, which the library does not.
func (f *coder) place(body []byte, at int) string {
	for len(body) > 0 {
		number, _, _ := protowire.ConsumeTag(body)
		_, _, size := protowire.ConsumeField(body)
		alone := proto.UnmarshalOptions{RecursionLimit: maxDepth, AllowPartial: true}
		if size < 0 || alone.Unmarshal(body[:size], f.message.New().Interface()) != nil {
			if field := f.descriptor.Fields().ByNumber(number); field != nil {
				return fmt.Sprintf("field %s, byte %d: ", field.Name(), at+1)
			}
			return fmt.Sprintf("byte %d: ", at+1)
		}
		body, at = body[size:], at+size
	}
	return ""
}

// wording returns the text of an error without the prefix, which the library varies on purpose from
// one build to the next. A replay must give the same dead letter.
func wording(err error) string {
	return strings.TrimLeft(strings.TrimPrefix(err.Error(), "proto:"), " \u00a0")
}

func (f *coder) Append(ctx context.Context, dst []byte, v any) ([]byte, error) {
	m := f.get(v)
	if !m.ProtoReflect().IsValid() {
		return dst, errors.New("the message is nil")
	}
	var limited limits
	if key := (registry.Key{}); f.registry != nil {
		if rules.FromContext(ctx).ResolvesWholeSchemas() {
			key.ID = 1
		}
		to, err := f.target.Get(ctx, key)
		if err == nil {
			err = f.lookout.Check(ctx, f.registry)
		}
		if err != nil {
			return dst, err
		}
		dst, limited = append(dst, to.prefix...), to.limits
	}
	out, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, m)
	if err != nil {
		return dst, fmt.Errorf("write as Protobuf: %s", wording(err))
	}
	return out, limited.check(f.descriptor, out[len(dst):])
}

func (f *coder) AppendKey(dst []byte, v any) ([]byte, error) {
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, f.get(v))
}
