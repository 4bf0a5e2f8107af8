package s3

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/bucket"
	"github.com/askback/askback/internal/connector/parts"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/stream"
)

// An Option changes what Write does.
type Option func(*options)

type options struct {
	config    Config
	address   string
	staging   string // "": see locate
	roll      parts.Roll
	levels    []parts.Level
	extension *string // nil: the format's
	gzip      bool
	runtime   sink.Options

	longestPatience time.Duration // see output.Patience

	probed atomic.Int32 // the conditions of the store, once a task has found them
	warned sync.Map     // the texts of warnOnce
}

// Roll ends a part when the records of all its folders have n bytes, before any compression: 128 MiB by
// default, and 4 GiB at most. A task takes up to three times as much room in the temporary directory.
func Roll(n int64) Option { return func(o *options) { o.roll.Bytes = n } }

// RollEvery ends a part when its first record has waited for d, also if no further value comes; a minute by
// default. The time counts across restarts. A drain, a savepoint that is asked for, and the end of the input end the part at once.
func RollEvery(d time.Duration) Option { return func(o *options) { o.roll.Every = d } }

// FolderByTime writes each value into the folder of its time:
//
//	s3.FolderByTime("dt=2006-01-02/hour=15", time.UTC, func(o Order) time.Time { return o.At })
//
// The layout is that of package time. time.Local is refused, since it differs between machines. A late value
// goes to the folder of its own time, in a new object. The zero time is an error of its value. V is the type of
// the sink's values. Several options for folders nest in their order.
func FolderByTime[V any](layout string, zone *time.Location, at func(V) time.Time) Option {
	return addLevel(parts.ByTime(layout, zone, at))
}

// FolderBy is FolderByTime for a text of the value: its folder is key=text, escaped as Hive does. A Parquet file
// leaves out a column of that name and value, which readers take from the folder.
func FolderBy[V any](key string, text func(V) string) Option {
	return addLevel(parts.ByText(key, text))
}

func addLevel(l parts.Level) Option { return func(o *options) { o.levels = append(o.levels, l) } }

// Extension ends each key with ext, such as ".ndjson", and not with that of the format.
func Extension(ext string) Option { return func(o *options) { o.extension = &ext } }

// Gzip compresses each object, and adds .gz to its key. It is for formats of text.
func Gzip() Option { return func(o *options) { o.gzip = true } }

// Staging keeps the sink's position, and its records until they are published, below an address of the same store:
// s3://bucket/folder. Jobs and sinks of different names may share one. The default is _askback/PREFIX/_jobs in the
// sink's bucket. Choose another one for a table at the root of its bucket, or in a bucket that retains all versions.
func Staging(address string) Option { return func(o *options) { o.staging = address } }

// AtLeastOnce has a restored task write again what no snapshot covers, whatever position the bucket has.
// The sink then also works on a store without conditional writes.
func AtLeastOnce() Option { return func(o *options) { o.runtime.AtLeastOnce = true } }

// TakeOver lets a run that begins afresh write where an earlier run of its name has. It writes all its own
// values, and the earlier run cannot be resumed. The default is bolt.ErrOutputExists, even if the objects of that run
// have been removed. TakeOver also lets a job continue without records that it has staged and cannot find.
func TakeOver() Option { return func(o *options) { o.runtime.TakeOver = true } }

// Write returns a sink that writes each value exactly once to objects below a prefix, s3://bucket/prefix.
//
// A task gathers its values to a part, which becomes one object in each folder for which it has values:
// FOLDER/part-NUMBER-TASK-RANDOM.EXTENSION. An object appears whole, and never changes. Until then its
// records are staged beside the sink's position, outside the prefix: see Staging.
func Write[T any](c Config, f format.Format[T], prefix string, opts ...Option) stream.Sink[T] {
	o := newOptions(c, prefix, opts)
	return newWriter[T](func() stream.Writer[T] {
		w := &writer[T]{address: prefix}
		w.core = newCore(o, func() (r parts.Framer, err error) {
			if f == nil {
				return r, fmt.Errorf("sink %s: the format is nil", prefix)
			}
			if w.folders, err = parts.FoldersOf[T](o.levels, prefix); err != nil {
				return r, err
			}
			if w.encoder, err = f.NewEncoder(); err != nil {
				return r, err
			}
			return parts.NewFramer(f, w.encoder, prefix)
		})
		w.writerMethods = w.core
		return w
	})
}

