package fields

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"

	"github.com/askback/askback/internal/stored"
)

// A fixed value is a function, an error or a regular expression. Unlike a handle it decides what the code does, so
// another one in its place is state. That state can be saved if the baseline has the new value somewhere, or if it is
// a regular expression.

var (
	errorType  = reflect.TypeFor[error]()
	regexpType = reflect.TypeFor[*regexp.Regexp]()
)

func isFixed(t reflect.Type) bool {
	return t == errorType || t == regexpType || t.Kind() == reflect.Func && !mayEndHandle(t)
}

// mayEndHandle reports whether a function looks like the cancel, close or stop that comes with a connection.
func mayEndHandle(t reflect.Type) bool {
	if t.NumIn() > 0 {
		return t.String() == "context.CancelCauseFunc"
	}
	return t.NumOut() == 0 || t.Out(0) == errorType || t.Out(0).Kind() == reflect.Bool
}

// fixed compares a fixed value.
func (d *differ) fixed(v reflect.Value, t *info, n *node) bool {
	ref := referenceOf(v)
	_, anchored := d.anchors[ref]
	switch {
	case ref == n.ref:
		return false
	case anchored:
	case t.Type == errorType && isOfHandle(v):
		return false
	case t.Kind() == reflect.Func && n.ref.at == nil && (n.code == 0 || n.code == v.Pointer()):
		n.code = v.Pointer() // a function that is set on first use, and stays, will be set again
		return false
	}
	return d.replace(v, t)
}

// isOfHandle reports whether an error tells of a connection or a file, which a restored task opens anew.
func isOfHandle(v reflect.Value) bool {
	err, _ := v.Interface().(error)
	return errors.As(err, new(interface{ Timeout() bool }))
}

// pattern writes a fixed value that the baseline does not have. The text of a regular expression that prefers the
// longest match does not tell its syntax.
func (e *encoder) pattern(v reflect.Value, t *info) {
	if t.Type != regexpType || v.Elem().FieldByName("longest").Bool() {
		e.fail(fmt.Errorf("has changed, and holds a value of type %v, which cannot be saved: "+
			"keep a text or a number that stands for it; %s", t.Type, orTag))
		return
	}
	start := len(e.out)
	e.out = stored.AppendText(append(e.out, tagString), v.Interface().(*regexp.Regexp).String())
	e.noteCopy(t, e.out[start:])
}

// pattern reads a regular expression.
func (d *decoder) pattern(v reflect.Value) {
	text := string(d.Text())
	if d.patterns[text] == nil {
		compiled, err := regexp.Compile(text)
		if err != nil {
			d.Fail()
			return
		}
		d.patterns[text] = compiled
	}
	v.Set(reflect.ValueOf(d.patterns[text]))
}
