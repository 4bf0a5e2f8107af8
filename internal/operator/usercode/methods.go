package usercode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
)

// A role is the optional methods of one kind of user code.
type role struct {
	name    string
	methods []reflect.Type // interfaces
	foreign []foreign
}

// A foreign is a method of another role, or of Storm. Beside the method that replaces it, it is a helper of that.
type foreign struct {
	name, instead string
	remedy        string // if there is no such method
}

type (
	saver      interface{ Snapshot() ([]byte, error) }
	loader     interface{ Restore(data []byte) error }
	committer  interface{ Commit() error }
	identifier interface{ Identify(id msgid.ID) }
)

var ofSinks = []reflect.Type{
	reflect.TypeFor[bolt.Preparer](), reflect.TypeFor[bolt.Ticker](), reflect.TypeFor[bolt.Finisher](),
	reflect.TypeFor[bolt.Snapshotter](), reflect.TypeFor[committer](), reflect.TypeFor[io.Closer](),
}

const inBolt = "do that in a bolt or a later step"

var (
	bolts = role{
		name: "bolt",
		methods: append(slices.Clip(ofSinks),
			reflect.TypeFor[bolt.WatermarkHandler](), reflect.TypeFor[bolt.IdleHandler]()),
		foreign: []foreign{
			{name: "Open", instead: "Prepare"},
			{name: "Cleanup", instead: "Close"}, {name: "CleanUp", instead: "Close"},
		},
	}
	writers = role{
		name:    "writer",
		methods: append(slices.Clip(ofSinks), reflect.TypeFor[identifier]()),
		foreign: append(slices.Clip(bolts.foreign),
			foreign{name: "HandleWatermark", remedy: "do that in a Process with timers before the sink"},
			foreign{name: "HandleIdle", remedy: "do that in a step with CloseIdle before the sink"}),
	}
	spouts = role{
		name: "spout or reader",
		methods: []reflect.Type{
			reflect.TypeFor[spout.Opener](), reflect.TypeFor[spout.Acker](), reflect.TypeFor[spout.Releaser](),
			reflect.TypeFor[spout.Pacer](), reflect.TypeFor[io.Closer](),
		},
		foreign: []foreign{
			{name: "Prepare", instead: "Open"},
			{name: "Cleanup", instead: "Close"}, {name: "CleanUp", instead: "Close"},
			{name: "Activate", instead: "Open"}, {name: "Deactivate", instead: "Close"},
			{name: "Snapshot", remedy: "keep the state in Position and Seek"},
			{name: "Restore", remedy: "keep the state in Position and Seek"},
			{name: "Commit", instead: "Release"}, {name: "Tick", remedy: inBolt}, {name: "Finish", instead: "Close"},
		},
	}
)

// BoltMethods returns an error for each method of a bolt that would never be called. Ticks and idles report whether
// its operator declares Tick and CloseIdle.
func BoltMethods(b any, ticks, idles bool) error {
	if !OfUser(b) {
		return nil
	}
	_, both := b.(positioned)
	errs := append(bolts.check(b, both), incomplete(b))
	errs = append(errs, bolts.hidden(b, reflect.TypeFor[bolt.Bolt]())...)
	if _, has := b.(bolt.Ticker); has && !ticks {
		errs = append(errs, never(b, "Tick", "its operator has no interval: declare one with Tick(interval)"))
	}
	if _, has := b.(bolt.IdleHandler); has && !idles {
		errs = append(errs, never(b, "HandleIdle", "its operator does not ask for that: declare CloseIdle()"))
	}
	return errors.Join(errs...)
}

// WriterMethods is BoltMethods for the writer of a typed sink.
func WriterMethods(w any, ticks bool) error {
	if !OfUser(w) {
		return nil
	}
	_, isBolt := w.(bolt.Bolt)
	_, isSpout := w.(positioned)
	errs := append(writers.check(w, isBolt || isSpout), incomplete(w))
	if _, has := w.(bolt.Ticker); has && !ticks {
		errs = append(errs, never(w, "Tick", "its sink has no interval: call Tick(interval) on the result of To"))
	}
	return errors.Join(errs...)
}

// SourceMethods is BoltMethods for a part of a spout: a spout, a reader, or a bolt that its rows run through.
func SourceMethods(part any) error {
	_, isBolt := part.(bolt.Bolt)
	_, isSpout := part.(positioned)
	switch {
	case !OfUser(part):
	case isSpout:
		_, writes := reflect.TypeOf(part).MethodByName("Write")
		errs := spouts.check(part, isBolt || writes)
		errs = append(errs, spouts.hidden(part, reflect.TypeFor[spout.Spout]())...)
		return errors.Join(errs...)
	case isBolt:
		return BoltMethods(part, false, false)
	}
	return nil
}

func never(v any, method, why string) error {
	return fmt.Errorf("%T has a method %s that is never called, since %s; if it is a helper, rename it", v, method, why)
}

