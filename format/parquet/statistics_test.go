package parquet_test

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	lib "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	meta "github.com/parquet-go/parquet-go/format"

	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pydata"
	"github.com/askback/askback/internal/testkit/suite"
)

func TestQueriesFindNaN(t *testing.T) {
	suite.System(t)
	type row struct {
		A float64
		B *float32
	}
	path := save(t, pack(t, []row{{1, new(float32(1))}, {math.NaN(), new(float32(math.NaN()))}, {1, nil}}))
	count := func(where string) string {
		return fmt.Sprintf("(SELECT count(*) FROM '%s' WHERE %s)", path, where)
	}
	got := pydata.Query(t, "SELECT "+strings.Join([]string{count("A != 1"), count("A > 1"), count("A <= 1"), count("B = 'NaN'::FLOAT")}, ", "))
	if fmt.Sprint(got) != "[[1 1 2 1]]" {
		t.Errorf("got %v", got)
	}
}

func TestBoundsOfZeroAndOfNothing(t *testing.T) {
	type row struct {
		Plus, Minus float32
		Empty       string
		Null        *string
	}
	withFooter(pack(t, []row{{Minus: float32(math.Copysign(0, -1))}}), func(m *meta.FileMetaData) {
		for i, want := range []string{"00000080 00000000 true", "00000080 00000000 true", "  true", "  false"} {
			s := m.RowGroups[0].Columns[i].MetaData.Statistics
			if got := fmt.Sprintf("%x %x %v", s.MinValue, s.MaxValue, s.MinValue != nil && s.MaxValue != nil); got != want {
				t.Errorf("column %d: %q, want %q", i, got, want)
			}
		}
	})
}

// Spark and Trino skip pages by their index. Here the first pages have only NULLs, and the last has the one value.
func TestIndexOfPages(t *testing.T) {
	type row struct {
		A *[16]byte
		B *[5]byte
		C *[]byte
		D *int64
	}
	rows, long := make([]row, 600_000), bytes.Repeat([]byte{0xff}, 20)
	rows[len(rows)-1] = row{&[16]byte{1}, &[5]byte{1}, &long, new(int64(1))}
	file, indexes := pack(t, rows), 0
	withFooter(file, func(m *meta.FileMetaData) {
		for _, c := range m.RowGroups[0].Columns {
			if c.ColumnIndexOffset == 0 {
				continue
			}
			var index meta.ColumnIndex
			must.Do(t, thrift.Unmarshal(new(thrift.CompactProtocol), file[c.ColumnIndexOffset:][:c.ColumnIndexLength], &index))
			pages := len(index.NullPages)
			if indexes++; pages < 2 || len(index.MaxValues) != pages || bytes.Compare(index.MaxValues[pages-1], c.MetaData.Statistics.MaxValue) < 0 {
				t.Errorf("column %s: %d pages have the upper bounds %x", c.MetaData.PathInSchema, pages, index.MaxValues)
			}
		}
	})
	if indexes == 0 {
		t.Error("no column has an index")
	}
}

func TestLongValuesAreNoBounds(t *testing.T) {
	opts := []parquet.Option{parquet.Compression("none"), parquet.RowGroupBytes(1 << 20)}
	header := stage(t, []base{}, opts...)
	record := stage(t, []base{{Shop: strings.Repeat("x", 1<<20)}}, opts...)[len(header):]
	parts := []io.Reader{bytes.NewReader(header)}
	for range 70 {
		parts = append(parts, bytes.NewReader(record))
	}
	var w heapWatcher
	must.Do(t, packer.Pack(&w, io.MultiReader(parts...)))
	if w.written > 71<<20 || w.most > 32<<20 {
		t.Errorf("70 MiB of values take %d MiB in the file, and %d MiB of memory", w.written>>20, w.most>>20)
	}
}

// A column whose values stop repeating goes on without its dictionary.
func TestDictionaryStaysSmall(t *testing.T) {
	type row struct{ Text string }
	rows := make([]row, 80_000)
	for i := 70_000; i < len(rows); i++ {
		rows[i].Text = fmt.Sprintf("%01000d", i)
	}
	file := pack(t, rows, parquet.Compression("none"))
	column := must.Get(lib.OpenFile(bytes.NewReader(file), int64(len(file)))).Metadata().RowGroups[0].Columns[0].MetaData
	if size := column.DataPageOffset - column.DictionaryPageOffset; column.DictionaryPageOffset == 0 || size > 3<<20 {
		t.Errorf("the dictionary at %d has %d bytes", column.DictionaryPageOffset, size)
	}
	if got := must.Get(read[row](file)); !slices.Equal(got, rows) {
		t.Error("the rows differ")
	}
}
