package parquet_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	meta "github.com/parquet-go/parquet-go/format"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pydata"
	"github.com/askback/askback/internal/testkit/suite"
)

type anyRow = map[string]any

// read does what a source does with a file, up to the first error.
func read[T any](file []byte) ([]T, error) { return readIn[T](context.Background(), file) }

func readIn[T any](ctx context.Context, file []byte, options ...parquet.Option) (rows []T, err error) {
	d, err := parquet.Format[T](options...).NewDecoder()
	if err != nil {
		return nil, err
	}
	unpacked, err := d.(format.Unpacker).Unpack(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, err
	}
	defer unpacked.Close()
	text, err := io.ReadAll(unpacked)
	if err != nil {
		return nil, err
	}
	size, err := d.(format.FileDecoder).Header(text, true)
	for text = text[size:]; len(text) > 0 && err == nil; text = text[size:] {
		var record []byte
		if size, record, err = d.(format.FileDecoder).Split(text, true); err == nil {
			rows = append(rows, *new(T))
			err = d.Decode(ctx, record, &rows[len(rows)-1])
		}
	}
	return rows, err
}

func mustRead[T any](t *testing.T, path string) []T {
	t.Helper()
	rows, err := read[T](must.Get(os.ReadFile(path)))
	if err != nil {
		t.Errorf("%s: %v", filepath.Base(path), err)
	}
	return rows
}

func TestRoundTrip(t *testing.T) {
	rows := generate(random(t), 6000)
	for i, codec := range allCodecs {
		rows := rows[:max(300, len(rows)-i*len(rows))]
		got, err := read[everything](pack(t, rows, parquet.Compression(codec), parquet.RowGroupBytes(1<<20)))
		if must.Do(t, err); !reflect.DeepEqual(got, rows) {
			sameRows(t, codec, plain(reflect.ValueOf(got)), plain(reflect.ValueOf(rows)))
			t.Errorf("%s: the rows differ", codec)
		}
	}
}

// The first rows suggest a dictionary, and the later ones burst it in each row group. One row is larger than any buffer.
func TestDictionaryOverflows(t *testing.T) {
	type row struct {
		A string
		B *string
	}
	rows := make([]row, 200_000)
	for i := range rows[2000:] {
		rows[2000+i] = row{fmt.Sprintf("%020d", i), new(fmt.Sprintf("%021d", i))}
	}
	for i := range rows[:2000] {
		rows[i].B = new("")
	}
	rows[5000].A = strings.Repeat("long", 300_000)
	got, err := read[row](pack(t, rows, parquet.RowGroupBytes(4<<20)))
	if must.Do(t, err); !reflect.DeepEqual(got, rows) {
		t.Error("the rows differ")
	}
}

func TestMostlyNull(t *testing.T) {
	rows := make([]one[*everything], 30_000)
	rows[len(rows)-1].V = &generate(random(t), 1)[0]
	var file []byte
	if n := allocated(func() { file = pack(t, rows) }); n > 60<<20 {
		t.Errorf("%d bytes were allocated", n)
	}
	if got, err := read[one[*everything]](file); err != nil || !reflect.DeepEqual(got, rows) {
		t.Errorf("the rows differ: %v", err)
	}
}

