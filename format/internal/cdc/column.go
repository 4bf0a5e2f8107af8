package cdc

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// A column is a field of a row.
type column struct {
	name, field               string
	index                     []int
	declared                  *Schema // by its tag, for events without a schema
	optional, defaults, short bool
	checked                   bool // by checkDocument
}

func columnsOf(row reflect.Type) (all []column, err error) {
	if row.Kind() != reflect.Struct {
		return nil, fmt.Errorf("debezium: the rows are of type %v: give a struct with a field for each column that you need", row)
	}
	var whole []int // the index of the last field that is one column, or left out
	for _, f := range reflect.VisibleFields(row) {
		tag := f.Tag.Get("db")
		if whole != nil && len(f.Index) > len(whole) && slices.Equal(f.Index[:len(whole)], whole) || inlined(f) {
			continue
		}
		if whole = f.Index; tag == "-" || !f.IsExported() {
			continue
		}
		c := column{name: cmp.Or(tag, snake(f.Name)), field: f.Name, index: f.Index, declared: unknown}
		for word := range strings.SplitSeq(f.Tag.Get("debezium"), ",") {
			name, scale, _ := strings.Cut(word, "=")
			_, noScale := strconv.Atoi(scale)
			switch {
			case word == "":
			case word == "optional":
				c.optional = true
			case word == "short":
				c.short = true
			case word == "default":
				c.defaults = true
			case word == "String", word == "Bytes":
				c.declared = &Schema{Type: strings.ToLower(word)}
			case units[word] != 0, name == "Decimal" && noScale == nil:
				c.declared = &Schema{Type: "declared", Name: "io.debezium." + name, Parameters: map[string]string{"scale": scale}}
			default:
				return nil, fmt.Errorf("debezium: the tag of field %s has the word %q: choose from optional, default, short, String, Bytes, Decimal=SCALE, %s", f.Name, word, unitNames)
			}
		}
		all = append(all, c)
	}
	return all, nil
}

// inlined reports whether a field is a struct whose fields count as those of the row.
func inlined(f reflect.StructField) bool {
	return f.Anonymous && f.Tag.Get("db") == "" && f.Type.Kind() == reflect.Struct && !hasForm(f.Type)
}

// snake returns a Go name as the PostgreSQL connector does: UserID is user_id, HTTPCode http_code.
func snake(name string) string {
	var b strings.Builder
	runes := []rune(name)
	for i, r := range runes {
		if i > 0 && unicode.IsUpper(r) && (!unicode.IsUpper(runes[i-1]) && runes[i-1] != '_' || i+1 < len(runes) && unicode.IsLower(runes[i+1])) {
			b.WriteByte('_')
		}
		b.WriteRune(unicode.ToLower(r))
	}
	return b.String()
}

// set sets a field to the value of its column.
func (c *column) set(to reflect.Value, s *Schema, value any) error {
	if s == unknown {
		s = c.declared
	}
	// A field that cannot hold NULL declares that the column has none.
	if s.Optional && s.Default != nil && !c.defaults && holdsNull(to.Type()) && isDefault(s, value) {
		return errors.New("it has the column's default, which Kafka Connect also writes for NULL: set the converter's replace.null.with.default=false " +
			"(for Avro, ignore.default.for.nullables=true), and give the field the tag `debezium:\"default\"`")
	}
	return assign(to, s, value)
}

func isDefault(s *Schema, value any) bool {
	a, _ := value.(json.Number)
	b, _ := s.Default.(json.Number)
	if x, err := a.Float64(); err == nil && (s.Type == "float" || s.Type == "double") { // 1 is 1.0
		y, _ := b.Float64()
		return x == y || s.Type == "float" && float32(x) == float32(y)
	}
	return reflect.DeepEqual(value, s.Default)
}

// placeholder stands for a large value that has not changed.
const placeholder = "__debezium_unavailable_value"

// placeholders are its forms in a text, in bytes, in an hstore, and in an array of UUIDs.
var placeholders = []string{placeholder, base64.StdEncoding.EncodeToString([]byte(placeholder)),
	`{"` + placeholder + `":"` + placeholder + `"}`, "b68a35a7-17ad-35b3-af2a-ae46edb4545a"}

func unavailable(value any) bool {
	switch v := value.(type) {
	case string:
		return slices.Contains(placeholders[:3], v)
	case map[string]any:
		return len(v) == 1 && v[placeholder] == placeholder
	case []any: // an array of numbers has its bytes
		return len(v) == 1 && (unavailable(v[0]) || v[0] == placeholders[3]) ||
			len(v) == len(placeholder) && slices.EqualFunc(v, []byte(placeholder), func(n any, b byte) bool { return n == json.Number(strconv.Itoa(int(b))) })
	}
	return false
}

// mayBeLarge reports whether a column is an array for which Debezium has no placeholder, and writes NULL.
func (c *column) mayBeLarge(t reflect.Type, s *Schema) bool {
	switch {
	case c.short:
		return false
	case s.Items != nil:
		plain := s.Items.Name == "" || slices.ContainsFunc([]string{".Date", ".Json", ".Uuid", "uuid"}, func(end string) bool { return strings.HasSuffix(s.Items.Name, end) })
		return !plain || !slices.Contains([]string{"string", "bytes", "int32", "int64", "int", "long"}, s.Items.Type)
	case s != unknown || t.Kind() != reflect.Slice || isBytes(t):
		return false
	}
	k := t.Elem().Kind()
	return c.declared.Name != "" || k != reflect.String && k != reflect.Int32 && k != reflect.Int64 && k != reflect.Int && !isBytes(t.Elem())
}
