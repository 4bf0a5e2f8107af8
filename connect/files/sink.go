package files

import (
	"context"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/filesink"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

// An Option changes what Sink and Bolt do.
type Option func(*options)

type options struct{ of []filesink.Option }

func option(of filesink.Option) Option { return func(o *options) { o.of = append(o.of, of) } }

// Single makes one file of the whole output, which appears when the input has ended and replaces a file of that name.
// If the sink has several tasks, each makes one. A deploy cannot change the format of a file that is begun.
func Single() Option { return option(filesink.Single()) }

// Roll keeps writing to a part until it has at least n bytes. The default is 0: each snapshot ends a part.
func Roll(n int64) Option { return option(filesink.Roll(n)) }

// RollEvery ends a part at the first snapshot after its first line has waited for d, also if no further value comes. The
// time counts across restarts. A drain or a savepoint ends the part at once, but a restore point does not. With Roll,
// the limit that is reached first counts.
func RollEvery(d time.Duration) Option { return option(filesink.RollEvery(d)) }

// FormatExtension ends the name of each file with the extension of its format, as in path.00000001.csv. For Sink and Bolt
// that is .tsv, .jsonl with JSON, and .txt with Format. For Write, the encoder or else the format tells it by a method
// Extension() string.
func FormatExtension() Option { return option(filesink.FormatExtension()) }

// Extension ends the name of each file with ext, such as ".ndjson", or with none if that is "". It changes no content.
func Extension(ext string) Option { return option(filesink.Extension(ext)) }

// JSON writes each value as one line of JSON, by the rules of encoding/json. So a []byte is base64 whatever is in it, and what
// reads the file need not guess; a text that people are to read is a string, or written by Format. A tuple becomes an object
// with its fields in their order; bytes and text are the same in a tuple, and are written as text.
// Text that is not UTF-8 is refused.
//
// A type of which encoding/json would leave out a part is rejected, such as a struct that embeds a time beside other fields.
func JSON() Option { return option(filesink.JSON()) }

// Format sets how a value becomes a line: f appends it to dst, without line feed, and returns the result. For Sink, V is
// the type of its values; for Bolt it is tuple.Tuple. A function for another type fails the sink before it begins.
// A value whose line has a line feed is refused.
func Format[V any](f func(dst []byte, v V) []byte) Option { return option(filesink.Format(f)) }

// Sink returns a typed sink that writes each value as a line to files, exactly once:
//
//	stream.To(totals, "out", files.Sink[Total]("out/words"))
//
// The default line has the exported fields of the struct T, in their order and with tabs between them, those of
// embedded structs among them. A backslash, a tab, a line feed and a carriage return in a field are escaped as \\, \t,
// \n and \r, as by PostgreSQL's COPY. A T that is no struct is a line by itself: nothing is escaped in it, and a value
// with a line feed is refused.
//
// A time is in RFC 3339 with nanoseconds, in UTC, and a type with a method AppendText or MarshalText is written by
// that, also behind a pointer; nil is nothing. A struct that has these methods only from an embedded field, such as a
// time, is written field by field. Other fields have no such form, and the topology is rejected with an error that
// names the field; see JSON and Format.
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
	return newWriter[T](func() *filesink.Writer[T] { return filesink.OfValues[T](path, o) })
}

// Bolt returns the factory of the same sink for a topology of rows: each tuple is a line of its values.
//
//	b.Bolt("out", files.Bolt("out/words")).Shuffle("count")
//
// Lists and maps among the values are written as JSON, and nil as nothing. Values are escaped as by Sink, unless
// the tuple has only one.
func Bolt(path string, opts ...Option) func() bolt.Bolt {
	return sink.Bolt(Sink[tuple.Tuple](path, opts...))
}

func optionsOf(opts []Option) filesink.Options {
	var o options
	for _, opt := range opts {
		opt(&o)
	}
	return filesink.OptionsOf(o.of)
}

type newWriter[T any] func() *filesink.Writer[T]

// New implements stream.Sink.
func (f newWriter[T]) New() stream.Writer[T] {
	w := f()
	return &writer[T]{w.Methods(), w}
}

// A writer is the sink of one task. It belongs to this package, since savepoints know a connector by the package of
// its writer.
type writer[V any] struct {
	sink.Staging
	values *filesink.Writer[V]
}

// Write adds a record.
func (w *writer[V]) Write(ctx context.Context, v V) error { return w.values.Write(ctx, v) }
