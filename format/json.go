package format

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/row"
	"github.com/askback/askback/internal/stored/rules"
)

// JSON is the format of values as encoding/json reads them, and as it writes them by their address
// without escapes for HTML. Unlike encoding/json it skips a byte order mark, and refuses a record
// that is null.
//
// It also reads user_id into a field UserID without a tag, a time with a space for its T, and a bare value into an
// sql.Null type. An any gets a json.Number for an integer that a float64 would round. A type that is defined as
// time.Time or decimal.Decimal is read and written as that.
//
// A file is written with one value on each line. It is also read if its values take several lines
// each, or, where T is a struct or a map, if they are the elements of one array.
//
// A source warns once if a record matches no field of T, if a name seems misspelled, or if encoding/json
// alters one of its values. Sources and sinks warn of a field whose type has only unexported fields.
func JSON[T any](options ...JSONOption) Format[T] {
	f := &jsonFormat[T]{jsonOptions{maxBytes: 4 << 20, maxDepth: 128, jsonPaths: new(jsonPaths)}}
	for _, set := range options {
		set(&f.options)
	}
	return f
}

// A JSONOption is a setting of JSON. It applies to what is read.
type JSONOption func(*jsonOptions)

type jsonOptions struct {
	maxBytes, maxDepth int
	strict             bool
	limited            bool // maxBytes was given
	*jsonPaths              // behind a pointer, since release 0.2 could compare options
}

type jsonPaths struct {
	records, wrappers []string // records is nil without JSONRecords
}

// JSONRecords reads the elements of an array within each document of a file as the records. The
// names lead to it: JSONRecords("Records") for {"Records":[…]}, and none if the document is the array.
// A document may have any size. One without that array fails the job.
func JSONRecords(names ...string) JSONOption {
	names = append([]string{}, names...) // not nil
	return func(o *jsonOptions) { o.records = names }
}

// JSONUnwrap decodes one value within each record, and ignores the rest. The names lead to it:
// JSONUnwrap("payload") for {"schema":…,"payload":…}. A record without that value is a bad one.
func JSONUnwrap(names ...string) JSONOption {
	names = slices.Clone(names)
	return func(o *jsonOptions) { o.wrappers = names }
}

// JSONKnownFields refuses a record with a field that its struct does not have. Without it such a
// field is ignored.
func JSONKnownFields() JSONOption { return func(o *jsonOptions) { o.strict = true } }

// JSONMaxBytes limits the size of a record. The default is that of the run (askback.WithMaxRecord),
// and 4 MiB outside of one.
func JSONMaxBytes(n int) JSONOption { return func(o *jsonOptions) { o.maxBytes, o.limited = n, true } }

// JSONMaxDepth limits how deep a record nests objects and arrays. The default is 128, and the most
// 10,000.
func JSONMaxDepth(n int) JSONOption { return func(o *jsonOptions) { o.maxDepth = n } }

type jsonFormat[T any] struct{ options jsonOptions }

func (f *jsonFormat[T]) NewDecoder() (Decoder[T], error) {
	d, err := f.options.newReader(reflect.TypeFor[T]())
	if err != nil {
		return nil, err
	}
	d.of = reflect.TypeFor[T]()
	return &jsonDecoder[T]{d, d}, nil
}

func (*jsonFormat[T]) NewEncoder() (Encoder[T], error) {
	write, err := jsonWriteOf(reflect.TypeFor[T]())
	if err != nil {
		return nil, err
	}
	return &jsonEncoder[T]{write: write}, nil
}

// A splitter is what a generic decoder embeds in place of its core, whose other methods would be
// compiled again for each type.
type splitter interface {
	FileDecoder
	sizes.Passer
	InFolders(path string)
}

type jsonDecoder[T any] struct {
	splitter
	core *jsonReader
}

func (d *jsonDecoder[T]) Decode(ctx context.Context, record []byte, v *T) error {
	return d.core.decodeInFolders(ctx, record, v)
}

type jsonEncoder[T any] struct {
	write func(dst []byte, v any) (out []byte, plain bool, err error)
	watch jsonWatch
}

func (e *jsonEncoder[T]) Append(ctx context.Context, dst []byte, v *T) ([]byte, error) {
	out, plain, err := e.write(dst, v)
	if err == nil && !e.watch.Settled() {
		e.watch.warn(ctx, v)
	}
	if !plain {
		jsonCheckWritten(ctx, out[len(dst):])
	}
	return out, err
}

