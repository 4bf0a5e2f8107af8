package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/twmb/avro"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/row"
)

// A deriver makes the schema of a struct that has a part which the library would lose or refuse, such as a type defined
// as time.Time, or a decimal.Decimal with a precision. The schema of any other struct stays the library's, since
// registries hold its text.
type deriver struct {
	needed  bool                    // it has met such a part
	defined map[string]reflect.Type // by their names in the schema
}

type object = map[string]any

// deriveSchema returns the schema of a struct. Library derives it under a name.
func deriveSchema(t reflect.Type, library func(name string) (*avro.Schema, error)) (string, error) {
	d := deriver{defined: map[string]reflect.Type{}}
	var schema any
	var err error
	if baseOf(t).Kind() == reflect.Struct {
		schema, err = d.record(baseOf(t), 0)
	}
	if !d.needed {
		s, err := library(nameOf(baseOf(t)))
		if err != nil {
			return "", err
		}
		return s.String(), nil
	}
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(schema)
	if err == nil {
		_, err = avro.Parse(string(text))
	}
	return string(text), err
}

// define returns the name of a type if the schema has it already, and else its definition.
func (d *deriver) define(t reflect.Type, name string, definition object) (schema any, first bool, err error) {
	switch earlier := d.defined[name]; {
	case name == "":
		return nil, false, fmt.Errorf("%v has no name: declare it as a type", t)
	case earlier == t:
		return name, false, nil
	case earlier != nil:
		return nil, false, fmt.Errorf("%v and %v have the same name: rename one", earlier, t)
	}
	d.defined[name], definition["name"] = t, name
	return definition, true, nil
}

func (d *deriver) record(t reflect.Type, depth int) (any, error) {
	record := object{"type": "record"}
	schema, first, err := d.define(t, nameOf(t), record)
	if !first {
		return schema, err
	}
	members, err := membersOf(t)
	fields := []object{}
	for _, m := range members {
		f, bad := d.field(t.FieldByIndex(m.index), m, depth)
		fields, err = append(fields, f), errors.Join(err, inField(m.name, bad))
	}
	record["fields"] = fields
	return record, err
}

func (d *deriver) field(f reflect.StructField, m member, depth int) (object, error) {
	if f.Anonymous && row.IsValue(baseOf(f.Type)) && strings.Split(f.Tag.Get("avro"), ",")[0] == "" {
		d.needed = true
	}
	field, logical := object{"name": m.name}, ""
	var typeAliases []string
	for _, option := range optionsOf(m) {
		key, value, _ := strings.Cut(option, "=")
		names := strings.Split(strings.Trim(value, "[]"), ",")
		switch key {
		case "", "inline", "omitzero":
		case "omitempty": // the library does not know it
			d.needed = true
		case "alias":
			earlier, _ := field["aliases"].([]string)
			field["aliases"] = append(earlier, names...)
		case "type-alias":
			typeAliases = append(typeAliases, names...)
		case "default":
			field["default"] = value
			if json.Valid([]byte(value)) {
				field["default"] = json.RawMessage(value)
			}
		default:
			logical = option
		}
	}
	schema, err := d.schema(m.typ, logical, depth+1)
	field["type"] = schema
	if union, is := schema.([]any); is {
		schema = union[1]
		if field["default"] == nil {
			field["default"] = json.RawMessage("null")
		}
	}
	if definition, is := schema.(object); is && definition["name"] != nil && typeAliases != nil {
		definition["aliases"] = typeAliases
	} else if typeAliases != nil && err == nil {
		err = errors.New("its type-alias is not at the first use of a record or a fixed type")
	}
	return field, err
}

// optionsOf returns the options of a tag. Commas within brackets, and those in a default, divide none.
func optionsOf(m member) (options []string) {
	open := false
	for _, piece := range m.options {
		if open {
			options[len(options)-1] += "," + piece
		} else {
			options = append(options, piece)
		}
		last := options[len(options)-1]
		open = strings.HasPrefix(last, "default=") || strings.ContainsAny(last, "([") && !strings.ContainsAny(last, ")]")
	}
	return options
}

