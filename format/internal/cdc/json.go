package cdc

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
)

// NewJSON returns a Reader of what Kafka Connect's JsonConverter writes.
func NewJSON() (Reader, error) {
	var schemas [2]struct {
		head   []byte
		schema *Schema
	} // the latest, so those of keys and of values
	return func(_ context.Context, _, record []byte) (_ *Schema, value any, err error) {
		for _, s := range schemas { // a schema is most of its record, and is not parsed again
			if rest, ok := bytes.CutPrefix(record, s.head); ok && s.schema != nil && bytes.HasSuffix(rest, []byte("}")) && parse(rest[:len(rest)-1], &value) == nil {
				return s.schema, value, nil
			}
		}
		if err := parse(record, &value); err != nil {
			return nil, nil, fmt.Errorf("it is no JSON (for Avro, use avro.Debezium): %w", err)
		}
		object, _ := value.(map[string]any)
		payload, hasPayload := object["payload"]
		if described, _ := object["schema"].(map[string]any); !hasPayload || described == nil || len(object) != 2 {
			return nil, value, nil
		}
		var envelope struct {
			Schema  *Schema
			Payload json.RawMessage
		}
		if err := parse(record, &envelope); err != nil {
			return nil, nil, fmt.Errorf("its schema: %w", err)
		}
		if head, ok := bytes.CutSuffix(record, append(envelope.Payload, '}')); ok {
			schemas[1] = schemas[0]
			schemas[0].head, schemas[0].schema = bytes.Clone(head), envelope.Schema
		}
		return envelope.Schema, payload, nil
	}, nil
}

func parse(text []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	err := d.Decode(into)
	if err == nil && len(bytes.TrimSpace(text[d.InputOffset():])) > 0 {
		err = fmt.Errorf("more follows the value at byte %d", d.InputOffset())
	}
	return err
}
