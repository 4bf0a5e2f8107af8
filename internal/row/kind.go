// Package row describes a Go type as a row: its fields, their names, which of them can be NULL, and what their values
// mean. CSV, JSON, Avro, Parquet, Debezium and PostgreSQL share it, so that a type means the same in each of them.
//
// A format asks its questions once, when it plans a type. Only the functions that take a value are for each record.
package row

import (
	"database/sql"
	"database/sql/driver"
	"encoding"
	"math/big"
	"reflect"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/codec"
)

// A Kind is what the values of a type mean, whatever methods the type has.
type Kind uint8

// The kinds. Those from Bool on have no parts.
const (
	Unfit   Kind = iota // such as a channel
	Pointer             // nil is NULL
	Null                // sql.NullInt64, sql.Null[T] and the like
	Struct
	List // a slice or an array
	Map
	Any
	Bool
	Int
	Uint
	Float
	Text
	Bytes
	UUID  // an array of 16 bytes
	Fixed // any other array of bytes
	Time
	Duration
	Decimal
	Rat
)

// The types that stand for a kind.
var (
	TimeType     = reflect.TypeFor[time.Time]()
	DurationType = reflect.TypeFor[time.Duration]()
	DecimalType  = reflect.TypeFor[decimal.Decimal]()
	RatType      = reflect.TypeFor[big.Rat]()
)

// The interfaces by which a type converts itself to and from text, and for a database.
var (
	TextWriter = reflect.TypeFor[encoding.TextMarshaler]()
	TextReader = reflect.TypeFor[encoding.TextUnmarshaler]()
	SQLWriter  = reflect.TypeFor[driver.Valuer]()
	SQLReader  = reflect.TypeFor[sql.Scanner]()
)

// KindOf returns the kind of a type.
func KindOf(t reflect.Type) Kind {
	switch t.Kind() {
	case reflect.Pointer:
		return Pointer
	case reflect.Struct:
		return kindOfStruct(t)
	case reflect.Slice, reflect.Array:
		return kindOfList(t)
	case reflect.Map:
		return Map
	case reflect.Interface:
		if t.NumMethod() == 0 {
			return Any
		}
	case reflect.Bool:
		return Bool
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		if t == DurationType {
			return Duration
		}
		return Int
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return Uint
	case reflect.Float32, reflect.Float64:
		return Float
	case reflect.String:
		return Text
	}
	return Unfit
}

func kindOfStruct(t reflect.Type) Kind {
	switch Standard(t) {
	case TimeType:
		return Time
	case DecimalType:
		return Decimal
	case RatType:
		return Rat
	}
	if t.PkgPath() == "database/sql" && strings.HasPrefix(t.Name(), "Null") {
		return Null
	}
	return Struct
}

func kindOfList(t reflect.Type) Kind {
	switch {
	case t.Elem().Kind() != reflect.Uint8:
		return List
	case t.Kind() == reflect.Slice:
		return Bytes
	case t.Len() == 16:
		return UUID
	}
	return Fixed
}

// Standard returns time.Time or decimal.Decimal for a type that is defined as one of them, or that only embeds one.
// Such a type has the same memory. For any other type it returns that type.
func Standard(t reflect.Type) reflect.Type {
	if t.Kind() != reflect.Struct || t == TimeType || t == DecimalType {
		return t
	}
	for _, standard := range [...]reflect.Type{TimeType, DecimalType} {
		if t.Size() != standard.Size() {
			continue
		}
		if t.ConvertibleTo(standard) {
			return standard
		}
		if t.NumField() == 1 && t.Field(0).Anonymous && t.Field(0).Tag == "" && Standard(t.Field(0).Type) == standard {
			return standard
		}
	}
	return t
}

var standsFor sync.Map // the results of StandsFor

// StandsFor returns the type as which a database's column is converted: the Standard of a type, unless the type has
// methods of its own for text or for a database. It is quick enough for each value.
func StandsFor(t reflect.Type) reflect.Type {
	standard := Standard(t)
	if standard == t {
		return t
	}
	known, ok := standsFor.Load(t)
	if !ok {
		if Overrides(t, TextWriter, TextReader, SQLWriter, SQLReader) {
			standard = t
		}
		known, _ = standsFor.LoadOrStore(t, standard)
	}
	return known.(reflect.Type)
}

// As returns a value as one of another type with the same memory, such as its Standard. It copies only a value that
// has no address.
func As(v reflect.Value, t reflect.Type) reflect.Value {
	if !v.CanAddr() {
		place := reflect.New(v.Type()).Elem()
		place.Set(v)
		v = place
	}
	return reflect.NewAt(t, unsafe.Pointer(v.UnsafeAddr())).Elem()
}

// TimeAt returns the time in an addressable value of the kind Time.
func TimeAt(v reflect.Value) *time.Time { return (*time.Time)(unsafe.Pointer(v.UnsafeAddr())) }

// DecimalAt returns the number in an addressable value of the kind Decimal.
func DecimalAt(v reflect.Value) *decimal.Decimal {
	return (*decimal.Decimal)(unsafe.Pointer(v.UnsafeAddr()))
}

// Has reports whether a type, or a pointer to it, implements one of the interfaces.
func Has(t reflect.Type, interfaces ...reflect.Type) bool {
	for _, i := range interfaces {
		if reflect.PointerTo(t).Implements(i) {
			return true
		}
	}
	return false
}

// Overrides reports whether a time or a decimal implements one of the interfaces, each of one method, in another way
// than its Standard.
func Overrides(t reflect.Type, interfaces ...reflect.Type) bool {
	if t == TimeType || t == DecimalType {
		return false
	}
	for _, i := range interfaces {
		if !Has(t, i) {
			continue
		}
		if codec.Declares(t, i.Method(0).Name) || Overrides(t.Field(0).Type, i) {
			return true
		}
	}
	return false
}

// Contains reports whether a type has a part for which is returns true: itself, an element, or a field at any depth.
func Contains(t reflect.Type, is func(reflect.Type) bool) bool {
	return contains(t, is, map[reflect.Type]bool{})
}

func contains(t reflect.Type, is func(reflect.Type) bool, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	if is(t) {
		return true
	}
	switch KindOf(t) {
	case Pointer, List, Map:
		return contains(t.Elem(), is, seen)
	case Struct, Null:
		for f := range t.Fields() {
			if (f.IsExported() || f.Anonymous) && contains(f.Type, is, seen) {
				return true
			}
		}
	}
	return false
}
