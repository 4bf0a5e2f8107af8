package protobuf_test

import (
	"context"
	"fmt"
	"log"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/askback/askback/format/protobuf"
)

// A program gives a format to a source or a sink, which calls it like this.
func ExamplePlain() {
	d, err := protobuf.Plain[*wrapperspb.StringValue]().NewDecoder()
	if err != nil {
		log.Fatal(err)
	}
	var name *wrapperspb.StringValue
	err = d.Decode(context.Background(), []byte("\x0a\x03Ada"), &name)
	fmt.Println(name.GetValue(), err)
	// Output: Ada <nil>
}
