package kafka

import (
	"context"
	"errors"
	"reflect"

	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored/rules"
)

// WithKey is Producer.Key for keys in a format, and returns the sink. A key that is nil, such as a
// pointer or a []byte, leaves its record without one. With a schema registry, give the format a
// Subject of its own, usually "TOPIC-key".
//
//	kafka.WithKey(kafka.Sink(config, values, "orders"), format.JSON[ID](), func(o Order) ID { return o.ID })
//
// If the format's encoders are no format.KeyEncoder, one task of the sink writes all keys.
func WithKey[K, T any](sink *Producer[T], f format.Format[K], key func(T) K) *Producer[T] {
	sink.key = func(rules.Rules) (keyEncoder[T], error) {
		if f == nil || key == nil {
			return nil, errors.New("its format or its function is nil: give both to WithKey")
		}
		e, err := f.NewEncoder()
		k := &formattedKey[K, T]{of: key, encoder: e}
		k.offline, _ = e.(format.KeyEncoder[K])
		return k, err
	}
	return sink
}

// NewKey implements stream.KeyedSink.
func (p *Producer[T]) NewKey() func(dst []byte, v T) []byte {
	if p.key == nil && p.partition != nil { // senders do not know the number of partitions
		return func(dst []byte, _ T) []byte { return append(dst, 0) }
	}
	if p.key == nil {
		return nil
	}
	keys, err := p.key(rules.Latest)
	if err != nil { // the topology is refused
		return nil
	}
	value := new(T)
	return sink.SteadyKey(func(dst []byte, v T) []byte {
		*value = v
		if out, keyed := keys.route(append(dst, 0), value); keyed { // a byte more, since the empty key is one
			return out
		}
		return dst
	})
}

// A keyEncoder appends the keys of values, and reports whether there is one.
type keyEncoder[T any] interface {
	append(ctx context.Context, dst []byte, v *T) (out []byte, keyed bool, err error)
	// route appends the same bytes for the same key, without I/O.
	route(dst []byte, v *T) (out []byte, keyed bool)
}

// A textKey is that of Producer.Key.
type textKey[T any] struct {
	of    func(T) string
	nulls bool
}

func (k textKey[T]) append(_ context.Context, dst []byte, v *T) ([]byte, bool, error) {
	out, keyed := k.route(dst, v)
	return out, keyed, nil
}

func (k textKey[T]) route(dst []byte, v *T) ([]byte, bool) {
	key := k.of(*v)
	return append(dst, key...), key != "" || !k.nulls || !k.passesNull(v)
}

// passesNull reports whether v is a Record without a key, whose key the function returns. A string
// cannot be null, so we show the function the same record with a key. To take each empty string for
// null would scatter the values of a key that is empty, and a compacted topic would refuse them.
func (k textKey[T]) passesNull(v *T) (passes bool) {
	r, is := any(v).(interface{ keyField() *[]byte })
	if !is {
		return false
	}
	defer func() { _ = recover() }() // a function that parses the key does not return it as it is
	key := r.keyField()
	if *key != nil {
		return false
	}
	defer func() { *key = nil }()
	*key = someKey
	return k.of(*v) == string(someKey)
}

var someKey = []byte("k")[:1:1]

func (r *Record[T]) keyField() *[]byte { return &r.Key }

// A formattedKey is that of WithKey.
type formattedKey[K, T any] struct {
	of      func(T) K
	encoder format.Encoder[K]
	offline format.KeyEncoder[K] // may be nil
	key     K                    // here, so that it is not allocated for each record
}

// take computes the key of a value, and reports whether there is one.
func (k *formattedKey[K, T]) take(v *T) bool {
	k.key = k.of(*v)
	switch key := reflect.ValueOf(&k.key).Elem(); key.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface:
		return !key.IsNil()
	}
	return true
}

func (k *formattedKey[K, T]) append(ctx context.Context, dst []byte, v *T) ([]byte, bool, error) {
	if !k.take(v) {
		return dst, false, nil
	}
	out, err := k.encoder.Append(ctx, dst, &k.key)
	return out, true, err
}

func (k *formattedKey[K, T]) route(dst []byte, v *T) ([]byte, bool) {
	if keyed := k.take(v); !keyed || k.offline == nil {
		return dst, keyed
	}
	out, err := k.offline.AppendKey(dst, &k.key)
	return out, err == nil // else any task will refuse the value
}
