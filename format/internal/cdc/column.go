package cdc

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/row"
)

// A column is a field of a row.
type column struct {
	name, field               string
	index                     []int
	declared                  *Schema // by its tag, for events without a schema
	optional, defaults, short bool
	checked                   bool   // by checkDocument
	omits                     bool   // NULL is zero
	first                     string // of a field without a tag, the name that is sought first; see spell
}

func columnsOf(t reflect.Type) (all []column, err error) {
	if t.Kind() != reflect.Struct {
		const text = "debezium: the rows are of type %v: give a struct with a field for each column that you need"
		return nil, fmt.Errorf(text, t)
	}
	for _, f := range row.Fields(t, "db", inlined) {
		visible, _ := t.FieldByName(f.Name) // a table keeps the fields that have not changed by their names in Go
		if !f.IsExported() || !slices.Equal(visible.Index, f.Index) {
			continue
		}
		c := column{name: nameOf(f.StructField), field: f.Name, index: f.Index, declared: unknown}
		if f.Tag.Get("db") == "" {
			c.first = row.DefaultColumn(f.Name)
		}
		for word := range strings.SplitSeq(f.Tag.Get("debezium"), ",") {
			name, scale, _ := strings.Cut(word, "=")
			_, noScale := strconv.Atoi(scale)
			switch {
			case word == "":
			case word == "optional":
				c.optional = true
			case row.IsOmit(word):
				c.omits = true
			case word == "short":
				c.short = true
			case word == "default":
				c.defaults = true
			case word == "String", word == "Bytes":
				c.declared = &Schema{Type: strings.ToLower(word)}
			case units[word] != 0, name == "Decimal" && noScale == nil:
				c.declared = &Schema{Type: "declared", Name: "io.debezium." + name, Parameters: map[string]string{"scale": scale}}
			default:
				return nil, fmt.Errorf("debezium: the tag of field %s has the word %q: "+
					"choose from optional, omitzero, default, short, String, Bytes, Decimal=SCALE, %s",
					f.Name, word, unitNames)
			}
		}
		all = append(all, c)
	}
	return all, nil
}

// inlined reports whether a field is a struct whose fields count as those of the row.
func inlined(f reflect.StructField) bool {
	if !row.Embeds(f) || f.Tag.Get("db") != "" {
		return false
	}
	if scans(f.Type) {
		return codec.Hides(f.Type, "Scan", "db")
	}
	return !hasForm(f.Type) || codec.Hides(f.Type, "UnmarshalText", "db")
}

// nameOf returns the usual name of a field's column.
func nameOf(f reflect.StructField) string { return cmp.Or(f.Tag.Get("db"), row.Snake(f.Name)) }

// find returns the value of one of some columns in a row. It sets the column's name to that which the row has for it;
// see row.Column.
func (c *column) find(values map[string]any, all []column) (value any, has bool) {
	if c.first == "" {
		value, has = values[c.name]
		return value, has
	}
	for _, name := range [...]string{c.first, c.name} {
		value, has = values[name]
		if has {
			c.name = name
			return value, true
		}
	}
	for name := range values {
		has = has || row.Alike(name, c.first)
	}
	if !has {
		return nil, false
	}
	var others []string
	for _, other := range all {
		others = append(others, other.name)
	}
	c.name = row.Column(c.field, slices.Collect(maps.Keys(values)), others)
	value, has = values[c.name]
	return value, has
}

// set sets a field to the value of its column.
func (c *column) set(to reflect.Value, s *Schema, value any) error {
	if value == nil && c.omits {
		return nil
	}
	if s == unknown {
		s = c.declared
	}
	// Dead letters of release 0.4 have this text. For a field that cannot hold NULL, see doubt.
	if s.Optional && s.Default != nil && !c.defaults && holdsNull(to.Type()) && isDefault(s, value) {
		return errors.New("it has the column's default, which Kafka Connect also writes for NULL: " +
			keepNulls + ", and give the field the tag `debezium:\"default\"`")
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
