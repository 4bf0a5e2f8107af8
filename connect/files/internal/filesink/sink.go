package filesink

import (
	"context"
	"os"
	"reflect"
	"time"

	"github.com/askback/askback/internal/connector/parts"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored/rules"
)

// An Option changes what a sink does.
type Option func(*Options)

// Options are the settings of a sink. Its tasks share them.
type Options struct {
	single    bool
	roll      parts.Roll
	levels    []parts.Level // of folders, from the top
	extension *string       // nil: the format's, if wanted
	extend    bool          // FormatExtension was given
	rules     rules.Rules   // of the task
	unwritten error         // names the fields that the default format does not write; may be nil
	json      bool
	format    any // a func(dst []byte, v V) []byte; nil: the default
	buffer    int // bytes that are gathered for one write
	fsync     func(*os.File) error
	noAttr    bool                     // for tests: the directory takes no extended attributes
	noLinks   bool                     // for tests: the directory takes no symbolic links
	step      func(doing string) error // for tests; see try
}

// Single is files.Single.
func Single() Option { return func(o *Options) { o.single = true } }

// Roll is files.Roll.
func Roll(n int64) Option { return func(o *Options) { o.roll.Bytes = n } }

// RollEvery is files.RollEvery.
func RollEvery(d time.Duration) Option { return func(o *Options) { o.roll.Every = d } }

// FormatExtension is files.FormatExtension.
func FormatExtension() Option { return func(o *Options) { o.extend, o.extension = true, nil } }

// Extension is files.Extension.
func Extension(ext string) Option { return func(o *Options) { o.extension = &ext } }

// JSON is files.JSON.
func JSON() Option { return func(o *Options) { o.json = true } }

// Format is files.Format.
func Format[V any](f func(dst []byte, v V) []byte) Option {
	return func(o *Options) { o.format = f }
}

// OptionsOf applies options to the defaults.
func OptionsOf(opts []Option) Options {
	o := Options{buffer: 64 << 10, fsync: (*os.File).Sync}
	for _, opt := range opts {
		opt(&o)
	}
	return o
}

// A Writer makes records of the values of one task, and adds them to its output.
type Writer[V any] struct {
	out    *output
	format formatter[V]                             // of a line
	encode func(context.Context, V) ([]byte, error) // else, of a record with its framing
	line   []byte
	levels []func(dst []byte, v V) ([]byte, error) // each appends the folder of a value
	folder []byte
}

// Methods returns the rest of what a task calls.
func (w *Writer[V]) Methods() sink.Staging { return w.out }

// Path returns the path of the sink.
func (w *Writer[V]) Path() string { return w.out.path }

// OfValues returns a task's writer of files.Sink, or of files.Bolt if V is tuple.Tuple.
func OfValues[V any](path string, o Options) *Writer[V] {
	derive, ofTuples := any(tupleFormatter).(func(*Options) (formatter[V], error))
	if !ofTuples {
		derive = formatterOf[V]
	}
	out := &output{Options: o, path: path}
	w := &Writer[V]{out: out}
	out.derive = func() (err error) {
		if w.format, err = derive(&out.Options); err != nil {
			return err
		}
		switch t := reflect.TypeFor[V](); {
		case o.format != nil:
			out.code = codeOf(o.format)
			return w.layOut(".txt", nil)
		case o.json:
			return w.layOut(".jsonl", nil)
		case t.Kind() == reflect.Struct:
			return w.layOut(".tsv", exportedNames(t))
		}
		return w.layOut(".tsv", nil)
	}
	return w
}

func exportedNames(t reflect.Type) (names []string) {
	for _, f := range reflect.VisibleFields(t) {
		if f.IsExported() {
			names = append(names, f.Name)
		}
	}
	return names
}

// Write adds a record.
func (w *Writer[V]) Write(ctx context.Context, v V) (err error) {
	if err := w.out.accept(ctx); err != nil {
		return err
	}
	w.folder = w.folder[:0]
	for _, level := range w.levels {
		if w.folder, err = level(w.folder, v); err != nil {
			return err
		}
	}
	if w.encode != nil {
		w.line, err = w.encode(ctx, v)
	} else if w.line, err = w.format(w.line[:0], v); err == nil {
		w.line = append(w.line, '\n')
	}
	if err != nil {
		return err
	}
	return w.out.add(w.folder, w.line)
}