func (f jsonOptions) newReader(t reflect.Type) (*jsonReader, error) {
	switch {
	case f.maxBytes < 1:
		return nil, fmt.Errorf("format.JSONMaxBytes(%d): give it 1 or more", f.maxBytes)
	case f.maxDepth < 1 || f.maxDepth > 10_000: // the limit of encoding/json
		return nil, fmt.Errorf("format.JSONMaxDepth(%d): give it 1 to 10000", f.maxDepth)
	}
	rows := row.ReadInJSON(t)
	if err := jsonFitsAs(t, rows.Type, jsonReading); err != nil {
		return nil, fmt.Errorf("%v cannot be read from JSON: %w", t, err)
	}
	d := &jsonReader{
		jsonFile: jsonFile{jsonOptions: f, objects: jsonObject(rows.Type) || len(f.wrappers) > 0},
		rows:     rows,
		twin:     rows.Type != t,
		doubts:   newJSONDoubts(rows.Type),
		lost:     reading.LossOf(t, "read from JSON", codec.UnreadInJSON(rows.Type, "")),
	}
	if !rows.Misreads(nil) { // else each record must be mended
		root := plainRoot{shape: jsonReading.plain(rows.Type)}
		d.plain = plainReader{plainRoot: root, ofStruct: d.doubts.names != nil, strict: f.strict, maxDepth: f.maxDepth}
		d.plain.strings.Blocks = true // a source only encodes its values
	}
	return d, nil
}

// jsonWriteOf keeps the writer's type from generic code, which would compile the generic types within it again.
//
//go:noinline
func jsonWriteOf(t reflect.Type) (func([]byte, any) ([]byte, bool, error), error) {
	e, err := newJSONWriter(t)
	return e.append, err
}

func newJSONWriter(t reflect.Type) (*jsonWriter, error) {
	twin := row.WrittenInJSON(t)
	err := cmp.Or(jsonFitsAs(t, twin, jsonWriting), codec.LostInJSON(t, true))
	if err != nil {
		return nil, fmt.Errorf("%v cannot be written as JSON: %w", t, err)
	}
	e := &jsonWriter{}
	if twin != t {
		e.twin = twin
	}
	e.standard = json.NewEncoder(&e.out)
	e.standard.SetEscapeHTML(false)
	e.plain.shape = jsonWriting.plain(twin)
	return e, nil
}

// A jsonReader takes from the plain reader only its successes. Package encoding/json reads all other records.
type jsonReader struct {
	jsonFile
	of      reflect.Type
	folders []jsonFolder
	plain   plainReader
	doubts  jsonDoubts
	lost    reading.Loss
	ahead   int  // records that are split off, and not decoded
	ended   bool // no other follows them

	rows    *row.JSONReader
	twin    bool // values are decoded as rows.Type, which is not their own
	began   bool // lenient is set
	warned  bool // of a long integer
	lenient bool // it reads more than encoding/json; see rules.Rules.JSONIsStrict
}

// Split notes where a file ends. Only a warning depends on that.
func (d *jsonReader) Split(text []byte, atEnd bool) (size int, record []byte, err error) {
	if size, record, err = d.jsonFile.Split(text, atEnd); record != nil {
		d.ahead++
	}
	d.ended = atEnd && size == len(text)
	return size, record, err
}

const jsonMark = "\xef\xbb\xbf"

func (d *jsonReader) decode(ctx context.Context, record []byte, v any) error {
	if d.ahead--; d.records != nil && !d.inFile {
		return bolt.Permanent(errors.New("format.JSONRecords reads only files: decode a message into a struct with a slice, and divide that with stream.FlatMap"))
	}
	if !d.began {
		d.begin(ctx)
	}
	if d.twin {
		v = jsonAs(v, d.rows.Type)
	}
	if len(record) > d.maxBytes {
		limit := sizes.LimitOf(ctx)
		if limit == 0 || d.limited {
			return fmt.Errorf("the record has %d bytes, and the limit is %d: raise it with format.JSONMaxBytes",
				len(record), d.maxBytes)
		}
		if err := limit.Check(len(record)); err != nil {
			return err
		}
	}
	if len(d.wrappers) == 0 && d.readPlain(ctx, record, v) {
		return nil
	}
	text := record
	if len(text) == 0 || text[0] != '{' {
		text = bytes.TrimPrefix(text, []byte(jsonMark))
		if err := jsonAbsent(text, v); err != nil {
			return err
		}
	}
	skipped := len(record) - len(text)
	if at := jsonTooDeep(text, d.maxDepth); at >= 0 {
		return fmt.Errorf("byte %d: objects and arrays are nested more than %d deep: "+
			"raise the limit with format.JSONMaxDepth", skipped+at+1, d.maxDepth)
	}
	if len(d.wrappers) > 0 {
		if !json.Valid(text) {
			return jsonExplain(text, skipped, json.Unmarshal(text, new(any)), nil)
		}
		from, to, err := d.unwrap(text)
		if err != nil {
			return err
		}
		if text, skipped = text[from:to], skipped+from; text[0] == 'n' {
			if err := jsonAbsent(text, v); err != nil {
				return fmt.Errorf("field %s: %w", strings.Join(d.wrappers, "."), err)
			}
		}
		if d.readPlain(ctx, text, v) {
			return nil
		}
	}
	if d.lenient && d.rows.Misreads(text) {
		text = d.rows.Mend(text)
	}
	err := d.standard(text, v)
	if err != nil && d.lenient {
		text, err = d.again(text, v, err)
	}
	if err == nil && d.lenient && d.rows.HasAny && jsonRounds(text, reflect.ValueOf(v).Elem()) {
		err = d.exactly(ctx, text, reflect.ValueOf(v).Elem())
	}
	if err == nil {
		d.doubts.check(ctx, text, reflect.ValueOf(v).Elem(), d.ended && d.ahead == 0)
		return nil
	}
	reflect.ValueOf(v).Elem().SetZero()
	return jsonExplain(text, skipped, err, func(part []byte) error {
		return d.standard(part, reflect.New(reflect.TypeOf(v).Elem()).Interface())
	})
}

