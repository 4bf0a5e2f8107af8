package format_test

import (
	"context"
	"fmt"
	"log"

	"github.com/askback/askback/format"
)

// A program gives a format to a source or a sink, which calls it like this.
func ExampleJSON() {
	type Order struct {
		Shop  string `json:"shop"`
		Cents int64  `json:"cents"`
	}
	d, err := format.JSON[Order](format.JSONKnownFields()).NewDecoder()
	if err != nil {
		log.Fatal(err)
	}
	for _, record := range []string{`{"shop":"a","cents":250}`, `{"shop":"a","cent":250}`} {
		var order Order
		err := d.Decode(context.Background(), []byte(record), &order)
		fmt.Println(order, err)
	}
	// Output:
	// {a 250} <nil>
	// { 0} field cent, byte 20: unknown field "cent"
}
