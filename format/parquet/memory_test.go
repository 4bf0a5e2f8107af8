package parquet_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	meta "github.com/parquet-go/parquet-go/format"

	"github.com/askback/askback/format"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pydata"
	"github.com/askback/askback/internal/testkit/suite"
)

// These tests assert no time. They count allocations, so none is parallel.

// limitMemory sets Go's memory limit until the test ends.
func limitMemory(t *testing.T, bytes int64) {
	was := debug.SetMemoryLimit(bytes)
	t.Cleanup(func() { debug.SetMemoryLimit(was) })
}

// unpackAll passes over the rows of a file, as a source that keeps none.
func unpackAll(file []byte) error {
	d := must.Get(parquet.Format[anyRow]().NewDecoder())
	rows, err := d.(format.Unpacker).Unpack(bytes.NewReader(file), int64(len(file)))
	if err == nil {
		_, err = io.Copy(io.Discard, rows)
	}
	return err
}

// page returns a page in zstd, whose data is filled up with zeros to a size.
func page(kind meta.PageType, count int, encoding meta.Encoding, data []byte, size int) []byte {
	plain := make([]byte, max(size, len(data)))
	copy(plain, data)
	packed := must.Get(zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))).EncodeAll(plain, nil)
	h := meta.PageHeader{Type: kind, UncompressedPageSize: int32(len(plain)), CompressedPageSize: int32(len(packed))}
	if kind == meta.DictionaryPage {
		h.DictionaryPageHeader = thrift.New(meta.DictionaryPageHeader{NumValues: int32(count)})
	} else {
		h.DataPageHeader = thrift.New(meta.DataPageHeader{
			NumValues: int32(count), Encoding: encoding,
			DefinitionLevelEncoding: meta.RLE, RepetitionLevelEncoding: meta.RLE,
		})
	}
	return append(must.Get(thrift.Marshal(new(thrift.CompactProtocol), &h)), packed...)
}

// fileOf returns a file with a required column of one type for each chunk.
func fileOf(of meta.Type, rows int, chunks ...[]byte) []byte {
	root := meta.SchemaElement{NumChildren: thrift.New(int32(len(chunks)))}
	m := meta.FileMetaData{Schema: []meta.SchemaElement{root}, RowGroups: []meta.RowGroup{{NumRows: int64(rows)}}}
	file := []byte("PAR1")
	for i, chunk := range chunks {
		m.Schema = append(m.Schema, meta.SchemaElement{Name: fmt.Sprint("c", i), Type: thrift.New(of)})
		m.RowGroups[0].Columns = append(m.RowGroups[0].Columns, meta.ColumnChunk{MetaData: meta.ColumnMetaData{
			Type: of, Codec: meta.Zstd, NumValues: int64(rows), DataPageOffset: int64(len(file)),
			TotalCompressedSize: int64(len(chunk)), TotalUncompressedSize: math.MaxInt32,
		}})
		file = append(file, chunk...)
	}
	return framed(file, must.Get(thrift.Marshal(new(thrift.CompactProtocol), &m)))
}

func TestSmallFilesStayWithinTheirRoom(t *testing.T) {
	const room, noRoom = 128 << 20, "more than 128 MiB of memory"
	small := page(meta.DataPage, 1, meta.Plain, nil, 8)
	large := page(meta.DataPage, 1, meta.Plain, nil, 16<<20)
	split := page(meta.DataPage, 1, meta.ByteStreamSplit, nil, 16<<20)
	var inTurn [][]byte
	for i := range 12 {
		inTurn = append(inTurn, slices.Concat(bytes.Repeat(small, i), large, bytes.Repeat(small, 11-i)))
	}
	number := func(n uint64) []byte { return binary.AppendUvarint(nil, n) }
	// Each row group is a list of 100,000 empty structs.
	group := slices.Concat([]byte{0x19, 0xfc}, number(100_000), make([]byte, 100_000), []byte{0x26, 0, 0})
	longNames := withFooter(fileOf(meta.Int64, 1, slices.Repeat([][]byte{small}, 2000)...), func(m *meta.FileMetaData) {
		m.Schema[0].Name = strings.Repeat("n", 1<<20)
		m.Schema = slices.Insert(m.Schema, 0, meta.SchemaElement{NumChildren: thrift.New(int32(1))})
	})
	// One miniblock has 2^30 lengths, all 1, and the texts are missing.
	lengths := slices.Concat(number(1<<30), []byte{1}, number(1<<30), []byte{2, 0, 0})
	deltas := page(meta.DataPage, 1<<30, meta.DeltaLengthByteArray, lengths, 0)
	// Each text is the one before and one more byte, so a page of 32 KiB holds 512 MiB of values.
	const texts = 1 << 15
	block := slices.Concat(number(texts), []byte{1}, number(texts))
	growing := slices.Concat(block, []byte{0, 2, 0}, block, []byte{2, 0, 0}, make([]byte, texts))
	prefixes := page(meta.DataPage, texts, meta.DeltaByteArray, growing, 0)
	// The page has two of its four indexes.
	fewIndexes := slices.Concat(
		page(meta.DictionaryPage, 2, 0, nil, 16),
		page(meta.DataPage, 4, meta.RLEDictionary, []byte{1, 2 << 1, 1}, 0),
	)
	longText := page(meta.DataPage, 1, meta.Plain, binary.LittleEndian.AppendUint32(nil, 100<<20), 101<<20)
	for name, c := range map[string]struct {
		file []byte
		want string
	}{
		"pages that fit":        {fileOf(meta.Int64, 1, slices.Repeat([][]byte{large}, 7)...), "<nil>"},
		"large pages":           {fileOf(meta.Int64, 1, slices.Repeat([][]byte{large}, 9)...), noRoom},
		"large pages in turn":   {fileOf(meta.Int64, 12, inTurn...), noRoom},
		"pages that are copied": {fileOf(meta.Int64, 1, slices.Repeat([][]byte{split}, 7)...), noRoom},
		"dictionary of bits":    {fileOf(meta.Boolean, 1, page(meta.DictionaryPage, 1<<27, 0, nil, 16<<20)), noRoom},
		"long text":             {fileOf(meta.ByteArray, 1, longText), "the row has more than"},
		"pages without rows":    {fileOf(meta.Int64, 1000, bytes.Repeat(large, 1000)), "its rows use little"},
		"lengths in no bytes":   {fileOf(meta.ByteArray, 1<<30, deltas), "a page is damaged"},
		"growing prefixes":      {fileOf(meta.ByteArray, texts, prefixes), "<nil>"},
		"too few indexes":       {fileOf(meta.Int64, 4, fewIndexes), "a page is damaged"},
		"footer of empty structs": {
			framed([]byte("PAR1"), append([]byte{0x49, 0xfc, 100}, bytes.Repeat(group, 100)...)), noRoom,
		},
		"long paths": {longNames, "shorter names"},
	} {
		t.Run(name, func(t *testing.T) {
			limitMemory(t, 2*room)
			var err error
			n := allocated(func() { err = unpackAll(c.file) })
			if !strings.Contains(fmt.Sprint(err), c.want) || n > room+room/4 {
				t.Errorf("%d MiB were allocated for %d bytes: %.300v, want %q", n>>20, len(c.file), err, c.want)
			}
		})
	}
}

