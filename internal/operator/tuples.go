package operator

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/tuple"
)

// Fields returns those of the tuples that carry values; an error if these cannot be encoded.
func (t *Type) Fields() ([]string, error) {
	c, err := codec.Exact(t.Type)
	if err != nil {
		return nil, err
	}
	return c.Fields(), nil
}

// take makes the function that decodes tuples with these fields and pushes the values.
func (t *Type) take(f *tuple.Fields, to Push, x *Instance, toExact bool) (func(tuple.Tuple) error, error) {
	if t.dead != nil {
		return t.takeDead(f, to, x.rules)
	}
	r, err := t.reader(f, x, toExact)
	if err != nil {
		return nil, err
	}
	v := t.Make() // one for all: there is no allocation per tuple
	return func(t tuple.Tuple) error {
		if err := r.Decode(t, pointer(v)); err != nil {
			return err
		}
		to.At(v)
		return nil
	}, nil
}

// reader returns one for the goroutine of a task. Its strings share blocks unless the task's state could keep one.
func (t *Type) reader(f *tuple.Fields, x *Instance, toExact bool) (*codec.FormReader, error) {
	c, err := FormUnder(x.rules, t.Type, toExact)
	if t.ofRows {
		c, err = codec.OfRows(t.Type)
	}
	if err != nil {
		return nil, err
	}
	f, err = t.respelled(f)
	if err != nil {
		return nil, err
	}
	r, err := c.Bind(f)
	if err == nil {
		r.Use(&codec.Strings{Blocks: x.task != nil && !(*keyed.Store)(x.task.State()).HoldsText()})
	}
	return r, err
}

// Dead returns the type of the dead letters of t. Letters is that of Dead[T].
func (t *Type) Dead(letters *Type) *Type { return &Type{Type: letters.Type, Set: letters.Set, dead: t} }

// takeDead is take for dead letters: t is the type of Dead[T], and they have the fields id, error and tuple.
func (t *Type) takeDead(f *tuple.Fields, to Push, under rules.Rules) (func(tuple.Tuple) error, error) {
	letters, err := t.dead.Tuples(under)
	if err != nil {
		return nil, err
	}
	id, reason, value := f.Index("id"), f.Index("error"), f.Index("tuple")
	if id < 0 || reason < 0 || value < 0 {
		return nil, fmt.Errorf("stream: the stream of dead letters has the fields %v", f)
	}
	d := t.Make()
	head, v := As[deadHead](d), Field(d, t.Field(2).Offset)
	return func(t tuple.Tuple) error {
		*head = deadHead{t.String(id), t.String(reason)}
		if err := letters.Decode(t.Bytes(value), pointer(v)); err != nil {
			return err
		}
		to.At(d)
		return nil
	}, nil
}

// Letters returns the function that pushes a value of t as a dead letter, of the type letters.
func (t *Type) Letters(letters *Type, to Push) func(id, reason string, v Ref) {
	d := letters.Make()
	value := Field(d, letters.Field(2).Offset)
	return func(id, reason string, v Ref) {
		*As[deadHead](d) = deadHead{id, reason}
		t.Set(value, v)
		to.At(d)
	}
}

// A deadHead is what each Dead begins with.
type deadHead struct{ id, reason string }

// FormUnder returns the form in which values of a type travel under some rules. ToExact tells that
// they go to a sink that got the offsets of times, and empty bytes that are not nil, under the rules
// of format 2, when no other step did.
func FormUnder(r rules.Rules, t reflect.Type, toExact bool) (*codec.Form, error) {
	switch {
	case r.KeepsValuesExact():
		return codec.Exact(t)
	case toExact && !r.FlattensValuesForSinks():
		return codec.WithOffsets(t)
	}
	return codec.For(t)
}

// summary renders a value for an error of a step. It is called for a value that failed, and may be slow.
func (t *Type) summary(v Ref) string {
	encoded, err := t.encoded(v)
	if err == nil {
		return encoded.Summary(maxSummary)
	}
	if errors.As(err, new(*codec.DynamicError)) { // package fmt would follow a map that contains itself
		return "of type " + t.String()
	}
	return fmt.Sprintf("%.*v", maxSummary, reflected(t.Type, v))
}

// maxSummary bounds the text of a value in an error, in bytes.
const maxSummary = 512

// Tuples returns how values are written as tuples outside of a stream, under some rules.
func (t *Type) Tuples(under rules.Rules) (*codec.Tuples, error) {
	c, err := FormUnder(under, t.Type, false)
	if err != nil {
		return nil, err
	}
	return c.Tuples()
}

// encoded returns a value as a tuple.
func (t *Type) encoded(v Ref) (tuple.Tuple, error) {
	tuples, err := t.Tuples(rules.Latest)
	if err != nil {
		return tuple.Tuple{}, err
	}
	b, err := tuples.Encode(pointer(v))
	if err != nil {
		return tuple.Tuple{}, err
	}
	return tuple.Parse(tuples.Fields, b)
}

// A LastRow is a sink of rows that keeps the last one's bytes.
type LastRow []byte

// Take implements the sink of a tuple.Row.
func (k *LastRow) Take(r *tuple.Row) error {
	*k = append((*k)[:0], r.Encoded()...)
	return nil
}
