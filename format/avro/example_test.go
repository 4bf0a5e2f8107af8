package avro_test

import (
	"context"
	"fmt"
	"log"

	"github.com/askback/askback/format/avro"
)

// A program gives a format to a source or a sink, which calls it like this.
func ExamplePlain() {
	type Visit struct {
		Path string `avro:"path"`
	}
	const schema = `{"type": "record", "name": "Visit", "fields": [{"name": "path", "type": "string"}]}`
	e, err := avro.Plain[Visit](schema).NewEncoder()
	if err != nil {
		log.Fatal(err)
	}
	record, err := e.Append(context.Background(), nil, &Visit{"/home"})
	fmt.Printf("%q %v\n", record, err)
	// Output: "\n/home" <nil>
}
