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
// each, or, where T is a struct or a map, if they are the elements of one array. A file whose array is cut off
// fails the job.
//
// A field that a record lacks stays zero, and a name that no field has is ignored. These are bad records:
//
//   - one that has names, of which none is that of a field;
//   - one that lacks a field and has a misspelling of its name, such as user-id for userId or amuont for amount;
//   - null for a number, a bool or a time, unless the field is a pointer or its tag has omitempty or omitzero;
//   - an array whose length is not that of the Go array;
//   - text that is not UTF-8, in reading and in writing.
//
// A type with fields that JSON would lose is refused, such as an error or a struct with only unexported fields.
//
// Types with float32, []byte, arrays, json.Number, the tag option string or embedded pointers go through
// encoding/json, which is several times slower. So does an interface in writing.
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
	if err == nil && (!plain || !e.watch.settled) {
		err = row.Refuse(ctx, e.watch.check(out[len(dst):], v))
	}
	if err != nil {
		return dst, err
	}
	return out, nil
}

// A jsonWatch finds the data that the values of one type lose when they are written.
type jsonWatch struct {
	values  codec.JSONWatch
	written reflect.Type // nil before the first value
	settled bool         // the type loses nothing, and holds no interface
}

// check returns why a record lacks some data of the value at an address.
func (w *jsonWatch) check(record []byte, v any) error {
	t := reflect.TypeOf(v).Elem()
	if w.written == nil {
		w.written = row.WrittenInJSON(t)
	}
	if w.written != t {
		v = jsonAs(v, w.written)
	}
	if lost := w.values.Lost(v, ""); lost != nil {
		w.values = codec.JSONWatch{} // it reports each type only once
		return bolt.Permanent(row.Lost(t, "written as JSON", lost))
	}
	w.settled = w.values.Settled()
	return row.CheckWrittenJSON(record, v)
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
		lost:     row.Lost(t, "read from JSON", codec.UnreadInJSON(rows.Type, "")),
	}
	if !rows.Misreads(nil) { // else each record must be mended
		root := plainRoot{shape: jsonReading.plain(rows.Type)}
		ofStruct := root.shape != nil && jsonPointee(t).Kind() == reflect.Struct && jsonObject(rows.Type)
		d.plain = plainReader{plainRoot: root, ofStruct: ofStruct, strict: f.strict, maxDepth: f.maxDepth}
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
	lost    error // why the type is refused

	rows    *row.JSONReader
	twin    bool // values are decoded as rows.Type, which is not their own
	began   bool // lenient is set
	lenient bool // it reads more than encoding/json; see rules.Rules.JSONIsStrict
}

const jsonMark = "\xef\xbb\xbf"

func (d *jsonReader) decode(ctx context.Context, record []byte, v any) error {
	if d.records != nil && !d.inFile {
		return bolt.Permanent(errors.New("format.JSONRecords reads only files: decode a message into a struct with a slice, and divide that with stream.FlatMap"))
	}
	if !d.began {
		if err := d.begin(ctx); err != nil {
			return err
		}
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
	if len(d.wrappers) == 0 && d.plain.read(record, reflect.ValueOf(v)) {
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
			return jsonExplain(ctx, text, skipped, json.Unmarshal(text, new(any)), nil)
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
		if d.plain.read(text, reflect.ValueOf(v)) {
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
	into := reflect.ValueOf(v).Elem()
	if err == nil && d.lenient && d.rows.HasAny && row.Rounds(text, into) {
		into.SetZero()
		err = row.UnmarshalExactly(text, into, false)
	}
	if err == nil {
		return d.check(ctx, text, into)
	}
	into.SetZero()
	return jsonExplain(ctx, text, skipped, err, func(part []byte) error {
		return d.standard(part, reflect.New(reflect.TypeOf(v).Elem()).Interface())
	})
}

// begin precedes the first record.
func (d *jsonReader) begin(ctx context.Context) error {
	if err := row.Refuse(ctx, d.lost); err != nil {
		return bolt.Permanent(err)
	}
	d.began = true
	d.lenient = !rules.FromContext(ctx).JSONIsStrict()
	d.plain.lenient = d.lenient
	return nil
}

// check refuses a text that encoding/json has decoded into a value, if the value does not keep it.
func (d *jsonReader) check(ctx context.Context, text []byte, into reflect.Value) error {
	err := row.Refuse(ctx, d.rows.CheckRecord(text))
	if errors.Is(err, row.ErrNoField) {
		if d.folders != nil && len(d.folders) == len(row.JSONMembers(d.of)) { // the folders fill each field
			return nil
		}
		err = fmt.Errorf("%w: correct the json tags, or name the field that holds the records with "+
			"format.JSONRecords (an array) or format.JSONUnwrap (one value)", err)
	}
	if err != nil {
		into.SetZero()
	}
	return err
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