func newOptions(c Config, prefix string, opts []Option) *options {
	// Each commit costs two requests, and nobody sees it.
	o := &options{config: c, address: prefix, runtime: sink.Options{Interval: time.Second}}
	o.roll = parts.Roll{Bytes: 128 << 20, Every: time.Minute}
	o.longestPatience = 20 * time.Second
	for _, opt := range opts {
		opt(o)
	}
	declare(prefix, o.staging)
	return o
}

func newCore(o *options, derive func() (parts.Framer, error)) *sink.Writer {
	var core *sink.Writer
	core = sink.NewWriter(func(task bolt.Task) (sink.Conn, error) {
		b, prefix, err := o.config.open(o.address)
		if err != nil {
			return nil, err
		}
		out := &output{options: o, bucket: b, prefix: prefix, task: task, writer: core}
		if out.staging, err = out.chosenStaging(); err != nil {
			return nil, fmt.Errorf("sink %s: %w", o.address, err)
		}
		if out.framer, err = derive(); err != nil {
			return nil, err
		}
		if out.form, err = o.formOf(&out.framer, prefix); err != nil {
			return nil, fmt.Errorf("sink %s: %w", o.address, err)
		}
		return out, nil
	}, o.runtime)
	return core
}

// formOf checks the options.
func (o *options) formOf(r *parts.Framer, prefix string) (form, error) {
	f := form{Extension: r.Extension, Header: r.Header, Gzip: o.gzip, Packer: packerOf(r)}
	if o.extension != nil {
		f.Extension = *o.extension
	}
	switch {
	case o.roll.Bytes < 1 || o.roll.Bytes > 4<<30:
		return f, fmt.Errorf("Roll(%d): give 1 byte to 4 GiB", o.roll.Bytes)
	case o.roll.Every <= 0:
		return f, fmt.Errorf("RollEvery(%v): give a positive time", o.roll.Every)
	case !parts.ValidExtension.MatchString(f.Extension) || len(f.Extension) > 32:
		return f, fmt.Errorf(`the extension is %q: give a dot and a few letters or digits, such as ".csv"`, f.Extension)
	case o.gzip && (r.Packer != nil || r.Merger != nil):
		return f, errors.New("other programs cannot read this format with Gzip around it: leave that out")
	case len(prefix) > maxFolder/2 || strings.Contains(prefix, "*"):
		return f, fmt.Errorf("give a prefix of at most %d bytes, without a star", maxFolder/2)
	}
	return f, bucket.CheckPrefix(prefix)
}

type newWriter[T any] func() stream.Writer[T]

// New implements stream.Sink.
func (f newWriter[T]) New() stream.Writer[T] { return f() }

type writerMethods interface {
	sink.Methods
	stream.Identifier
	bolt.Finisher
	savepoint.Stager
}

// A writer is the typed shell of a sink.Writer.
type writer[T any] struct {
	writerMethods
	core    *sink.Writer
	address string
	encoder format.Encoder[T]
	folders []parts.Folder[T]
	value   T // here, so that its address costs no allocation
}

// Write implements stream.Writer. It encodes also a value that it skips: one that was refused before must be given up again.
func (w *writer[T]) Write(ctx context.Context, v T) error {
	conn, err := w.core.Ready(ctx)
	if err != nil {
		return err
	}
	out := conn.(*output)
	out.folder, w.value = out.folder[:0], v
	for _, level := range w.folders {
		if out.folder, err = level(out.folder, v); err != nil {
			return err
		}
	}
	if out.framer.Record, err = w.encoder.Append(ctx, out.framer.Record[:0], &w.value); err != nil {
		return err
	}
	return out.add(w.core)
}