// begin precedes the first record.
func (d *jsonReader) begin(ctx context.Context) {
	d.lost.Tell(ctx)
	d.began = true
	d.lenient = !rules.FromContext(ctx).JSONIsStrict()
	d.plain.lenient = d.lenient
	if d.lenient {
		d.doubts.anys = false // see exactly
	} else {
		d.doubts.aliases = nil
	}
}

// readPlain reports whether the plain reader has decoded a text.
func (d *jsonReader) readPlain(ctx context.Context, text []byte, v any) bool {
	into := reflect.ValueOf(v)
	if !d.plain.read(text, into) {
		return false
	}
	d.doubts.checkPlain(ctx, text, into.Elem(), d.ended && d.ahead == 0)
	return true
}

// again decodes a text that was refused with an error, if it can be mended. It returns the text that counts.
func (d *jsonReader) again(text []byte, v any, refusal error) ([]byte, error) {
	mended := d.rows.Mend(text)
	if bytes.Equal(mended, text) {
		return text, refusal
	}
	reflect.ValueOf(v).Elem().SetZero()
	return mended, d.standard(mended, v)
}

// exactly decodes a text again whose long integers were rounded. It warns, since the program may expect only float64.
func (d *jsonReader) exactly(ctx context.Context, text []byte, v reflect.Value) error {
	if !d.warned {
		d.warned = true
		reading.WarnOnce(ctx, "a JSON integer above 2^53 is read into an any", fmt.Errorf(
			"it is a json.Number in %v, where smaller numbers are float64: if the program expects that type, "+
				"read it into a field of type int64 or json.Number", v.Type()))
	}
	v.SetZero()
	return row.UnmarshalExactly(text, v, false)
}

// jsonAs returns a pointer as one to a type with the same memory.
func jsonAs(v any, t reflect.Type) any {
	return reflect.NewAt(t, reflect.ValueOf(v).UnsafePointer()).Interface()
}

func (d *jsonReader) standard(text []byte, v any) error {
	if !d.strict || !json.Valid(text) { // a stream would not look behind its first value
		return json.Unmarshal(text, v)
	}
	stream := json.NewDecoder(bytes.NewReader(text))
	stream.DisallowUnknownFields()
	return stream.Decode(v)
}

// jsonAbsent returns an error for a record without a value, which would pass for the zero value.
func jsonAbsent(text []byte, into any) error {
	switch string(bytes.Trim(text, " \t\r\n")) {
	case "":
		return errors.New("the record is empty, and not a JSON value")
	case "null":
		if _, raw := into.(*json.RawMessage); !raw {
			return fmt.Errorf("the record is null, and not a value of type %v", reflect.TypeOf(into).Elem())
		}
	}
	return nil
}

type jsonWriter struct {
	plain    plainRoot
	twin     reflect.Type // as which values are written; nil if that is their own type
	out      bytes.Buffer
	standard *json.Encoder
}

func (e *jsonWriter) append(dst []byte, v any) (_ []byte, plain bool, err error) {
	if e.plain.tries() {
		if out := e.plain.shape.write(dst, reflect.ValueOf(v).UnsafePointer(), 0); e.plain.took(out != nil) {
			return out, true, nil
		}
	}
	if e.twin != nil {
		v = jsonAs(v, e.twin)
	}
	e.out = *bytes.NewBuffer(dst)
	err = e.standard.Encode(v)
	out := e.out.Bytes()
	e.out = bytes.Buffer{}
	if err != nil {
		return dst, false, fmt.Errorf("write as JSON: %s%w", jsonUnwritable(reflect.ValueOf(v)), err)
	}
	return out[:len(out)-1], false, nil // without the line feed
}