func TestWeReadTheirs(t *testing.T) {
	suite.System(t)
	rows, dir := generate(random(t), 400), t.TempDir()
	pydata.Run(t, `
import os, pyarrow as pa, pyarrow.parquet as pq
os.chdir(sys.argv[2])
table = pq.read_table(sys.argv[1])
for codec in ["none", "snappy", "gzip", "brotli", "zstd", "lz4"]:
    for pages in ["1.0", "2.0"]:
        pq.write_table(table, f"{codec}-{pages}", compression=codec, data_page_version=pages, row_group_size=300, data_page_size=500, write_batch_size=50)
pq.write_table(table, "spark", use_deprecated_int96_timestamps=True, use_compliant_nested_type=False, use_dictionary=False, write_page_checksum=True)
pq.write_table(table, "integers", store_decimal_as_integer=True, dictionary_pagesize_limit=200, write_batch_size=50)
def encoded(name, **by):
    pq.write_table(table, name, use_dictionary=False, data_page_version="2.0", column_encoding={c: e for e, columns in by.items() for c in columns.split()})
encoded("delta", DELTA_BINARY_PACKED="ID I8 I32 U32 U64 At Numbers.list.element", DELTA_BYTE_ARRAY="Text Note Hash Large", DELTA_LENGTH_BYTE_ARRAY="City Blob", RLE="Flag Maybe")
encoded("split", BYTE_STREAM_SPLIT="ID I32 F32 F64 Hash Large Holes.list.element")
db = connect()
for version in ["V1", "V2"]:
    for codec in ["uncompressed", "snappy", "zstd", "lz4"]:
        db.execute(f"COPY (FROM read_parquet(?)) TO 'duckdb-{version}-{codec}' (FORMAT parquet, PARQUET_VERSION {version}, COMPRESSION {codec})", [sys.argv[1]])
`, save(t, pack(t, rows)), dir)
	paths, want := must.Get(filepath.Glob(dir+"/*")), plain(reflect.ValueOf(rows))
	for _, path := range paths {
		sameRows(t, filepath.Base(path), plain(reflect.ValueOf(mustRead[everything](t, path))), want)
	}
	if len(paths) != 24 {
		t.Errorf("there are %d files", len(paths))
	}
}

