package files

import (
	"context"
	"os"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/parts"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

// An Option changes what Sink and Bolt do.
type Option func(*options)

type options struct {
	single    bool
	roll      int64
	every     time.Duration
	levels    []parts.Level     // of folders, from the top
	extension *string           // nil: the format's, if wanted
	extend    bool              // FormatExtension was given
	warn      func(text string) // see watchTabs; nil until the task is prepared
	warned    *atomic.Bool      // by any task of this process
	unwritten error             // names the fields that the default format does not write; may be nil
	json      bool
	format    any // a func(dst []byte, v V) []byte; nil: the default
	buffer    int // bytes that are gathered for one write
	fsync     func(*os.File) error
	noAttr    bool                     // for tests: the directory takes no extended attributes
	step      func(doing string) error // for tests; see try
}

// Single makes one file of the whole output, which appears when the input has ended and replaces a file of that name.
// If the sink has several tasks, each makes one.
func Single() Option { return func(o *options) { o.single = true } }

// Roll keeps writing to a part until it has at least n bytes. The default is 0: each snapshot ends a part.
func Roll(n int64) Option { return func(o *options) { o.roll = n } }

// RollEvery ends a part at the first snapshot after its first line has waited for d, also if no further value comes. The
// time counts across restarts. A drain or a savepoint ends the part at once, but a restore point does not. With Roll,
// the limit that is reached first counts.
func RollEvery(d time.Duration) Option { return func(o *options) { o.every = d } }

// FormatExtension ends the name of each file with the extension of its format, as in path.00000001.csv. For Sink and Bolt
// that is .tsv, .jsonl with JSON, and .txt with Format. For Write, the encoder or else the format tells it by a method
// Extension() string.
func FormatExtension() Option { return func(o *options) { o.extend, o.extension = true, nil } }

// Extension ends the name of each file with ext, such as ".ndjson", or with none if that is "". It changes no content.
func Extension(ext string) Option { return func(o *options) { o.extension = &ext } }

// JSON writes each value as one line of JSON, by the rules of encoding/json. So a []byte is base64 whatever is in it, and what
// reads the file need not guess; a text that people are to read is a string, or written by Format. A tuple becomes an object
// with its fields in their order; bytes and text are the same in a tuple, and are written as text, with U+FFFD for what is not
// UTF-8.
//
// A type of which encoding/json would leave out a part is rejected, such as a struct that embeds a time beside other fields.
func JSON() Option { return func(o *options) { o.json = true } }

// Format sets how a value becomes a line: f appends it to dst, without line feed, and returns the result. For Sink, V is
// the type of its values; for Bolt it is tuple.Tuple. A function for another type fails the sink before it begins.
func Format[V any](f func(dst []byte, v V) []byte) Option {
	return func(o *options) { o.format = f }
}

// Sink returns a typed sink that writes each value as a line to files, exactly once:
//
//	stream.To(totals, "out", files.Sink[Total]("out/words"))
//
// The default line has the exported fields of the struct T, in their order and with tabs between them, those of embedded
// structs among them; a T that is no struct is a line by itself. A []byte and a string are written as they are and
// nothing is escaped in them, a time is in RFC 3339 with nanoseconds, in UTC, and a type with a method AppendText or
// MarshalText is written by that, also behind a pointer; nil is nothing. A struct that has these methods only from an embedded
// field, such as a time, is written field by field. Other fields have no such form, and the topology is rejected with an error
// that names the field; see JSON and Format. The sink warns, once, of a tab or a line break that shifts fields or lines.
//
// The output is a sequence of parts, path.00000001, path.00000002 … Each appears complete, when the snapshot that
// covers it is durable, and never changes again. With several tasks the alias stands before the number
// (path.out.1.00000001). With Single the name is path itself, or path.out.1 with several tasks. After an upgrade
// or a rescale all tasks go on above the highest number, so the numbers of one task may have gaps. FormatExtension,
// FolderByTime and FolderBy change these names.
//
// The directory must exist, and be shared by all machines that may run the task. Files that are being written lie in it
// under names that end in .tmp; a restored task removes those that its predecessors left there. A fresh run refuses to
// add to the parts of an earlier one with bolt.ErrOutputExists. Two operators must not have the same path.
//
// A consumer may take a part away as soon as it has appeared, and must leave alone the files whose names end in .tmp. A task
// notes which part it published last in an extended attribute of the directory; where there are none, in a file
// path.out.0.published.tmp, which stays when the run has ended.
func Sink[T any](path string, opts ...Option) stream.Sink[T] {
	o := optionsOf(opts)
	return newWriter[T](func() *writer[T] { return lineWriter(path, o, formatterOf[T]) })
}

// Bolt returns the factory of the same sink for a topology of rows: each tuple is a line of its values.
//
//	b.Bolt("out", files.Bolt("out/words")).Shuffle("count")
//
// Lists and maps among the values are written as JSON, and nil as nothing.
func Bolt(path string, opts ...Option) func() bolt.Bolt {
	o := optionsOf(opts)
	return func() bolt.Bolt {
		w := lineWriter(path, o, tupleFormatter)
		return &rowWriter{w.out, w}
	}
}

func optionsOf(opts []Option) options {
	o := options{buffer: 64 << 10, fsync: (*os.File).Sync, warned: new(atomic.Bool)}
	for _, opt := range opts {
		opt(&o)
	}
	return o
}

type newWriter[T any] func() *writer[T]

// New implements stream.Sink.
func (f newWriter[T]) New() stream.Writer[T] { return f() }

type writerMethods interface {
	sink.Methods
	bolt.Finisher
	bolt.RenameSafe
}

// A writer is the typed shell of an output; see sink.Methods.
type writer[V any] struct {
	writerMethods
	out    *output
	format formatter[V]                             // of a line
	encode func(context.Context, V) ([]byte, error) // else, of a record with its framing
	line   []byte
	levels []func(dst []byte, v V) ([]byte, error) // each appends the folder of a value
	folder []byte
}

func lineWriter[V any](path string, o options, derive func(*options) (formatter[V], error)) *writer[V] {
	out := &output{options: o, path: path}
	w := &writer[V]{writerMethods: out, out: out}
	out.derive = func() (err error) {
		if w.format, err = derive(&out.options); err != nil {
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
func (w *writer[V]) Write(ctx context.Context, v V) (err error) {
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

// A rowWriter is the sink's bolt of one task.
type rowWriter struct {
	*output
	rows *writer[tuple.Tuple]
}

// Execute adds a line.
func (w *rowWriter) Execute(ctx context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	return w.rows.Write(ctx, t)
}
