package avro_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/testkit/must"
)

// These tests assert no time. Without the bounds most of them would not end.

func varint(n int) string      { return string(binary.AppendVarint(nil, int64(n))) }
func prefixed(s string) string { return varint(len(s)) + s }

// containerOf returns a file of one block.
func containerOf(schema, codec string, count int, block string) []byte {
	const sync = "ssssssssssssssss"
	header := "Obj\x01" + varint(2) + prefixed("avro.schema") + prefixed(schema) +
		prefixed("avro.codec") + prefixed(codec) + "\x00"
	return []byte(header + sync + varint(count) + prefixed(block) + sync)
}

// withID returns a record of an id, and further fields.
func withID(fields ...string) string {
	return `{"type":"record","name":"R","fields":[{"name":"id","type":"long"},` + strings.Join(fields, ",") + `]}`
}

// numbered joins n texts, each with its number for %[1]d.
func numbered(n int, text string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = fmt.Sprintf(text, i)
	}
	return strings.Join(all, ",")
}

// doubling returns a type of 2^n empty records.
func doubling(n int) string {
	t := `{"type":"record","name":"E0","fields":[]}`
	for i := range n {
		const pair = `{"type":"record","name":"E%d","fields":[{"name":"a","type":%s},{"name":"b","type":"E%d"}]}`
		t = fmt.Sprintf(pair, i+1, t, i)
	}
	return t
}

type onlyID struct {
	ID int64 `avro:"id"`
}

// firstError reads a file up to its first error.
func firstError[T any](t *testing.T, f format.Format[T], file []byte) error {
	d := must.Get(f.NewDecoder())
	records, err := recordsOf(d.(format.FileDecoder), file)
	for i := 0; i < len(records) && err == nil; i++ {
		err = d.Decode(t.Context(), records[i], new(T))
	}
	return err
}

// readAll returns the first error of a file, and how many bytes were allocated for it.
func readAll[T any](t *testing.T, file []byte) (allocated uint64, err error) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err = firstError(t, avro.Container[T](""), file)
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc, err
}

func TestSmallFilesCostLittle(t *testing.T) {
	const (
		read  = "<nil>"
		large = "its value would take more than"
		odd   = `{"name":"odd","type":"string","default":null}`
		x     = `{"name":"x","type":%s}`
	)
	columns := numbered(1000, `{"name":"c%d","type":["null","string"],"default":null}`)
	nulls := strings.Repeat("\x00", 1000)
	arrays := fmt.Sprintf(x, `{"type":"array","items":{"type":"array","items":"null"}}`)
	decimals := `{"type":"array","items":{"type":"bytes","logicalType":"decimal","precision":60000,"scale":60000}}`
	for name, c := range map[string]struct {
		schema, rest     string
		asStruct, asMaps string
	}{
		"wide":             {withID(columns), nulls, read, read},
		"one odd default":  {withID(columns, odd), nulls + "\x00", read, read},
		"all defaults odd": {withID(numbered(1000, `{"name":"c%d","type":"string","default":1}`)), nulls, read, read},
		"empty records":    {withID(fmt.Sprintf(x, doubling(40))), "", read, large},
		"nested defaults": {
			withID(fmt.Sprintf(x, strings.NewReplacer(`"a",`, `"a","default":{},`, `"b",`, `"b","default":{},`).
				Replace(doubling(40)))), "", read, large,
		},
		"long name": {withID(`{"name":"` + strings.Repeat("n", 2000) + `","type":"null"}`), "", "a name", "a name"},
		"arrays of nothing": {
			withID(arrays), varint(10_000) + strings.Repeat(varint(4000)+"\x00", 10_000) + "\x00", read, large,
		},
		"long decimals": {
			withID(fmt.Sprintf(x, decimals)), varint(10_000) + strings.Repeat("\x02\x01", 10_000) + "\x00", read, large,
		},
		"too wide": {withID(numbered(20_001, `{"name":"c%d","type":"null"}`)), "", "wider than", "wider than"},
		"too long": {withID(columns) + strings.Repeat(" ", 2<<20), nulls, "has more than", "has more than"},
		"large fixed types": {
			withID(numbered(1000, `{"name":"c%d","type":["null",{"type":"fixed","name":"F%[1]d","size":100000000}]}`)),
			nulls, "fixed types", "fixed types",
		},
	} {
		t.Run(name, func(t *testing.T) {
			file := containerOf(c.schema, "null", 1, varint(1)+c.rest)
			check := func(want string, allocated uint64, err error) {
				if !strings.Contains(fmt.Sprint(err), want) || allocated > 300<<20 {
					t.Errorf("%d MiB were allocated: %.300v, want %q", allocated>>20, err, want)
				}
			}
			allocated, err := readAll[onlyID](t, file)
			check(c.asStruct, allocated, err)
			allocated, err = readAll[map[string]any](t, file)
			check(c.asMaps, allocated, err)
		})
	}
}

