// Package parquet is the format of Apache Parquet files, for the sources and sinks of files and of object stores. The
// manual is docs/connect/formats.md.
//
// # Limits
//
// A source decodes all columns, and a restarted task decodes its current file again from the start. For each open file
// it holds the footer, and one page and the dictionary of each column. These get half of Go's memory limit, or without
// one a third of the machine's memory: at least 128 MiB, and at most 1 GiB plus 16 times the size of the file. A footer
// may have 128 MiB, and a row 64 MiB. Encrypted files, the codec LZO and the encoding ALP are refused.
//
// # Design
//
// Sources and sinks handle one record at a time, and Parquet stores columns. So a row form of our own stands between
// the two. It begins with a header that has the schema; see rows.go.
//
//	value ── Append ──> row form ── Pack ──> Parquet file ── Unpack ──> row form ── Decode ──> value
//	         write.go               pack.go                  unpack.go              read.go
//
// Only Append and Decode know the Go type (types.go). The package starts no goroutine.
package parquet

import (
	"context"
	"fmt"
	"reflect"

	"github.com/askback/askback/format"
	"github.com/askback/askback/format/internal/framing"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/row"
)

// Format returns the format of Parquet files whose rows are values of the struct T. It is for files, not for messages.
//
// Each exported field is a column. The tag `parquet:"name"` names it, and `parquet:"-"` leaves it out. A pointer or an
// sql.Null type is a column that may be NULL. These options may follow the name:
//
//	date                                                  a time.Time is a day
//	timestamp-millis, timestamp-micros, timestamp-nanos   the unit of a time.Time; by default microseconds
//	duration-millis, duration-micros, duration-nanos      the unit of a time.Duration
//	decimal(18,2)                                         precision and scale; an integer then counts hundredths
//	uuid                                                  a [16]byte is a UUID
//	optional                                              a file that is read may lack the column
//	omitzero, omitempty                                   NULL is read as zero
//
// A struct is a group, a slice a LIST and a map a MAP; a nil slice or map is written as an empty one. A type with
// MarshalText, and a decimal.Decimal without the option decimal, is a STRING. No number is rounded.
//
// A source goes by the file's own unit, if the file has one, also in its ARROW:schema. A timestamp without a zone
// counts as UTC. A source can also read rows into a map[string]any, where a DECIMAL or a UUID is a string.
//
// A file in a folder such as country=DE leaves out its column country, as pandas and pyarrow demand. pandas and polars
// take a folder of digits for a number, so give the folder another name than a column of postcodes.
func Format[T any](opts ...Option) format.Format[T] {
	f := &typed[T]{options: options{compression: "snappy", groupBytes: 64 << 20}}
	for _, opt := range opts {
		opt(&f.options)
	}
	return f
}

// An Option changes how files are written or read.
type Option func(*options)

type options struct {
	compression string
	groupBytes  int

	assumesCalendar bool
}

// Compression sets the codec of the columns: "snappy" (the default), "zstd", "gzip", "lz4", "brotli" or "none".
func Compression(codec string) Option { return func(o *options) { o.compression = codec } }

// RowGroupBytes ends a row group when its rows have n bytes as they are staged: from 1 MiB to 1 GiB, by default 64 MiB.
// A sink holds one row group in memory while it makes a file.
func RowGroupBytes(n int) Option { return func(o *options) { o.groupBytes = n } }

// AssumeCalendar lets a source read a timestamp before 1900, or a date before October 1582, from a file that a Java
// program has written without stating its calendar or zone. Such a row is otherwise a bad record, since older programs
// shift these times by minutes or days. The source then takes the calendar that Parquet prescribes, and for Spark's
// mode LEGACY the zone UTC.
func AssumeCalendar() Option { return func(o *options) { o.assumesCalendar = true } }

func (o options) check() error {
	if codecs[o.compression] == nil {
		return fmt.Errorf("parquet: Compression is %q: choose snappy, zstd, gzip, lz4, brotli or none", o.compression)
	}
	if o.groupBytes < 1<<20 || o.groupBytes > 1<<30 {
		return fmt.Errorf("parquet: RowGroupBytes is %d: choose from 1 MiB to 1 GiB", o.groupBytes)
	}
	return nil
}

// rowFile is what the format, its encoders and its decoders have in common.
type rowFile struct{ framing.Delimited }

// Binary implements format.Binary.
func (rowFile) Binary() {}

// Extension returns how the names of files end.
func (rowFile) Extension() string { return ".parquet" }

type typed[T any] struct {
	rowFile
	options
	units reading.Units
}

// Dialect returns what must be equal for rows to go into one file. So a sink ends its open file when the type has changed.
func (f *typed[T]) Dialect() string {
	if e, err := newEncoder(reflect.TypeFor[T](), f.options); err == nil {
		return string(e.header)
	}
	return ""
}

func (f *typed[T]) NewEncoder() (format.Encoder[T], error) {
	e, err := newEncoder(reflect.TypeFor[T](), f.options)
	if err != nil {
		return nil, err
	}
	return typedEncoder[T]{e}, nil
}

type typedEncoder[T any] struct{ *encoder }

func (e typedEncoder[T]) Append(ctx context.Context, dst []byte, v *T) ([]byte, error) {
	return e.append(ctx, dst, reflect.ValueOf(v).Elem())
}

func (f *typed[T]) NewDecoder() (format.Decoder[T], error) {
	of, err := describe(reflect.TypeFor[T](), false)
	if err != nil {
		return nil, fmt.Errorf("%v cannot be read from Parquet: %w", reflect.TypeFor[T](), err)
	}
	lost := row.Lost(of.t, "read from Parquet", lostFields(of.t, false))
	return typedDecoder[T]{&decoder{of: of, lost: lost, units: &f.units, assumesCalendar: f.assumesCalendar}}, nil
}

type typedDecoder[T any] struct{ *decoder }

func (d typedDecoder[T]) Decode(ctx context.Context, record []byte, v *T) error {
	return d.decode(ctx, record, reflect.ValueOf(v).Elem())
}
