package parquet_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	meta "github.com/parquet-go/parquet-go/format"

	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pydata"
	"github.com/askback/askback/internal/testkit/suite"
)

var allCodecs = []string{"none", "snappy", "zstd", "gzip", "lz4", "brotli"}

func TestOthersReadOurs(t *testing.T) {
	suite.System(t)
	rows := generate(random(t), 150)
	paths := []string{save(t, pack(t, rows[:0]))}
	for _, codec := range allCodecs {
		paths = append(paths, save(t, pack(t, rows, parquet.Compression(codec))))
	}
	var got [][2]any
	must.Do(t, json.Unmarshal([]byte(pydata.Run(t, valuesPy+`
json.dump([[rows(pq.read_table(p, page_checksum_verification=True)), rows(by_duckdb(p))] for p in sys.argv[1:]], sys.stdout)`, paths...)), &got))
	for i, name := range append([]string{"no rows"}, allCodecs...) {
		want := plain(reflect.ValueOf(rows[:min(i, 1)*len(rows)]))
		sameRows(t, "pyarrow, "+name, got[i][0], want)
		sameRows(t, "DuckDB, "+name, got[i][1], want)
	}
}

// Engines skip row groups by their statistics, so wrong ones lose rows.
func TestStatisticsOfRowGroups(t *testing.T) {
	suite.System(t)
	rows := generate(random(t), 12000)
	out := pydata.Run(t, `
import pyarrow.parquet as pq, pyarrow.compute as pc
f, checked = pq.ParquetFile(sys.argv[1]), 0
for g in range(f.num_row_groups):
    table = f.read_row_group(g)
    for c in range(f.metadata.num_columns):
        column = f.metadata.row_group(g).column(c)
        if column.path_in_schema in table.column_names:
            values = table[column.path_in_schema].combine_chunks()
            values = getattr(values, "storage", values)
            bounds, s = pc.min_max(values), column.statistics
            assert (s.min, s.max, s.null_count) == (bounds["min"].as_py(), bounds["max"].as_py(), values.null_count), (column, bounds)
            checked += 1
print(f.num_row_groups > 2, checked // f.num_row_groups, f.read()["ID"].to_pylist() == list(range(12000)))
print([f.metadata.row_group(0).column(c).has_dictionary_page for c in (12, 13)])`, save(t, pack(t, rows, parquet.RowGroupBytes(1<<20))))
	if want := "True 24 True\n[False, True]\n"; out != want {
		t.Errorf("got %q, want %q", out, want)
	}
}

func TestBoundsOfSixteenBytes(t *testing.T) {
	type row struct {
		A [16]byte
		B *[16]byte `parquet:",uuid"`
	}
	r, rows := random(t), make([]row, 1000)
	for at := range 15 { // the values differ in two bytes
		var all []string
		for i := range rows {
			var b [16]byte
			b[at], b[at+1] = byte(r.Uint32()), byte(r.Uint32())
			rows[i], all = row{b, &b}, append(all, string(b[:]))
		}
		withFooter(pack(t, rows), func(m *meta.FileMetaData) {
			for _, c := range m.RowGroups[0].Columns {
				if s := c.MetaData.Statistics; string(s.MinValue) != slices.Min(all) || string(s.MaxValue) != slices.Max(all) {
					t.Errorf("from %x to %x, want from %x to %x", s.MinValue, s.MaxValue, slices.Min(all), slices.Max(all))
				}
			}
		})
	}
}

type base struct {
	Shop string
	Kind int // hidden
}

type tagged struct {
	base
	Kind   string
	Skip   func()        `parquet:"-"`
	Cents  int64         `parquet:"price,decimal(18,2)"`
	Float  float64       `parquet:"float,decimal(5,3)"`
	Rat    *big.Rat      `parquet:"rat,decimal(30,5)"`
	Int    *big.Int      `parquet:"int,decimal(38,0)"`
	Addr   netip.Addr    `parquet:"addr"`
	Cut    time.Time     `parquet:"cut"`
	Nanos  time.Time     `parquet:"nanos,timestamp-nanos"`
	Day    time.Time     `parquet:"day,date"`
	Took   time.Duration `parquet:"took,duration-millis"`
	Prices []string      `parquet:"prices,decimal(4,1)"`
}