// check returns the errors of the methods of v. A type that also has another role may have the methods of that.
func (r role) check(v any, otherRole bool) (errs []error) {
	t := reflect.TypeOf(v)
	for _, want := range r.wanted() {
		has, ok := signature(t, want.Name)
		_, byValue := t.MethodByName(want.Name)
		switch {
		case !ok && !otherRole:
			if name := r.misnamed(t, want); name != "" {
				errs = append(errs, never(v, name, "its name is wrong: declare it as "+declaration(want)))
			}
		case !ok, has == want.Type && byValue:
		case has == want.Type:
			errs = append(errs, never(v, want.Name, "it has a pointer receiver and the factory returns a value: "+
				"return a pointer"))
		case looksOptional(t, want.Name):
			errs = append(errs, never(v, want.Name, "its signature is wrong: declare it as "+declaration(want)))
		}
	}
	for _, f := range r.foreign {
		if otherRole || !looksOptional(t, f.name) {
			continue
		}
		remedy := f.remedy
		if i := slices.IndexFunc(r.wanted(), func(m reflect.Method) bool { return m.Name == f.instead }); i >= 0 {
			remedy = "declare it as " + declaration(r.wanted()[i])
		}
		if _, replaced := signature(t, f.instead); !replaced {
			errs = append(errs, never(v, f.name, "a "+r.name+" has no such method: "+remedy))
		}
	}
	return errs
}

func (r role) wanted() (all []reflect.Method) {
	for _, i := range r.methods {
		all = slices.AppendSeq(all, i.Methods())
	}
	return all
}

// incomplete returns the error of a bolt or a writer that has only a part of a Snapshotter or a Committer.
func incomplete(v any) error {
	t := reflect.TypeOf(v)
	_, snapshots := signature(t, "Snapshot")
	_, restores := signature(t, "Restore")
	_, saves := v.(saver)
	_, loads := v.(loader)
	_, commits := v.(committer)
	switch {
	case saves && !restores && looksOptional(t, "Snapshot"):
		return never(v, "Snapshot", "it has no Restore([]byte) error: add that")
	case loads && !snapshots && looksOptional(t, "Restore"):
		return never(v, "Restore", "it has no Snapshot() ([]byte, error): add that")
	case commits && !snapshots && !restores && looksOptional(t, "Commit"):
		return never(v, "Commit", "it has no Snapshot and Restore: add them, as bolt.Committer describes")
	}
	return nil
}

// signature returns that of a method of a type, or of a pointer to it, without the receiver.
func signature(t reflect.Type, name string) (_ reflect.Type, ok bool) {
	m := reflect.New(pointee(t)).MethodByName(name)
	if !m.IsValid() {
		return nil, false
	}
	return m.Type(), true
}

func declaration(m reflect.Method) string {
	words := strings.NewReplacer("func", m.Name, "uint8", "byte", "tuple.Emitter", "bolt.Emitter")
	return words.Replace(m.Type.String())
}

// given are the types of what the runtime passes to optional methods, and Storm's configuration.
var given = []reflect.Type{
	reflect.TypeFor[context.Context](), reflect.TypeFor[bolt.Context](), reflect.TypeFor[bolt.Emitter](),
	reflect.TypeFor[bolt.Task](), reflect.TypeFor[time.Time](), reflect.TypeFor[map[string]any](),
	reflect.TypeFor[msgid.ID](),
}

// looksOptional reports whether a type has a method that is meant for the runtime: it takes only what the runtime has,
// and returns at most an error. Any other one is a helper, and so is one of an embedded client or file.
func looksOptional(t reflect.Type, name string) bool {
	m, ok := signature(t, name)
	if !ok || imported(pointee(t), name) {
		return false
	}
	bytes := reflect.TypeFor[[]byte]()
	has := func(other string) bool { _, ok := signature(t, other); return ok }
	takes := given
	switch name {
	case "Snapshot":
		return has("Restore") || m.NumOut() > 0 && m.Out(0) == bytes
	case "Ack", "Fail":
		return has("Ack") && has("Fail") && m.NumIn() == 1
	case "Restore", "Release":
		if name == "Restore" && has("Snapshot") {
			return true
		}
		if takes = append(slices.Clip(given), bytes); !slices.Contains(slices.Collect(m.Ins()), bytes) {
			return false
		}
	case "Commit": // a transaction's is common
		if m.NumIn() > 0 && !has("Snapshot") {
			return false
		}
	case "HandleWatermark", "HandleIdle": // nobody calls a helper so
		return true
	}
	for in := range m.Ins() {
		if !slices.Contains(takes, in) {
			return false
		}
	}
	return m.NumOut() == 0 || m.NumOut() == 1 && m.Out(0) == reflect.TypeFor[error]()
}

// imported reports whether a struct embeds a type of another package that has a method.
func imported(t reflect.Type, name string) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for f := range t.Fields() {
		inner := pointee(f.Type)
		_, byValue := inner.MethodByName(name)
		_, byAddress := reflect.PointerTo(inner).MethodByName(name)
		other := inner.PkgPath() != t.PkgPath()
		if f.Anonymous && (byValue || byAddress) && (other || f.Type == inner && imported(inner, name)) {
			return true
		}
	}
	return false
}
