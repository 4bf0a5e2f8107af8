package rules

import "context"

// ResolvesWholeSchemas reports whether each record of a registered schema is a bad one if that schema cannot be read as
// a whole. In release 0.2 it was, also if Avro's writer had only added a symbol or made a field optional. That release
// took the unit of a time from the reader's schema, read any branch of a union into any struct, and compared no fields of
// Protobuf messages. It looked up all ids in the default context of a registry, and read no rules there.
func (r Rules) ResolvesWholeSchemas() bool { return r.upTo(Sixth) }

// AvroBytesHaveLength reports whether a registered value whose whole Avro schema is "bytes" is read and written with
// its length in front, as by default up to release 0.4.
func (r Rules) AvroBytesHaveLength() bool { return r.upTo(Eighth) }

type contextKey struct{}

// NewContext returns the context for calls under some rules. It is for formats, which see no bolt.Task.
func NewContext(ctx context.Context, r Rules) context.Context {
	return context.WithValue(ctx, contextKey{}, r)
}

// FromContext returns the rules of a call. Outside of a task they are the latest.
func FromContext(ctx context.Context) Rules {
	r, _ := ctx.Value(contextKey{}).(Rules)
	return r
}