// A record that is too large for its type is a bad record, and does not fail the whole file.
func TestLargeValueIsOneBadRecord(t *testing.T) {
	schema := withID(`{"name":"x","type":["null",` + doubling(40) + `]}`)
	d := must.Get(avro.Container[map[string]any]("").NewDecoder())
	records := must.Get(recordsOf(d.(format.FileDecoder), containerOf(schema, "null", 2, "\x02\x02\x04\x00")))
	if err := d.Decode(t.Context(), records[0], new(map[string]any)); !errors.Is(err, sizes.ErrLargeValue) {
		t.Errorf("the first record: %v", err)
	}
	must.Do(t, d.Decode(t.Context(), records[1], new(map[string]any)))
}

// A block is in memory once, whether its records are many or large.
func TestBlockIsPassedOnInPortions(t *testing.T) {
	const size = 16 << 20
	packer := must.Get(zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1)))
	for count, record := range map[int]string{size: prefixed(""), 4: prefixed(strings.Repeat("x", size/4))} {
		block := packer.EncodeAll(bytes.Repeat([]byte(record), count), nil)
		file := containerOf(`"string"`, "zstandard", count, string(block))
		d := must.Get(avro.Container[string]("").NewDecoder())
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		n := must.Get(io.Copy(io.Discard, d.(plaintext.Unpacker).Unpack(bytes.NewReader(file))))
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; n < size || allocated > 3*size/2 {
			t.Errorf("%d records: %d bytes came, and %d were allocated", count, n, allocated)
		}
	}
}

func TestLargeBlockKeepsItsRecords(t *testing.T) {
	var block strings.Builder
	var want []string
	for i, size := range []int{10, 3 << 20, 0, 600 << 10, 600 << 10, 2 << 20, 2 << 20, 5} {
		want = append(want, prefixed(strings.Repeat(fmt.Sprint(i), size)))
		block.WriteString(want[i])
	}
	decoder := func() format.FileDecoder {
		return must.Get(avro.Container[string]("").NewDecoder()).(format.FileDecoder)
	}
	got := must.Get(recordsOf(decoder(), containerOf(`"string"`, "null", len(want), block.String())))
	if len(got) != len(want) || string(bytes.Join(got, nil)) != block.String() {
		t.Errorf("%d records, which differ", len(got))
	}
	damaged := containerOf(`"string"`, "null", len(want)+1, block.String())
	text, err := io.ReadAll(decoder().(plaintext.Unpacker).Unpack(bytes.NewReader(damaged)))
	if err == nil || len(text) > 100 {
		t.Errorf("a block that lacks its last record: %d bytes, %v", len(text), err)
	}
}

// FuzzContainer changes the schema and the records apart, so that most files get past their header.
func FuzzContainer(f *testing.F) {
	f.Add(schema, "null", uint8(1), must.Get(encode(f, avro.Plain[Order](schema), order)))
	f.Add(trees, "null", uint8(1), must.Get(encode(f, avro.Plain[Tree](trees), tree(1))))
	f.Add(withID(`{"name":"x","type":`+doubling(3)+`,"default":1}`), "deflate", uint8(0), "\x03\x00")
	f.Add(withID(`{"name":"x","type":{"type":"bytes","logicalType":"decimal","precision":5,"scale":-2}}`),
		"", uint8(1), "\x02\x02\x01")
	untyped, typed := avro.Container[any](""), avro.Container[Order]("")
	f.Fuzz(func(t *testing.T, schema, codec string, count uint8, block string) {
		file := containerOf(schema, codec, int(count), block)
		_ = firstError(t, untyped, file)
		_ = firstError(t, typed, file)
	})
}
