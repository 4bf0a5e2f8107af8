package avro

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strconv"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/askback/askback/format"
	"github.com/askback/askback/format/debezium"
	"github.com/askback/askback/format/internal/cdc"
	"github.com/askback/askback/format/internal/registry"
	"github.com/askback/askback/internal/base/sizes"
)

// Debezium is the format of Debezium's change events in the wire format of a schema registry. It only
// decodes. Columns are mapped as by debezium.JSON, so by the tag `db`.
func Debezium[T any](r format.Registry) format.Format[debezium.Change[T]] {
	return cdc.Format[debezium.Change[T]](reflect.TypeFor[T](), changeReader((*registry.Client)(&r)))
}

func changeReader(client *registry.Client) func() (cdc.Reader, error) {
	type schemas struct {
		avro    *node
		connect *cdc.Schema
	}
	writers := registry.NewCache(func(ctx context.Context, id registry.Key) (s schemas, err error) {
		found, err := client.Schema(ctx, id)
		if err != nil {
			return s, err
		}
		texts, err := client.Texts(ctx, found, sr.TypeAvro)
		if err == nil {
			s.avro, err = parse(texts...)
		}
		if err != nil {
			return s, client.Unreadable(ctx, err)
		}
		s.connect = s.avro.connectSchema(0)
		return s, client.CheckReading(ctx, id, found, false, func(string) bool { return true })
	})
	read := func(ctx context.Context, id, record []byte) (*cdc.Schema, any, error) {
		s, rest, err := writers.Of(ctx, id, record)
		if err != nil {
			return nil, nil, err
		} else if id != nil {
			rest = record
		}
		in := input{b: rest, allowance: sizes.AllowanceFor(len(rest))}
		value := in.tree(s.avro, 0)
		if len(in.b) > 0 {
			in.fail(fmt.Errorf("%d bytes are left behind the value: the record was written with another schema", len(in.b)))
		}
		return s.connect, value, in.err
	}
	return func() (cdc.Reader, error) { return read, client.Check(false) }
}

// logicalNames are Debezium's names for the logical types of a schema that has no connect.name.
var logicalNames = map[string]string{
	"decimal": "Decimal", "date": "Date", "time-millis": "Time", "time-micros": "MicroTime",
	"timestamp-millis": "Timestamp", "timestamp-micros": "MicroTimestamp", "timestamp-nanos": "NanoTimestamp",
}

// connectSchema returns a node as Kafka Connect has it, down to the items of a column.
func (n *node) connectSchema(depth int) *cdc.Schema {
	s := &cdc.Schema{Optional: n.null() >= 0}
	if options := n.options(); len(options) == 1 {
		n = options[0]
	}
	s.Type, s.Name, s.Parameters = n.kind, n.label, map[string]string{"scale": strconv.Itoa(n.scale)}
	if name, ok := logicalNames[n.unit]; ok {
		s.Name = "io.debezium." + name
	} else if n.unit == variableScale {
		s.Name = "io.debezium.data.VariableScaleDecimal"
	}
	if n.label == "" && n.small {
		s.Type = "int16"
	}
	if n.kind == "array" && depth < 8 {
		s.Items = n.elem.connectSchema(depth + 1)
	}
	for i := 0; i < len(n.fields) && depth < 2; i++ {
		f := n.fields[i].typ.connectSchema(depth + 1)
		f.Field, f.Default = n.fields[i].name, n.fields[i].value
		switch v := f.Default.(type) {
		case []byte:
			f.Default = base64.StdEncoding.EncodeToString(v)
		case int, int32, int64, float32, float64:
			f.Default = json.Number(fmt.Sprint(v))
		}
		s.Fields = append(s.Fields, f)
	}
	return s
}

// tree reads a value as a cdc.Reader returns it.
func (in *input) tree(n *node, depth int) any {
	if depth > maxDepth {
		in.fail(errDeep)
	}
	if !in.spend(2 * anyBytes) {
		return nil
	}
	switch n.kind {
	case "union":
		if i, ok := in.index(len(n.branches)); ok {
			return in.tree(n.branches[i], depth)
		}
	case "enum":
		if i, ok := in.index(len(n.symbols)); ok {
			return n.symbols[i]
		}
	case "int", "long":
		return json.Number(strconv.FormatInt(in.integer(n), 10))
	case "string":
		return string(in.bytes())
	case "bytes":
		return base64.StdEncoding.EncodeToString(in.bytes())
	case "boolean", "float", "double", "fixed":
		switch b := in.take(int64(n.size)); {
		case in.err != nil:
		case n.kind == "boolean":
			return b[0] != 0
		case n.kind == "float":
			return json.Number(fmt.Sprint(math.Float32frombits(binary.LittleEndian.Uint32(b))))
		case n.kind == "double":
			return json.Number(fmt.Sprint(math.Float64frombits(binary.LittleEndian.Uint64(b))))
		default:
			return base64.StdEncoding.EncodeToString(b)
		}
	case "record":
		if !in.spend(objectBytes(len(n.fields))) {
			return nil
		}
		fields := make(map[string]any, len(n.fields))
		for i := range n.fields {
			fields[n.fields[i].name] = in.tree(n.fields[i].typ, depth+1)
		}
		return fields
	case "array", "map":
		in.spend(objectBytes(0))
		list, entries := []any{}, map[string]any{}
		in.err = cmp.Or(in.items(func(int) error {
			if n.kind == "array" {
				list = append(list, in.tree(n.elem, depth+1))
			} else {
				key := string(in.bytes())
				entries[key] = in.tree(n.elem, depth+1)
			}
			return in.err
		}), in.err)
		if n.kind == "array" {
			return list
		}
		return entries
	}
	return nil
}
