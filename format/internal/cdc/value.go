package cdc

import (
	"cmp"
	"database/sql"
	"encoding"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/row"
)

// units are those of the types that count time. Kafka Connect's three have the names of Debezium's.
var units = map[string]time.Duration{
	"Date": 24 * time.Hour, "Timestamp": time.Millisecond, "MicroTimestamp": time.Microsecond, "NanoTimestamp": time.Nanosecond,
	"Time": time.Millisecond, "MicroTime": time.Microsecond, "NanoTime": time.Nanosecond, "MicroDuration": time.Microsecond, "NanoDuration": time.Nanosecond,
}

const unitNames = "Date, Timestamp, MicroTimestamp, NanoTimestamp, Time, MicroTime, NanoTime, MicroDuration"

var timeType, durationType = row.TimeType, row.DurationType

func scans(t reflect.Type) bool { return row.Has(t, row.SQLReader) }

// hasForm reports whether a type says itself how it is read.
func hasForm(t reflect.Type) bool { return row.Has(t, row.SQLReader, row.TextReader) }

func holdsNull(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map:
		return true
	}
	return scans(t) && reflect.New(t).Interface().(sql.Scanner).Scan(nil) == nil
}

// A decimal is the text of an exact number.
type decimal string

// meaning returns what a value stands for: a time.Time, a time.Duration, a decimal, a []byte, or itself.
func meaning(s *Schema, value any) (any, error) {
	name := ""
	if strings.HasPrefix(s.Name, "io.debezium.") || strings.HasPrefix(s.Name, "org.apache.kafka.connect.data.") {
		name = s.Name[strings.LastIndexByte(s.Name, '.')+1:]
	}
	switch v := value.(type) {
	case json.Number:
		n, err := v.Int64()
		switch unit := units[name]; {
		case unit == 0:
			return decimal(v), nil
		case err != nil:
			return nil, err
		case unit == units["Date"]:
			return time.Unix(max(-1<<32, min(n, 1<<32))*86400, 0).UTC(), nil
		case strings.HasSuffix(name, "Timestamp"):
			per := int64(time.Second / unit)
			return time.Unix(n/per, n%per*int64(unit)).UTC(), nil
		case time.Duration(n)*unit/unit != time.Duration(n):
			return nil, fmt.Errorf("%d times %v is too long for a time.Duration", n, unit)
		default:
			return time.Duration(n) * unit, nil
		}
	case string:
		if name == "Decimal" {
			return decimalOf(v, s.Parameters["scale"])
		} else if s.Type == "bytes" {
			return base64.StdEncoding.DecodeString(v)
		}
	case map[string]any:
		scale, hasScale := v["scale"].(json.Number)
		if digits, has := v["value"].(string); has && hasScale && len(v) == 2 && (name == "VariableScaleDecimal" || s == unknown) {
			return decimalOf(digits, string(scale))
		}
	}
	return value, nil
}

