package postgres

import (
	"context"
	"database/sql/driver"
	"encoding"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/askback/askback/internal/codec"
	rowtype "github.com/askback/askback/internal/row"
)

// A columnType turns Go values into parameters for one column: nil, an int64, or the text that the server reads as its type.
// We do not leave that to the driver, which knows the type only of a statement that it has prepared, and whose errors
// could not be told from those of the connection. The server judges the range of a value; see also fit.go.
type columnType struct {
	oid      uint32 // below all domains; of an array that of its elements
	textual  bool   // text, varchar, citext and the like
	array    bool
	notNull  bool
	declared string // the type in SQL
	bare     string // that without domains and modifiers. A cast to declared would cut a long text
	location *time.Location
	library  *pgtype.Map

	modifier int              // such as a scale or a length, also that of a domain; not positive if there is none
	source   string           // the field that the column takes
	watch    *codec.JSONWatch // of the values that are written as documents; nil if they are not checked
	lenient  bool             // it rounds and cuts values; see rules.Rules.RefusesRisks
}

// typesQuery follows the type of each column of the table $1 through domains and arrays.
const typesQuery = `WITH RECURSIVE walk (name, type, list, required, declared, modifier) AS (
	SELECT attname, atttypid, false, attnotnull, format_type(atttypid, atttypmod), atttypmod
	FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0
	UNION ALL
	SELECT name, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, list OR typtype <> 'd',
		required OR typnotnull, declared, greatest(modifier, typtypmod)
	FROM walk JOIN pg_type t ON t.oid = type WHERE typtype = 'd' OR typcategory = 'A' AND typelem <> 0
) SELECT name::text, type::bigint, typcategory = 'S', list, required, declared,
	format_type(type, -1) || CASE WHEN list THEN '[]' ELSE '' END,
	CASE WHEN type = 'money'::regtype THEN 4 + scale(1::money::numeric) ELSE modifier END
FROM walk JOIN pg_type t ON t.oid = type WHERE NOT (typtype = 'd' OR typcategory = 'A' AND typelem <> 0)`

// describe makes sure that the table can be written, and returns the types of the Config's columns.
func (d *database) describe(ctx context.Context, c *Config) ([]columnType, error) {
	if err := d.probe(ctx, c); err != nil {
		return nil, err
	}
	if c.Delete.holds != nil {
		if err := d.mayDelete(ctx, c); err != nil {
			return nil, err
		}
	}
	return d.columnTypes(ctx, c)
}

// columnTypes returns the types of the Config's columns.
func (d *database) columnTypes(ctx context.Context, c *Config) ([]columnType, error) {
	var name string
	t := columnType{location: c.Location, library: pgtype.NewMap(), lenient: !d.refusesRisks()}
	types := slices.Repeat([]columnType{t}, len(c.Columns))
	places := []any{&name, &t.oid, &t.textual, &t.array, &t.notNull, &t.declared, &t.bare, &t.modifier}
	err := d.each(ctx, d.conn, typesQuery, []any{table(c.Table)}, places, func() {
		i := c.column(name)
		if i < 0 {
			return
		}
		types[i] = t
		if !t.lenient {
			types[i].watch, types[i].source = new(codec.JSONWatch), c.Columns[i].Field
		}
	})
	return types, err
}

func (c columnType) json() bool {
	return !c.array && (c.oid == pgtype.JSONOID || c.oid == pgtype.JSONBOID)
}

func (c columnType) is(oid uint32) bool { return !c.array && c.oid == oid }

func (c columnType) integer() bool {
	return c.is(pgtype.Int2OID) || c.is(pgtype.Int4OID) || c.is(pgtype.Int8OID)
}

// field returns the parameter for a field of a struct. Where NULL would be refused, a nil document is the null of JSON, as
// it was everywhere in release 0.1.
func (c columnType) field(v reflect.Value) (any, error) {
	x, err := c.value(v)
	if x == nil && err == nil && c.notNull && (c.json() || c.textual && !c.array) && isDocument(v.Type()) {
		return c.jsonOf(v)
	}
	return x, err
}

