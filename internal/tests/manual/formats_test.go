package manual_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr/srfake"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/protobuf"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

func TestFormatsDeadLetters(test *testing.T) {
	page := read(test, root+"/docs/connect/formats.md")
	test.Chdir(test.TempDir())
	const good, bad = `{"shop":"a","cents":100}`, `{"shop":"b","cents":"ten"}`
	for _, file := range []string{good + "\r\n\r\n" + bad + "\r\n", "[\n  " + good + ",\n  " + bad + "\n]\n"} {
		must.Do(test, os.WriteFile("orders.json", []byte(file), 0o600))

		type Order struct {
			Shop  string `json:"shop"`
			Cents int64  `json:"cents"`
		}
		t := stream.New("orders")
		orders := stream.From(t, "orders", files.Read(format.JSON[Order](), "orders.json"))
		rejected := stream.DeadLetters[[]byte](orders)

		dir := test.TempDir()
		stream.To(orders, "values", files.Sink[Order](dir+"/values", files.Single()))
		stream.To(rejected, "letters", files.Sink[stream.Dead[[]byte]](dir+"/letters", files.Single()))
		must.Get(askback.Run(test.Context(), t))
		if got := read(test, dir+"/values"); got != "a\t100\n" {
			test.Errorf("%q has the values %q", file, got)
		}
		dead := strings.Split(read(test, dir+"/letters"), "\t")
		if len(dead) != 3 || !strings.Contains(page, "\n"+dead[1]+"\n") || dead[2] != bad+"\n" {
			test.Errorf("%q: the page does not show %q", file, dead)
		}
	}
}

func TestFormatsInFiles(t *testing.T) {
	fake := srfake.New()
	defer fake.Close()
	url := fake.URL()

	type Order struct {
		Shop  string `avro:"shop"`
		Cents int64  `avro:"cents"`
	}
	const schema = `{"type": "record", "name": "Order", "fields": [
		{"name": "shop", "type": "string"},
		{"name": "cents", "type": "long", "default": 0}]}`
	registry := format.Registry{URL: url, Subject: "orders-value", Register: true}
	orders := avro.Registered[Order](registry, schema)

	names := protobuf.Plain[*wrapperspb.StringValue]()

	numbers := format.Func(
		func(record []byte) (int, error) { return strconv.Atoi(string(record)) },
		func(dst []byte, n int) ([]byte, error) { return strconv.AppendInt(dst, int64(n), 10), nil })

	order := func(i int) Order { return Order{"a\r\n", int64(i)} }
	throughFile(t, orders, order)
	throughFile(t, format.JSON[Order](), order)
	throughFile(t, names, func(i int) *wrapperspb.StringValue { return wrapperspb.String(strings.Repeat("\n", i%3)) })
	throughFile(t, numbers, func(i int) int { return i })
}

// throughFile writes values to a file and reads them back, both with kills.
func throughFile[T any](t *testing.T, f format.Format[T], value func(int) T) {
	t.Helper()
	dir, values := t.TempDir(), make([]T, 3000)
	show := func(v T) string { return strconv.Quote(fmt.Sprint(v)) }
	var want strings.Builder
	for i := range values {
		values[i] = value(i)
		want.WriteString(show(values[i]) + "\n")
	}
	writing, reading := stream.New("write"), stream.New("read")
	stream.To(stream.From(writing, "values", stream.Slice(values...)), "out", files.Write(f, dir+"/values", files.Single()))
	shown := stream.Map(stream.From(reading, "in", files.Read(f, dir+"/values")), "show", show)
	stream.To(shown, "out", files.Sink[string](dir+"/shown", files.Single()))
	for _, top := range []*stream.Topology{writing, reading} {
		must.Get(askback.Run(t.Context(), top, faults.Kill(2, 1)))
	}
	if got := read(t, dir+"/shown"); got != want.String() {
		t.Errorf("%T: %d bytes were read back, want %d:\n%.200s", f, len(got), want.Len(), got)
	}
}