// decimalOf reads a number in two's complement.
func decimalOf(digits, scale string) (any, error) {
	b, err1 := base64.StdEncoding.DecodeString(digits)
	places, err2 := strconv.ParseInt(scale, 10, 19)
	if err1 != nil || err2 != nil || len(b) == 0 {
		return nil, fmt.Errorf("%.100q with the scale %q is no decimal in base64", digits, scale)
	}
	n := new(big.Int).SetBytes(b)
	if b[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	exact, _ := new(big.Rat).SetString(fmt.Sprint(n, "e", -places))
	return decimal(exact.FloatString(int(max(places, 0)))), nil
}

// assign sets a zero value to one of a schema.
func assign(to reflect.Value, s *Schema, value any) error {
	t := to.Type()
	switch {
	case value == nil && holdsNull(t):
		return nil
	case value == nil:
		return fmt.Errorf("it is NULL, which %v cannot hold: make the field a pointer", t)
	case row.Nullable(t) != nil:
		return assign(row.Fill(to), s, value)
	case row.StandsFor(t) != t:
		return assign(row.As(to, row.StandsFor(t)), s, value)
	}
	meant, err := meaning(s, value)
	if n, is := value.(json.Number); is && (to.CanInt() && t != durationType || to.CanUint()) { // a count of time stays a count
		meant, err = decimal(n), nil
	}
	if err != nil {
		return err
	}
	if at, is := meant.(time.Time); is && (at.Year() < 0 || at.Year() > 9999) {
		return fmt.Errorf("%v is infinity, or outside the years 0 to 9999: make the field an int64", value)
	}
	if err = convert(to, s, meant); err != errMisfit {
		return err
	}
	if s == unknown {
		return fmt.Errorf("the event has no schema that says how %.100s becomes a %v: set the converter's schemas.enable=true, or name the column's type in the field's tag, "+
			"as in `debezium:\"MicroTimestamp\"`: String, Bytes, Decimal=SCALE, %s", fmt.Sprintf("%#v", value), t, unitNames)
	}
	return fmt.Errorf("%.100s of type %s does not fit %v: give the field another type", fmt.Sprint(meant), cmp.Or(s.Name, s.Type), t)
}

var errMisfit = errors.New("the value does not fit")

func convert(to reflect.Value, s *Schema, meant any) (err error) {
	t := to.Type()
	text, isText := meant.(string)
	number, isNumber := meant.(decimal)
	switch scanner, _ := to.Addr().Interface().(sql.Scanner); {
	case reflect.TypeOf(meant) == t:
		to.Set(reflect.ValueOf(meant))
		return nil
	case reflect.TypeOf(meant) == timeType && scanner == nil && row.KindOf(t) == row.Time:
		*row.TimeAt(to) = meant.(time.Time)
		return nil
	case t == timeType && isText:
		at, err := time.Parse(time.RFC3339Nano, text)
		if err != nil {
			at, err = row.ParseTime([]byte(text))
		}
		if err != nil && s != unknown { // an IsoDate
			at, err = time.Parse("2006-01-02Z07:00", text)
		}
		if err != nil {
			return fmt.Errorf("%.100q is no time of RFC 3339: make the field a string", text)
		}
		to.Set(reflect.ValueOf(at.UTC()))
		return nil
	case t == timeType, t == durationType, s == unknown && isText && hasForm(t) && mayBeBase64(text):
		return errMisfit
	case scanner != nil && isNumber:
		return scanner.Scan(string(number))
	case scanner != nil:
		return scanner.Scan(meant)
	case hasForm(t) && (isText || isNumber && !to.CanInt() && !to.CanUint()):
		return to.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(text + string(number)))
	case isText && (s != unknown || to.CanFloat() && (text == "NaN" || strings.HasSuffix(text, "Infinity"))):
		number, isNumber = decimal(text), true // as under decimal.handling.mode=string
	}
	switch v := meant.(type) {
	case bool:
		if t.Kind() == reflect.Bool {
			to.SetBool(v)
			return nil
		}
	case []byte:
		if t.Kind() == reflect.Array && t.Elem().Kind() == reflect.Uint8 && t.Len() == len(v) {
			copy(to.Bytes(), v)
			return nil
		}
		text, isText = string(v), t.Kind() == reflect.String || isBytes(t)
	case []any:
		if t.Kind() == reflect.Slice {
			to.Set(reflect.MakeSlice(t, len(v), len(v)))
			for i := 0; i < len(v) && err == nil; i++ {
				err = assign(to.Index(i), cmp.Or(s.Items, s), v[i]) // a tag declares the type of the items
			}
			return err
		}
	}
	switch whole, fraction, _ := strings.Cut(string(number), "."); {
	case t.Kind() == reflect.String && isText:
		to.SetString(text)
	case t.Kind() == reflect.String && isNumber:
		to.SetString(string(number))
	case isBytes(t) && isText && s != unknown:
		to.SetBytes([]byte(text))
	case isText && (t.Kind() == reflect.Struct || t.Kind() == reflect.Map || t.Kind() == reflect.Slice && !isBytes(t)):
		return row.ReadInJSON(t).Unmarshal([]byte(text), to)
	case isText && t.Kind() == reflect.Interface && strings.HasSuffix(s.Name, ".Json"):
		return row.ReadInJSON(t).Unmarshal([]byte(text), to)
	case isText && t.Kind() == reflect.Array && row.KindOf(t) == row.UUID:
		id, ok := row.ParseUUID([]byte(text))
		if !ok {
			return errMisfit
		}
		copy(to.Bytes(), id[:])
	case t.Kind() == reflect.Bool && isNumber && (number == "0" || number == "1"): // MySQL's BOOLEAN is a TINYINT
		to.SetBool(number == "1")
	case to.CanFloat() && isNumber:
		f, err := strconv.ParseFloat(string(number), t.Bits())
		to.SetFloat(f)
		return err
	case to.CanInt() && isNumber && strings.Trim(fraction, "0") == "":
		n, err := strconv.ParseInt(whole, 10, t.Bits())
		to.SetInt(n)
		return err
	case to.CanUint() && isNumber && strings.Trim(fraction, "0") == "":
		n, err := strconv.ParseUint(whole, 10, t.Bits())
		to.SetUint(n)
		return err
	default:
		return errMisfit
	}
	return nil
}

func isBytes(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
}

// mayBeBase64 reports whether a text such as "1234" may be the bytes of a decimal.
func mayBeBase64(text string) bool {
	_, err := base64.StdEncoding.DecodeString(text)
	return err == nil
}