// The library's module has many of the format's public test files. We add the types that these and ours lack.
func TestPublicFilesAsPyarrowReadsThem(t *testing.T) {
	suite.System(t)
	module := strings.TrimSpace(string(must.Get(exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/parquet-go/parquet-go").Output())))
	dir := t.TempDir()
	var tables map[string]any
	must.Do(t, json.Unmarshal([]byte(pydata.Run(t, valuesPy+`
import glob, decimal
numbers = [-86400001, 0, 1, 86399, None]
pq.write_table(pa.table({
    **{"at_" + unit: pa.array(numbers, pa.timestamp(unit, zone)) for unit, zone in [("s", None), ("ms", "UTC"), ("us", None), ("ns", "Asia/Tokyo")]},
    **{"time_" + t.unit: pa.array([0, 1, 2, 86399999, None], t) for t in [pa.time32("ms"), pa.time64("us"), pa.time64("ns")]},
    "half": pa.array([-1.5, 2**-24, 65504, float("-inf"), float("nan")]).cast(pa.float16()),
    "wide": pa.array([decimal.Decimal(x) for x in ["-" + "9" * 70 + ".5", "0", "0.000001", "128", "-128"]], pa.decimal256(76, 6)),
    "nothing": pa.nulls(5), "json": pa.array(["{}"] * 5, pa.json_()), "pair": pa.array([[1, 2]] * 5, pa.list_(pa.int8(), 2)),
}), sys.argv[2] + "/types.parquet")
connect().execute(f"""COPY (SELECT uuid() AS id, TIMESTAMP_NS '1969-12-31 23:59:59.999999999' AS ns, TIME '01:02:03.5' AS t, 'a'::ENUM('a') AS e,
    -1.5::DECIMAL(4,1) AS d, MAP {{DATE '0001-01-01': [NULL, {{'a': 1}}]}} AS m) TO '{sys.argv[2]}/duckdb.parquet'""")
tables = {}
for path in glob.glob(sys.argv[1] + "/testdata/*.parquet") + glob.glob(sys.argv[2] + "/*"):
    if path.rsplit("/", 1)[-1].startswith("alp_"):  # we refuse the encoding ALP
        continue
    try:
        table = pq.ParquetFile(path).read()
    except (pa.ArrowException, OSError):
        continue
    ends = max(10, 50_000 * table.num_rows // max(table.nbytes, 1))  # of a large file: Python is slow
    tables[path] = [table.num_rows, ends, rows(table[:ends]) + rows(table[max(ends, table.num_rows - ends):])]
json.dump(tables, sys.stdout)`, module, dir)), &tables))
	for path, table := range tables {
		rows, count := mustRead[anyRow](t, path), int(table.([]any)[0].(float64))
		if len(rows) != count {
			t.Errorf("%s: %d rows, want %d", path, len(rows), count)
			continue
		}
		ends := min(count, int(table.([]any)[1].(float64)))
		rows = slices.Delete(rows, ends, max(ends, count-ends))
		sameRows(t, filepath.Base(path), plain(reflect.ValueOf(rows)), table.([]any)[2])
	}
	malformed := must.Get(filepath.Glob(module + "/testdata/malformed/*.parquet"))
	for _, path := range malformed {
		if _, err := read[anyRow](must.Get(os.ReadFile(path))); err == nil {
			t.Errorf("%s was read", path)
		}
	}
	if len(tables) < 45 || len(malformed) == 0 {
		t.Errorf("only %d files were compared, and %d refused", len(tables), len(malformed))
	}
}

// withFooter returns a file with a changed footer.
func withFooter(file []byte, change func(*meta.FileMetaData)) []byte {
	var m meta.FileMetaData
	at := len(file) - 8 - int(binary.LittleEndian.Uint32(file[len(file)-8:]))
	if err := thrift.Unmarshal(new(thrift.CompactProtocol), file[at:len(file)-8], &m); err != nil {
		panic(err)
	}
	change(&m)
	return framed(file[:at], must.Get(thrift.Marshal(new(thrift.CompactProtocol), &m)))
}

func framed(pages, footer []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(slices.Concat(pages, footer), uint32(len(footer))), "PAR1"...)
}

// Each older form of a list has the same levels as today's, so only the schema differs.
func TestLegacyLists(t *testing.T) {
	type row struct{ L []int32 }
	file := pack(t, []row{{[]int32{1, 2}}, {}}) // schema, L, list, element
	bare := func(e meta.SchemaElement) meta.SchemaElement {
		e.RepetitionType.V, e.Name = meta.Repeated, "L"
		return e
	}
	for name, c := range map[string]struct {
		change func(s []meta.SchemaElement) []meta.SchemaElement
		want   string
	}{
		"two levels": {func(s []meta.SchemaElement) []meta.SchemaElement { return append(s[:2], bare(s[3])) }, "[1 2]"},
		"no list":    {func(s []meta.SchemaElement) []meta.SchemaElement { return append(s[:1], bare(s[3])) }, "[1 2]"},
		"bag":        {func(s []meta.SchemaElement) []meta.SchemaElement { s[2].Name = "bag"; return s }, "[1 2]"},
		"array":      {func(s []meta.SchemaElement) []meta.SchemaElement { s[2].Name = "array"; return s }, "[map[element:1] map[element:2]]"},
		"tuple":      {func(s []meta.SchemaElement) []meta.SchemaElement { s[2].Name = "L_tuple"; return s }, "[map[element:1] map[element:2]]"},
		"converted type": {func(s []meta.SchemaElement) []meta.SchemaElement {
			s[1].LogicalType, s[1].ConvertedType = meta.LogicalType{}, thrift.New(deprecated.List)
			return s
		}, "[1 2]"},
	} {
		rows, err := read[anyRow](withFooter(file, func(m *meta.FileMetaData) { m.Schema = c.change(m.Schema) }))
		if want := "[map[L:" + c.want + "] map[L:[]]]"; fmt.Sprint(rows) != want || err != nil {
			t.Errorf("%s: %v, %v, want %s", name, rows, err, want)
		}
	}
}

// Some writers let keys be NULL, against the specification.
func TestNullKey(t *testing.T) {
	type entry struct {
		Key   *string
		Value int64
	}
	file := withFooter(pack(t, []one[[]entry]{{[]entry{{nil, 1}}}}), func(m *meta.FileMetaData) { // schema, V, list, element, Key, Value
		m.Schema[1].LogicalType, m.Schema[1].ConvertedType = meta.LogicalType{}, thrift.New(deprecated.Map)
		m.Schema[2].NumChildren.V, m.Schema = 2, slices.Delete(m.Schema, 3, 4)
	})
	_, err := read[one[map[string]int]](file)
	wantError(t, err, "column V.Key: it is NULL", "a slice of structs, with a pointer for the key")
	if rows, err := read[one[[]entry]](file); fmt.Sprint(rows) != "[{[{<nil> 1}]}]" {
		t.Errorf("%v, %v", rows, err)
	}
}

func TestInt96(t *testing.T) {
	var rows []one[[12]byte]
	var want []one[time.Time]
	add := func(day, nanos int64, at time.Time) {
		b := binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(nil, uint64(nanos)), uint32(day))
		rows, want = append(rows, one[[12]byte]{[12]byte(b)}), append(want, one[time.Time]{at.UTC()})
	}
	add(2440587, 86400e9-1, time.Unix(0, -1))
	add(2440588, -1001, time.Unix(0, -1001))
	add(1721426, 1, time.Time{}.Add(1))
	for _, micros := range []int64{math.MinInt64, 9089380393200000000, math.MaxInt64} {
		julian := micros + 2440588*86400e6 // as Spark counts: it may overflow
		add(julian/86400e6, julian%86400e6*1e3, time.UnixMicro(micros))
	}
	got, err := read[one[time.Time]](withFooter(pack(t, rows), func(m *meta.FileMetaData) {
		m.Schema[1].Type.V, m.RowGroups[0].Columns[0].MetaData.Type = meta.Int96, meta.Int96
	}))
	if !slices.Equal(got, want) {
		t.Errorf("%v, %v, want %v", got, err, want)
	}
}

// Hadoop splits a long write into blocks, and states their plain size once.
func TestHadoopLZ4(t *testing.T) {
	var page []byte
	for _, frame := range [][]string{{"\x08\x00\x00\x00", "ab", "cde"}, {"fgh"}} {
		page = binary.BigEndian.AppendUint32(page, uint32(len(strings.Join(frame, ""))))
		for _, literal := range frame {
			page = append(append(binary.BigEndian.AppendUint32(page, uint32(1+len(literal))), byte(len(literal)<<4)), literal...)
		}
	}
	header := must.Get(thrift.Marshal(new(thrift.CompactProtocol), &meta.PageHeader{UncompressedPageSize: 12, CompressedPageSize: int32(len(page)),
		DataPageHeader: thrift.New(meta.DataPageHeader{NumValues: 1})}))
	file := withFooter(pack(t, []one[string]{{strings.Repeat("room", 100)}}, parquet.Compression("none")), func(m *meta.FileMetaData) {
		m.RowGroups[0].Columns[0].MetaData.Codec = meta.Lz4
	})
	copy(file[4:], append(header, page...))
	if rows, err := read[one[string]](file); fmt.Sprint(rows) != "[{abcdefgh}]" {
		t.Errorf("%v, %v", rows, err)
	}
}

func TestMetadataWithoutValue(t *testing.T) {
	file := withFooter(pack(t, []one[bool]{{true}}), func(m *meta.FileMetaData) { m.KeyValueMetadata = []meta.KeyValue{{Key: "key", Value: "value"}} })
	at := bytes.Index(file, []byte("key\x18\x05value")) - 1
	copy(file[at:], "\x0aa long key")
	if rows, err := read[one[bool]](file); fmt.Sprint(rows) != "[{true}]" {
		t.Errorf("%v, %v", rows, err)
	}
}

type one[V any] struct{ V V }

type cents struct {
	V int64 `parquet:",decimal(18,2)"`
}

type wide struct {
	V string `parquet:",decimal(38,4)"`
}

// convert writes a row, and reads it as another type. Want is that as fmt prints it, or a part of the error.
func convert[To, From any](t *testing.T, row From, want string) {
	t.Helper()
	rows, err := read[To](pack(t, []From{row}))
	if err == nil && fmt.Sprint(rows[0]) != want || err != nil && (want[0] == '{' || !strings.Contains(err.Error(), want)) {
		t.Errorf("%+v as %T: %v, %v; want %s", row, *new(To), rows, err, want)
	}
}

func TestConversions(t *testing.T) {
	convert[one[int8]](t, one[int64]{-128}, "{-128}")
	convert[one[int8]](t, one[int64]{128}, "column V: 128 does not fit the field V of type int8")
	convert[one[uint64]](t, one[int32]{-1}, "column V: -1 does not fit")
	convert[one[int64]](t, one[uint32]{math.MaxUint32}, "{4294967295}")
	convert[one[int64]](t, one[uint64]{1 << 63}, "9223372036854775808 does not fit")
	convert[one[float64]](t, one[int64]{-3}, "{-3}")
	convert[one[float64]](t, one[int64]{1<<53 + 1}, "does not fit")
	convert[one[float64]](t, one[uint64]{math.MaxUint64}, "does not fit")
	convert[one[float32]](t, one[float64]{0.1}, "0.1 does not fit")
	convert[one[int64]](t, one[float64]{1}, "it is DOUBLE, which the field V of type int64 cannot hold: make that float64")
	convert[one[string]](t, one[int64]{1}, "it is INT64")
	convert[one[int64]](t, one[time.Time]{}, "it is TIMESTAMP")
	convert[one[time.Time]](t, one[int64]{1}, "give the unit in the tag")
	convert[one[time.Duration]](t, one[int64]{1}, "give the unit in the tag")
	convert[one[int64]](t, one[[]int64]{}, "make that a slice")
	convert[one[[2]byte]](t, one[[]byte]{[]byte{1}}, "it has 1 bytes")
	convert[one[netip.Addr]](t, one[string]{"::1"}, "{::1}")
	convert[one[netip.Addr]](t, one[string]{"x"}, "column V: ParseAddr")

	type millis struct {
		At   time.Time     `parquet:",timestamp-millis"`
		Took time.Duration `parquet:",duration-millis"`
	}
	convert[millis](t, struct{ At, Took int64 }{-1, 1500}, "{1969-12-31 23:59:59.999 +0000 UTC 1.5s}")
	convert[millis](t, struct{ At, Took int64 }{0, 1 << 60}, "column Took: 1152921504606846976 does not fit")
	convert[millis](t, struct {
		At   time.Time
		Took int32
	}{time.UnixMicro(1), 0}, "{1970-01-01 00:00:00.000001 +0000 UTC 0s}")

	convert[one[int64]](t, one[*int64]{}, "column V: it is NULL, which int64 cannot hold: make the field V a pointer")
	convert[one[string]](t, one[*string]{}, "it is NULL")
	convert[one[[]int]](t, one[[]*int]{[]*int{nil}}, "it is NULL, which int cannot hold: give the field V elements of type *int")
	convert[one[base]](t, one[*base]{}, "it is NULL")
	convert[one[[]int]](t, one[*[]int]{}, "{[]}")
	convert[one[int]](t, one[*int]{new(7)}, "{7}")

	convert[one[string]](t, cents{-5}, "{-0.05}")
	convert[one[*big.Rat]](t, cents{-5}, "{-1/20}")
	convert[one[float64]](t, cents{1010}, "{10.1}")
	convert[one[float64]](t, cents{1000}, "{10}")
	convert[one[float64]](t, cents{999999999999999999}, "9999999999999999.99 would be rounded")
	convert[one[int]](t, cents{-300}, "{-3}")
	convert[one[int]](t, cents{301}, "3.01 does not fit the field V, which is int with a scale of 0: give that the tag decimal(18,2)")
	convert[cents](t, wide{"-1.2"}, "{-120}")
	convert[cents](t, wide{"1.2001"}, "1.2001 does not fit")
	convert[cents](t, wide{"92233720368547758.08"}, "does not fit")
	convert[cents](t, wide{"184467440737095516.16"}, "does not fit")
	convert[cents](t, one[int64]{5}, "it is INT64")
}

func TestColumnsAreMatchedByName(t *testing.T) {
	type written struct {
		Extra  map[string][]*line
		UserID int64 `parquet:"user_id"`
		Upper  int64 `parquet:"A"`
		Lower  int64 `parquet:"a"`
		First  line
	}
	row := written{map[string][]*line{"x": {nil, {}}}, 1, 2, 3, line{SKU: "s"}}
	convert[struct {
		First  struct{ Sku string }
		A      int
		UserID int
		Later  int `parquet:",optional"`
	}](t, row, "{{s} 2 1 0}")
	convert[struct{ Later *int }](t, row, `field Later: there is no column "Later", only Extra, user_id, A, a, First`)
	convert[struct{ First struct{ Name string } }](t, row, `there is no column "First.Name"`)
	convert[struct{ A_ int }](t, row, `matches the columns "A" and "a"`)
	convert[struct{ UserID, UserId int }](t, row, "matches the fields UserID and UserId")
	convert[struct { // a column was renamed, and files have either name
		Old int `parquet:"userId,optional"`
		New int `parquet:"user_id,optional"`
	}](t, row, "{0 1}")
	_, err := read[struct{ Shop string }](withFooter(pack(t, []base{{}}), func(m *meta.FileMetaData) { m.Schema[2].Name = "Shop" }))
	wantError(t, err, "column Shop: two columns have this name")
	convert[struct{ C chan int }](t, row, "cannot be read from Parquet: field C")
	convert[int](t, row, "a row is a struct")
}

func TestMessagesAreRefused(t *testing.T) {
	d := must.Get(parquet.Format[base]().NewDecoder())
	if err := d.Decode(t.Context(), pack(t, []base{{}}), new(base)); !bolt.IsPermanent(err) || !strings.Contains(err.Error(), "complete files") {
		t.Errorf("got %v", err)
	}
}

// allocated returns how many bytes a call allocates.
func allocated(call func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	call()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// readDamaged expects no panic, not even one that is contained, and no large allocation.
func readDamaged(t *testing.T, file []byte) (rows []anyRow, err error) {
	t.Helper()
	if n := allocated(func() { rows, err = read[anyRow](file) }); n > 100<<20 {
		t.Fatalf("%d bytes were allocated for a file of %d: %v", n, len(file), err)
	}
	if errors.Is(err, io.EOF) || strings.Contains(fmt.Sprint(err), "runtime error") {
		t.Fatal(err)
	}
	return rows, err
}

// withoutChecksums returns a file whose damage reaches the codecs and the encodings.
func withoutChecksums(file []byte) []byte {
	return withFooter(file, func(m *meta.FileMetaData) {
		for _, c := range m.RowGroups[0].Columns {
			at := c.MetaData.DataPageOffset
			if c.MetaData.DictionaryPageOffset > 0 {
				at = c.MetaData.DictionaryPageOffset
			}
			for end := at + c.MetaData.TotalCompressedSize; at < end; {
				var h meta.PageHeader
				r := new(thrift.CompactProtocol).NewReaderFromBytes(file[at:])
				if err := thrift.NewDecoder(r).Decode(&h); err != nil {
					panic(err)
				}
				crc := binary.AppendVarint(nil, int64(h.CRC))
				zero := append(bytes.Repeat([]byte{0x80}, len(crc)-1), 0)
				copy(file[at:], bytes.Replace(file[at:at+int64(r.BytesRead())], crc, zero, 1))
				at += int64(r.BytesRead()) + int64(h.CompressedPageSize)
			}
		}
	})
}

func TestDamagedFiles(t *testing.T) {
	r := random(t)
	rows := generate(r, 10)
	for _, codec := range allCodecs {
		sound := pack(t, rows, parquet.Compression(codec))
		unchecked := withoutChecksums(slices.Clone(sound))
		must.Get(read[anyRow](unchecked))
		pages, refused := 0, 0
		withFooter(sound, func(m *meta.FileMetaData) { pages = int(m.RowGroups[0].TotalCompressedSize) })
		for range 60 {
			file := slices.Clone(sound)
			file[4+r.IntN(pages)] ^= 1 << r.IntN(8)
			if _, err := readDamaged(t, file); err != nil { // some bits of a page's header mean nothing
				refused++
			}
			file = slices.Clone(unchecked)
			copy(file[r.IntN(pick(r, pages, len(file))):], pick(r, "\x00", "\x7f", "\xff\xff\xff\x7f", "\xfe\xff\xff\xff\x07", "\xfc\xff\xff\xff\x07"))
			readDamaged(t, file)
		}
		if refused < 30 {
			t.Errorf("%s: only %d of 60 changed bits were noticed", codec, refused)
		}
	}
}

// No checksum covers these bits. The columns are alike, so that the page of one could pass for that of the other.
func TestDamagedPageHeaders(t *testing.T) {
	type row struct{ A, B int64 }
	rows := []row{{1, 2}, {3, 4}, {5, 6}, {7, 8}}
	sound := pack(t, rows)
	for bit := range 8 * 80 {
		file := slices.Clone(sound)
		file[bit/8] ^= 1 << (bit % 8)
		if got, err := read[row](file); err == nil && !slices.Equal(got, rows) {
			t.Errorf("bit %d: %v", bit, got)
		}
	}
}

func TestDamagedFooters(t *testing.T) {
	sound := pack(t, []base{{"a", 1}, {"b", 2}})
	changed := func(change func(m *meta.FileMetaData)) []byte { return withFooter(sound, change) }
	for i, c := range []struct {
		file []byte
		want string
	}{
		{nil, "does not end like a Parquet file"},
		{sound[:len(sound)-1], "cut short"},
		{[]byte("PARE\x00\x00\x00\x00PARE"), "encrypted"},
		{[]byte("PAR1\xff\xff\xff\x7fPAR1"), "footer is damaged"},
		{framed([]byte("PAR1"), []byte("\x15\x02\x19\xfc\xff\xff\xff\xff\x07")), "a list is too long"},
		{framed([]byte("PAR1"), bytes.Repeat([]byte{0xfc}, 16<<20)), "footer is damaged"},
		{changed(func(m *meta.FileMetaData) { m.Schema[0].NumChildren.V = math.MaxInt32 }), "schema is damaged"},
		{changed(func(m *meta.FileMetaData) { m.RowGroups = m.RowGroups[:0] }), "counts 2 rows"},
		{changed(func(m *meta.FileMetaData) { m.NumRows, m.RowGroups[0].NumRows = 1, 1 }), "column Shop: it has more values"},
		{changed(func(m *meta.FileMetaData) { m.NumRows, m.RowGroups[0].NumRows = 1<<60, 1<<60 }), "column Shop: it has too few values"},
		{changed(func(m *meta.FileMetaData) { m.RowGroups[0].Columns[1].MetaData.Codec = meta.LZO }), "column Kind: its codec LZO"},
		{changed(func(m *meta.FileMetaData) { m.RowGroups[0].Columns[1].MetaData.Codec = meta.Uncompressed }), "column Kind: a page is damaged"},
		{changed(func(m *meta.FileMetaData) { m.RowGroups[0].Columns[1].MetaData.DataPageOffset = 4 }), "its entry in the footer is damaged"},
		{changed(func(m *meta.FileMetaData) { m.RowGroups[0].Columns[1].FilePath = "other" }), "another file"},
	} {
		if _, err := readDamaged(t, c.file); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("case %d: %v, want %q", i, err, c.want)
		}
	}
}

// failingFile fails all reads but the first few.
type failingFile struct {
	io.ReaderAt
	left int
}

func (f *failingFile) ReadAt(p []byte, at int64) (int, error) {
	if f.left--; f.left < 0 {
		return 0, os.ErrDeadlineExceeded
	}
	return f.ReaderAt.ReadAt(p, at)
}

func TestErrorsOfTheFileAreReturned(t *testing.T) {
	file := pack(t, []base{{"a", 1}})
	for reads := range 3 { // the footer, and each column
		r, err := must.Get(parquet.Format[base]().NewDecoder()).(format.Unpacker).Unpack(&failingFile{bytes.NewReader(file), reads}, int64(len(file)))
		if err == nil {
			_, err = io.ReadAll(r)
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("after %d reads: %v", reads, err)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	for _, codec := range allCodecs {
		f.Add(withoutChecksums(pack(f, []line{{"a", new(int32(1)), []string{"x", "x", "x"}}, {}}, parquet.Compression(codec))))
	}
	f.Fuzz(func(t *testing.T, file []byte) { readDamaged(t, file) })
}
