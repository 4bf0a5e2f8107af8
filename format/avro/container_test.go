package avro_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	lib "github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/internal/testkit/must"
)

// A container that is cut anywhere but behind a block is refused.
func TestContainerCutShort(t *testing.T) {
	var out bytes.Buffer
	w := must.Get(ocf.NewWriter(&out, lib.MustParse(schema), ocf.WithCodec(ocf.DeflateCodec(1)), ocf.WithBlockCount(2)))
	for range 3 {
		must.Do(t, w.Encode(&order))
	}
	must.Do(t, w.Close())
	file := out.Bytes()
	for n := 1; n < len(file); n++ {
		_, err := recordsOf(must.Get(avro.Container[Order]("").NewDecoder()).(format.FileDecoder), file[:n])
		if whole := bytes.HasSuffix(file[:n], file[len(file)-16:]); whole != (err == nil) {
			t.Errorf("%d of %d bytes: %v", n, len(file), err)
		}
	}
}

func TestMergedBlocks(t *testing.T) {
	type encoder interface {
		format.Encoder[string]
		format.FileEncoder
		Merge([]byte) []byte
	}
	f := avro.Container[string](`"string"`)
	e := must.Get(f.NewEncoder()).(encoder)
	file := e.AppendHeader(nil)
	var want [][]byte
	for i, size := range slices.Concat(make([]int, 200), []int{100_000, 40_000, 40_000, 3}) {
		text := fmt.Sprint(i, strings.Repeat("x", size))
		want = append(want, must.Get(e.Append(t.Context(), nil, &text)))
		file = e.AppendRecord(file, want[i])
	}
	other := must.Get(avro.Container[Order]("").NewEncoder()).(interface{ Merge([]byte) []byte })
	if !bytes.Equal(other.Merge(slices.Clone(file)), file) {
		t.Error("the file of another schema was changed")
	}
	for range 2 { // as after a write that has failed
		file = e.Merge(file)
		got, err := recordsOf(must.Get(f.NewDecoder()).(format.FileDecoder), file)
		if blocks := bytes.Count(file, file[len(file)-16:]) - 1; err != nil || blocks != 4 || !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("%d records in %d blocks, %v", len(got), blocks, err)
		}
	}
}