// isDocument reports whether JSON is the only text that values of a type have.
func isDocument(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch zero := reflect.New(t).Elem(); t.Kind() {
	case reflect.Struct, reflect.Map, reflect.Slice, reflect.Array, reflect.Interface:
		return !isBytes(zero) && !hasForm(zero)
	}
	return false
}

// parameter returns the parameter for a field of a tuple.
func (c columnType) parameter(v any) (any, error) {
	switch v.(type) {
	case string, int64:
		if !c.is(pgtype.ByteaOID) && !c.is(pgtype.IntervalOID) {
			return c.fit(v)
		}
	}
	return c.value(reflect.ValueOf(v))
}

// zoneless reports whether the column keeps a date or a time of day as it is written, and ignores its offset.
func (c columnType) zoneless() bool {
	return c.oid == pgtype.DateOID || c.oid == pgtype.TimeOID || c.oid == pgtype.TimestampOID
}

// value returns the parameter for a value. It shares no memory with the value.
func (c columnType) value(v reflect.Value) (any, error) {
	x, err := c.convert(v)
	if err != nil {
		return nil, err
	}
	return c.fit(x)
}

// convert is value without the check that the parameter fits.
func (c columnType) convert(v reflect.Value) (any, error) {
	switch v.Kind() {
	case reflect.Invalid:
		return nil, nil
	case reflect.Interface:
		if c.json() && !v.IsNil() && v.Elem().Kind() == reflect.String {
			return c.jsonOf(v) // one of the values that JSON has, and no document
		}
		return c.convert(v.Elem())
	case reflect.Pointer:
		return c.convert(v.Elem())
	}
	switch x := methodsOf(v).(type) {
	case *time.Time:
		return c.time(*x)
	case time.Time:
		return c.time(x)
	case driver.Valuer:
		y, err := x.Value()
		if err != nil && rowtype.KindOf(v.Type()) == rowtype.Null { // package sql knows only the types of a driver
			return c.convert(v.Field(0))
		}
		if _, again := y.(driver.Valuer); again && reflect.Indirect(reflect.ValueOf(y)).Type() == v.Type() {
			err = fmt.Errorf("the method Value of %v returns a value of the same type", v.Type())
		}
		if err != nil {
			return nil, err
		}
		return c.convert(reflect.ValueOf(y))
	case encoding.TextMarshaler:
		if isNil(v) || (v.CanInt() || v.CanUint()) && c.integer() {
			break
		}
		if c.location != nil && c.zoneless() && rowtype.StandsFor(v.Type()) == rowtype.TimeType {
			return c.convert(rowtype.As(v, rowtype.TimeType))
		}
		b, err := x.MarshalText()
		if err == nil && c.json() && !json.Valid(b) {
			return c.jsonOf(v)
		}
		return c.text(string(b)), err
	}
	return c.plain(v)
}

// plain is convert by the kind alone.
func (c columnType) plain(v reflect.Value) (any, error) {
	list := v.Kind() == reflect.Slice || v.Kind() == reflect.Array
	switch {
	case v.Kind() == reflect.String:
		return c.text(v.String()), nil
	case v.Kind() == reflect.Bool:
		return strconv.FormatBool(v.Bool()), nil
	case v.CanInt() && c.is(pgtype.IntervalOID): // a duration is nanoseconds in a tuple too
		return c.interval(v.Int() < 0, uint64(max(v.Int(), -v.Int())))
	case v.CanUint() && c.is(pgtype.IntervalOID):
		return c.interval(false, v.Uint())
	case v.CanInt():
		return v.Int(), nil
	case v.CanUint() && v.Uint() <= math.MaxInt64:
		return int64(v.Uint()), nil
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10), nil
	case v.CanFloat() && math.IsInf(v.Float(), 1):
		return "Infinity", nil
	case v.CanFloat() && math.IsInf(v.Float(), -1):
		return "-Infinity", nil
	case v.CanFloat():
		return c.float(v.Float(), v.Type().Bits()), nil // so float32(0.1) is the numeric 0.1
	case isNil(v):
		return nil, nil
	case isBytes(v) && (c.is(pgtype.ByteaOID) || c.is(pgtype.UUIDOID) && v.Len() == 16):
		if v.Kind() == reflect.Array && !v.CanAddr() { // Bytes needs its address
			place := reflect.New(v.Type()).Elem()
			place.Set(v)
			v = place
		}
		if c.is(pgtype.UUIDOID) {
			return hex.EncodeToString(v.Bytes()), nil
		}
		return `\x` + hex.EncodeToString(v.Bytes()), nil
	case v.Type() == reflect.TypeFor[net.HardwareAddr]():
		return net.HardwareAddr(v.Bytes()).String(), nil
	case isBytes(v) && v.Kind() == reflect.Slice:
		return string(v.Bytes()), nil
	case list && c.array:
		return c.literal(v)
	case rowtype.Standard(v.Type()) != v.Type():
		return c.convert(rowtype.As(v, rowtype.Standard(v.Type())))
	}
	if text, ok := c.byLibrary(v.Interface()); ok { // such as a range or a network
		return text, nil
	}
	if twin := rowtype.WrittenInJSON(v.Type()); twin != v.Type() {
		v = rowtype.As(v, twin)
	}
	text, err := c.document(v)
	return c.text(text), err
}