func TestRoomFollowsTheMemoryLimit(t *testing.T) {
	file := fileOf(meta.Int64, 1, slices.Repeat([][]byte{page(meta.DataPage, 1, meta.Plain, nil, 16<<20)}, 9)...)
	limitMemory(t, 256<<20)
	if err := unpackAll(file); !strings.Contains(fmt.Sprint(err), "GOMEMLIMIT") {
		t.Errorf("got %v, want the remedy", err)
	}
	limitMemory(t, 512<<20)
	must.Do(t, unpackAll(file))
}

// A wide table needs more than any small file gets.
func TestRoomFollowsTheSizeOfTheFile(t *testing.T) {
	suite.System(t)    // it takes over 1 GiB
	const columns = 66 // of 16 MiB each
	large := page(meta.DataPage, 1, meta.Plain, nil, 16<<20)
	limitMemory(t, 8<<30)
	err := unpackAll(fileOf(meta.Int64, 1, slices.Repeat([][]byte{large}, columns)...))
	if text := fmt.Sprint(err); !strings.Contains(text, "MiB of memory") || strings.Contains(text, "GOMEMLIMIT") {
		t.Errorf("a small file: %v, want it refused whatever the memory", err)
	}
	runtime.GC()
	noise := make([]byte, 128<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it never fails
	large = page(meta.DataPage, 1, meta.Plain, noise, 16<<20)
	must.Do(t, unpackAll(fileOf(meta.Int64, 1, slices.Repeat([][]byte{large}, columns)...)))
}

// Each element takes two bytes in the row, and a map in the value.
func TestLargeValueIsRefused(t *testing.T) {
	type row struct{ L []struct{ B bool } }
	file := pack(t, []row{{make([]struct{ B bool }, 1<<20)}})
	must.Get(read[row](file))
	if _, err := read[anyRow](file); !strings.Contains(fmt.Sprint(err), "its value would take more") {
		t.Errorf("got %v", err)
	}
}

// The limit is that of a job in the chart's container of 1 GiB.
func TestLargeFilesOfOtherWriters(t *testing.T) {
	suite.System(t)
	dir := t.TempDir()
	pydata.Run(t, `
import os, pyarrow as pa, pyarrow.parquet as pq
os.chdir(sys.argv[1])
column = pa.array(["a" * (1 << 20)] * 100)
pq.write_table(pa.table({f"c{i}": column for i in range(9)}), "pages", compression="zstd", use_dictionary=False)
numbers = pa.array(range(150_000))
pq.write_table(pa.table({f"c{i}": numbers for i in range(60)}), "pyarrow")
texts = ", ".join(f"repeat('x', 700) || i AS t{n}" for n in range(3))
connect().execute(f"COPY (SELECT i, {texts} FROM range(130000) r(i)) TO 'duckdb' (FORMAT parquet, COMPRESSION zstd)")
`, dir)
	limitMemory(t, 1<<30/10*9)
	for name, want := range map[string]string{"pages": "MiB of memory", "pyarrow": "<nil>", "duckdb": "<nil>"} {
		file := must.Get(os.ReadFile(filepath.Join(dir, name)))
		var err error
		n := allocated(func() { err = unpackAll(file) })
		t.Logf("%s: %d MiB were allocated", name, n>>20)
		if !strings.Contains(fmt.Sprint(err), want) || n > 512<<20 {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
}