func TestTagsAsDuckDBSeesThem(t *testing.T) {
	suite.System(t)
	at := time.Date(1969, 3, 1, 0, 30, 0, 123456789, time.FixedZone("", 3600))
	path := save(t, pack(t, []tagged{{base{"Bonn", 1}, "k", nil, -5, 0.1, big.NewRat(-1, 8), new(big.Int).Lsh(big.NewInt(1), 100),
		netip.MustParseAddr("::1"), at, at, at, 1500 * time.Millisecond, []string{"+1.50", ".5", "-0"}}}))
	got := pydata.Query(t, "FROM read_parquet(?)", path)
	want := []string{"Bonn", "k", "-0.05", "0.100", "-0.12500", "1267650600228229401496703205376", "::1",
		"1969-02-28 23:30:00.123456+00", "1969-02-28 23:30:00.123456789+00", "1969-03-01", "1500", "[1.5, 0.5, 0.0]"}
	if len(got) != 1 || !slices.Equal(got[0], want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func encoderError[T any](opts ...parquet.Option) error {
	_, err := parquet.Format[T](opts...).NewEncoder()
	return err
}

type tree struct{ Children []tree }

func TestUnfitTypes(t *testing.T) {
	type inner struct{ C chan int }
	wantError(t, encoderError[int](), "a row is a struct")
	wantError(t, encoderError[time.Time](), "a row is a struct")
	wantError(t, encoderError[struct{ A []inner }](), "field A.C", "chan int")
	wantError(t, encoderError[struct{ A any }](), "field A")
	wantError(t, encoderError[struct{ A **int }](), "field A")
	wantError(t, encoderError[struct{ A [2]int }](), "field A")
	wantError(t, encoderError[struct{ A struct{} }](), "field A", "no exported field")
	wantError(t, encoderError[struct{ A map[*int]int }](), "field A", "key")
	wantError(t, encoderError[struct{ A time.Duration }](), "field A", "duration-millis")
	wantError(t, encoderError[struct{ A *big.Rat }](), "field A", "decimal(18,2)")
	wantError(t, encoderError[struct{ *base }](), "field base", "embedded pointer")
	wantError(t, encoderError[tree](), "field Children", "holds itself")
	wantError(t, encoderError[struct {
		A int `parquet:"B"`
		B int
	}](), "field B", `"B" too`)
	wantError(t, encoderError[struct {
		A int `parquet:",date"`
	}](), "field A", "date", "not for int")
	wantError(t, encoderError[struct {
		A int `parquet:",decimal(2:18)"`
	}](), "field A", "decimal(PRECISION,SCALE)")
	wantError(t, encoderError[struct {
		A int `parquet:",decimal(39,0)"`
	}](), "field A", "1 to 38")
	wantError(t, encoderError[base](parquet.Compression("lzo")), "Compression", "zstd")
	wantError(t, encoderError[base](parquet.RowGroupBytes(0)), "RowGroupBytes")
}

func appendError[T any](t *testing.T, v T) error {
	out, err := must.Get(parquet.Format[T]().NewEncoder()).Append(t.Context(), []byte("before"), &v)
	if err != nil && string(out) != "before" {
		t.Errorf("the refused value has left %q", out)
	}
	return err
}

func TestUnfitValues(t *testing.T) {
	ok := tagged{Nanos: time.Unix(0, 0)}
	must.Do(t, appendError(t, ok))
	for want, change := range map[string]func(*tagged){
		"Shop: its text is not valid UTF-8":       func(x *tagged) { x.Shop = "\xff" },
		"Cents: 10000000000000000.00 does not":    func(x *tagged) { x.Cents = 1e18 },
		"Float: 0.0001 has more than 3 digits":    func(x *tagged) { x.Float = 0.0001 },
		"Float: 100 does not fit decimal(5,3)":    func(x *tagged) { x.Float = 100 },
		`Float: "NaN" is no decimal`:              func(x *tagged) { x.Float = math.NaN() },
		"Rat: 1/3 has no exact decimal form":      func(x *tagged) { x.Rat = big.NewRat(1, 3) },
		"Int: 3402823669209384634633746074317682": func(x *tagged) { x.Int = new(big.Int).Lsh(big.NewInt(1), 128) },
		`Prices: "" is no decimal`:                func(x *tagged) { x.Prices = []string{"1", ""} },
		`Prices: "1.2.3" is no decimal`:           func(x *tagged) { x.Prices = []string{"1.2.3"} },
		"Nanos: 0001-01-01":                       func(x *tagged) { x.Nanos = time.Time{} },
		"Cut: 300000-":                            func(x *tagged) { x.Cut = time.Date(300000, 1, 1, 0, 0, 0, 0, time.UTC) },
		"Day: 6000000-":                           func(x *tagged) { x.Day = time.Date(6000000, 1, 1, 0, 0, 0, 0, time.UTC) },
	} {
		x := ok
		change(&x)
		wantError(t, appendError(t, x), "field "+want)
	}
	wantError(t, appendError(t, everything{Small: "0", Large: "0", Labels: map[string]string{"\xc3": ""}}), "field Labels", "UTF-8")
	wantError(t, appendError(t, struct{ M map[time.Time]int }{map[time.Time]int{time.Unix(0, 1): 1, time.Unix(0, 2): 2}}), "field M", "two of its keys")
}

func TestTimeTakesTheUnitOfItsColumn(t *testing.T) {
	got := must.Get(read[one[time.Time]](pack(t, []one[time.Time]{{time.Unix(0, 1001)}})))
	if got[0].V.UnixNano() != 1000 {
		t.Errorf("got %v", got)
	}
}

func TestOmitzeroReadsNullAsZero(t *testing.T) {
	type row struct {
		V int `parquet:",omitzero"`
	}
	got := must.Get(read[row](pack(t, []one[*int]{{nil}, {new(7)}})))
	if got[0].V != 0 || got[1].V != 7 {
		t.Errorf("got %v", got)
	}
}

func TestAppendAllocatesNothing(t *testing.T) {
	rows, ctx := generate(random(t), 50), t.Context()
	e, buf := must.Get(parquet.Format[everything]().NewEncoder()), []byte(nil)
	if n := testing.AllocsPerRun(10, func() {
		for i := range rows {
			buf, _ = e.Append(ctx, buf[:0], &rows[i])
		}
	}); n > 0 {
		t.Errorf("%v allocations for 50 rows", n)
	}
	if !bytes.Equal(stage(t, rows), stage(t, rows)) {
		t.Error("the same values have other records")
	}
}

func TestPackRefusesBadRows(t *testing.T) {
	staged := stage(t, generate(random(t), 3))
	wantError(t, packer.Pack(io.Discard, bytes.NewReader(nil)), "header")
	wantError(t, packer.Pack(io.Discard, bytes.NewReader(staged[:100])), "header")
	wantError(t, packer.Pack(io.Discard, bytes.NewReader(staged[:len(staged)-1])), "does not fit its header")
	wantError(t, packer.Pack(io.Discard, bytes.NewReader(append(slices.Clip(staged), 1, 0))), "does not fit its header")
	broken := errors.New("broken")
	if err := packer.Pack(io.Discard, io.MultiReader(bytes.NewReader(staged), iotest.ErrReader(broken))); !errors.Is(err, broken) {
		t.Errorf("the error of the reader has become %v", err)
	}
	r, w := io.Pipe()
	r.CloseWithError(broken)
	if err := packer.Pack(w, bytes.NewReader(staged)); !errors.Is(err, broken) {
		t.Errorf("the error of the writer has become %v", err)
	}
	staged[bytes.Index(staged, []byte("parquet"))+len("parquet")]++
	if err := packer.Pack(io.Discard, bytes.NewReader(staged)); !errors.Is(err, stored.ErrNewer) {
		t.Errorf("rows of a later version: %v", err)
	}
}

// A later release must pack what this one has staged, and count the same positions.
func TestRowFormStays(t *testing.T) {
	type row struct {
		A *int32
		B []string
	}
	const want = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xffparquet\x01<\x06snappy\x80\x80\x80 " + "\x00\b\x00\x00\x00\x00\x00\x00\x00\x02" +
		"\x01A\x01\x02\x01\x00 \x00\x00\x00\x00" + "\x01B\t\x00\x00\x00\x00\x00\x00\x00\x01" + "\aelement\x06\x01\x00\x00\x00\x00\x00\x00\x00" +
		"\x06\x01\x03\x01\x01x\x00" + "\x02\x00\x00"
	if got := stage(t, []row{{new(int32(-2)), []string{"x"}}, {}}); string(got) != want {
		t.Errorf("got %q", got)
	}
}

// heapWatcher notes the most live memory at a few writes.
type heapWatcher struct{ written, most uint64 }

func (w *heapWatcher) Write(p []byte) (int, error) {
	if (w.written+uint64(len(p)))>>22 > w.written>>22 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		w.most = max(w.most, m.HeapAlloc)
	}
	w.written += uint64(len(p))
	return len(p), nil
}

func TestPackHoldsOneRowGroup(t *testing.T) {
	rows := make([]base, 1000)
	for i := range rows {
		rows[i].Shop = fmt.Sprint(i, strings.Repeat("x", 1000))
	}
	opts := []parquet.Option{parquet.Compression("none"), parquet.RowGroupBytes(1 << 20)}
	header := stage(t, rows[:0], opts...)
	parts, records := []io.Reader{bytes.NewReader(header)}, stage(t, rows, opts...)[len(header):]
	for range 64 {
		parts = append(parts, bytes.NewReader(records))
	}
	var w heapWatcher
	must.Do(t, packer.Pack(&w, io.MultiReader(parts...)))
	if w.written < 60<<20 || w.most > 32<<20 {
		t.Errorf("%d bytes of memory for a file of %d", w.most, w.written)
	}
}

func TestSmallFilesAreCheap(t *testing.T) {
	staged := stage(t, generate(random(t), 10))
	all := allocated(func() {
		for range 100 {
			must.Do(t, packer.Pack(io.Discard, bytes.NewReader(staged)))
		}
	})
	if each := all / 100; each > 2<<20 {
		t.Errorf("each file has allocated %d bytes", each)
	}
}