// schema returns that of a type. Logical is the option of its tag that names a logical type, or "".
func (d *deriver) schema(t reflect.Type, logical string, depth int) (any, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("%v holds itself", t)
	}
	kind := row.KindOf(t)
	textual := row.Has(t, row.TextWriter) && row.Has(t, row.TextReader)
	switch {
	case kind == row.Pointer:
		return d.optional(t.Elem(), logical, depth)
	case kind == row.Null && (logical != "" || strings.Contains(t.Name(), "[")):
		d.needed = true
		return d.optional(row.Nullable(t), logical, depth)
	case t == timeType && logical == "":
		logical = "timestamp-millis"
	case t == durationType && logical == "":
		logical = "time-millis"
	case kind == row.Time && t != timeType && (!textual || logical != ""):
		d.needed = true
		return d.schema(timeType, logical, depth)
	case kind == row.Decimal && (!textual || logical != ""):
		d.needed, textual = true, true
	case textual && codec.Hides(t, "MarshalText", "avro"):
		d.needed, textual = true, false
	}
	switch {
	case logical != "":
		return d.logical(t, logical)
	case kind == row.Rat:
		return nil, errors.New("a decimal needs a precision and a scale: add the tag option decimal(PRECISION,SCALE)")
	case textual, (kind == row.Text || kind == row.Bytes) && row.Has(t, row.TextWriter, row.TextReader):
		return "string", nil
	}
	return d.byKind(t, depth)
}

func (d *deriver) optional(t reflect.Type, logical string, depth int) (any, error) {
	schema, err := d.schema(t, logical, depth+1)
	if _, is := schema.([]any); is {
		return schema, err
	}
	return []any{"null", schema}, err
}

func (d *deriver) logical(t reflect.Type, logical string) (any, error) {
	var precision, scale int
	_, notDecimal := fmt.Sscanf(logical, "decimal(%d,%d)", &precision, &scale)
	unit := units[logical]
	switch kind := row.KindOf(t); {
	case notDecimal == nil && (kind == row.Decimal || kind == row.Rat):
		return object{"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}, nil
	case logical == "uuid" && kind == row.UUID:
		definition := object{"type": "fixed", "size": 16, "logicalType": "uuid"}
		schema, _, err := d.define(reflect.TypeFor[[16]byte](), "uuid", definition)
		return schema, err
	case logical == "uuid" && (kind == row.Text || row.Has(t, row.TextWriter)):
		return object{"type": "string", "logicalType": "uuid"}, nil
	case !unit.own && (unit.measures == instant || unit.measures == span):
		return object{"type": unit.kinds[0], "logicalType": logical}, nil
	}
	return nil, fmt.Errorf("the option %s of its tag is not for %v", logical, t)
}

func (d *deriver) byKind(t reflect.Type, depth int) (any, error) {
	switch kind := row.KindOf(t); {
	case t == periodType:
		schema, _, err := d.define(t, "duration", object{"type": "fixed", "size": 12, "logicalType": "duration"})
		return schema, err
	case kind == row.Struct || kind == row.Null:
		return d.record(t, depth)
	case kind == row.UUID || kind == row.Fixed:
		name := t.Name()
		if name == "" {
			name = fmt.Sprint("fixed_", t.Len())
		}
		schema, _, err := d.define(t, name, object{"type": "fixed", "size": t.Len()})
		return schema, err
	case kind == row.List:
		items, err := d.schema(t.Elem(), "", depth+1)
		return object{"type": "array", "items": items}, err
	case isMap(t):
		values, err := d.schema(t.Elem(), "", depth+1)
		return object{"type": "map", "values": values}, err
	case preferred[t.Kind()] != "" && t != numberType:
		return preferred[t.Kind()], nil
	}
	return nil, fmt.Errorf("%v has no type in Avro", t)
}