// text keeps the server from reading escapes in bytes.
func (c columnType) text(s string) string {
	if !c.is(pgtype.ByteaOID) {
		return s
	}
	return `\x` + hex.EncodeToString([]byte(s))
}

func (c columnType) time(t time.Time) (any, error) {
	if c.location != nil {
		t = t.In(c.location)
	}
	if c.json() {
		return c.jsonOf(reflect.ValueOf(t))
	}
	if text, ok := c.byLibrary(t); ok {
		return text, nil
	}
	if c.textual {
		return t.Format(time.RFC3339Nano), nil
	}
	return t.Format("2006-01-02 15:04:05.999999Z07:00"), nil
}

// byLibrary returns the text that pgx has for a value in this column, if it has any.
func (c columnType) byLibrary(v any) (text any, ok bool) {
	if c.array || c.textual || c.json() {
		return nil, false
	}
	if _, known := c.library.TypeForOID(c.oid); !known {
		return nil, false
	}
	b, err := c.library.Encode(c.oid, pgtype.TextFormatCode, v, []byte{})
	if b == nil {
		return nil, err == nil
	}
	return string(b), err == nil
}

var arrayEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// literal returns that of an array. A list in the list is a further dimension, unless it is an element's form.
func (c columnType) literal(list reflect.Value) (_ string, err error) {
	element, parts := c, make([]string, list.Len())
	element.array = false
	for i := 0; i < len(parts) && err == nil; i++ {
		v := list.Index(i)
		if v.Kind() == reflect.Interface && !element.json() {
			v = v.Elem()
		}
		var x any
		if (v.Kind() == reflect.Slice || v.Kind() == reflect.Array) && !isBytes(v) && !hasForm(v) && !element.json() {
			parts[i], err = c.literal(v)
		} else if x, err = element.value(v); x == nil {
			parts[i] = "NULL"
		} else {
			parts[i] = `"` + arrayEscapes.Replace(fmt.Sprint(x)) + `"`
		}
	}
	return "{" + strings.Join(parts, ",") + "}", err
}

// methodsOf returns a value with all its methods: a pointer to it, if there can be one.
func methodsOf(v reflect.Value) any {
	if v.CanAddr() {
		v = v.Addr()
	}
	return v.Interface()
}

// hasForm reports whether a value says itself how it is written. A time does.
func hasForm(v reflect.Value) bool {
	if !v.CanInterface() {
		return false
	}
	switch methodsOf(v).(type) {
	case driver.Valuer, encoding.TextMarshaler:
		return true
	}
	return false
}

func isNil(v reflect.Value) bool {
	return (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.IsNil()
}

func isBytes(v reflect.Value) bool {
	return (v.Kind() == reflect.Slice || v.Kind() == reflect.Array) && v.Type().Elem().Kind() == reflect.Uint8
}

// jsonOf returns the JSON of a value, unless that would replace invalid text.
func (c columnType) jsonOf(v reflect.Value) (string, error) {
	x := methodsOf(v)
	b, err := json.Marshal(x)
	if err == nil && !c.lenient {
		err = rowtype.CheckWrittenJSON(b, x)
	}
	return string(b), err
}
