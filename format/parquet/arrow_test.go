package parquet_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	meta "github.com/parquet-go/parquet-go/format"

	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pydata"
	"github.com/askback/askback/internal/testkit/suite"
)

// ofPolars has one column "took" with 90 s, in microseconds.
var ofPolars = must.Get(base64.StdEncoding.DecodeString(`
UEFSMRUEFRAVIkwVAhUAAAAotS/9IAhBAACASl0FAAAAABUAFRAVIiwVAhUQFQYVBgAAKLUv/SAIQQAAAgAAAAIBAAMVBBk1AAYQGRgEdG9vax
UMFgIWXBaAASZEJggAGRwWRBVEFgAAABUCGSxIBHJvb3QVAgAVBCUCGAR0b29rABYCGRwZHCbEARwVBBk1AAYQGRgEdG9vaxUMFgIWXBaAASZE
JggAFsABFRQAFlwWAiYIFoABFAAAGRwYDEFSUk9XOnNjaGVtYRikAS8vLy8vM0VBQUFBRUFBQUE4di8vL3hRQUFBQUVBQUVBQUFBS0FBc0FDQU
FLQUFRQStQLy8vd3dBQUFBSUFBZ0FBQUFFQUFFQUFBQUVBQUFBN1AvLy96QUFBQUFnQUFBQUdBQUFBQUVTQUFBUUFCSUFCQUFRQUJFQUNBQUFB
QXdBQUFBQUFQci8vLzhDQUFZQUJnQUVBQVFBQUFCMGIyOXJBQT09ABhOUG9sYXJzIChweXRob24pIHZlcnNpb24gMi4yLjAgKGJ1aWxkIDA4Yj
I4MTRjZTYzODZjMGVmZTBmZWE1MTI5MTIzNTNmNDJhOGI3YjYpGRwcAAAAXgEAAFBBUjE=`))

type inNanos struct {
	Took time.Duration `parquet:"took,duration-nanos"` // right for the files of pandas 2
}

func TestDurationKeepsTheUnitOfItsFile(t *testing.T) {
	want := func(text string, rows any, err error) {
		t.Helper()
		if fmt.Sprint(rows) != text || err != nil {
			t.Errorf("got %v, %v; want %s", rows, err, text)
		}
	}
	tagged, err := read[inNanos](ofPolars)
	want("[{1m30s}]", tagged, err)
	untagged, err := read[struct{ Took time.Duration }](ofPolars)
	want("[{1m30s}]", untagged, err)
	bare, err := read[struct{ Took int64 }](ofPolars)
	want("[{90000000}]", bare, err)
	replayed, err := readIn[inNanos](rules.NewContext(t.Context(), rules.Seventh), ofPolars)
	want("[{90ms}]", replayed, err)
	_, err = read[struct{ Took time.Time }](ofPolars)
	wantError(t, err, "make that time.Duration")
}

// A damaged note never keeps a file from being read. The tag then gives the unit.
func TestDamagedArrowSchema(t *testing.T) {
	var note []byte
	withFooter(ofPolars, func(m *meta.FileMetaData) {
		note = must.Get(base64.StdEncoding.DecodeString(m.KeyValueMetadata[0].Value))
	})
	readWith := func(note []byte) time.Duration {
		file := withFooter(ofPolars, func(m *meta.FileMetaData) {
			m.KeyValueMetadata[0].Value = base64.StdEncoding.EncodeToString(note)
		})
		return must.Get(readIn[inNanos](t.Context(), file))[0].Took
	}
	for i := range note {
		if took := readWith(note[:i]); took != 90*time.Second && took != 90*time.Millisecond {
			t.Errorf("%d bytes of the note give %v", i, took)
		}
		for _, b := range []byte{0, 0x7f, 0xff} {
			changed := slices.Clone(note)
			changed[i] = b
			readWith(changed)
		}
	}
}

func TestUnitsOfArrow(t *testing.T) {
	suite.System(t)
	dir := t.TempDir()
	pydata.Run(t, `
import datetime as dt, os, pyarrow as pa, pyarrow.parquet as pq
os.chdir(sys.argv[1])
span, at = dt.timedelta(seconds=90), dt.datetime(2026, 3, 4)
s, ms, us, ns = (pa.duration(unit) for unit in ["s", "ms", "us", "ns"])
columns = {
    "a": (span, s), "b": (span, ms), "c": (span, us), "d": (span, ns), "list": ([span], pa.list_(ms)),
    "group": ({"n": 1, "v": span}, pa.struct({"n": pa.int64(), "v": s})), "map": ([(span, span)], pa.map_(s, us)),
    "seconds": (at, pa.timestamp("s")), "day": (at.date(), pa.date64()), "clock": (dt.time(0, 1, 30), pa.time32("s")),
}
table = pa.table({name: pa.array([value], of) for name, (value, of) in columns.items()})
pq.write_table(table, "pyarrow")

# Arrow's library for Rust leaves these three bare. Its columns have another order here.
bare = table
for name, of in [("seconds", pa.int64()), ("day", pa.int64()), ("clock", pa.int32())]:
    bare = bare.drop_columns(name).add_column(0, name, table[name].cast(of))
with pq.ParquetWriter("bare", bare.schema, store_schema=False) as file:
    file.write_table(bare)
    file.add_key_value_metadata({"ARROW:schema": pq.read_metadata("pyarrow").metadata[b"ARROW:schema"]})
`, dir)
	type row struct {
		A, B, C, D, Clock time.Duration
		List              []time.Duration `parquet:",duration-nanos"`
		Group             one[time.Duration]
		Map               map[time.Duration]time.Duration
		Seconds           time.Time `parquet:",timestamp-micros"`
		Day               time.Time
	}
	const span = 90 * time.Second
	at := time.Date(2026, 3, 4, 0, 0, 0, 0, time.UTC)
	want := []row{{span, span, span, span, span, []time.Duration{span}, one[time.Duration]{span},
		map[time.Duration]time.Duration{span: span}, at, at}}
	for _, name := range []string{"pyarrow", "bare"} {
		got, err := read[row](must.Get(os.ReadFile(filepath.Join(dir, name))))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestBareDurationsOfTwoUnits(t *testing.T) {
	inMillis := withFooter(ofPolars, func(m *meta.FileMetaData) {
		note := must.Get(base64.StdEncoding.DecodeString(m.KeyValueMetadata[0].Value))
		note = bytes.Replace(note, []byte("\xfa\xff\xff\xff\x02"), []byte("\xfa\xff\xff\xff\x01"), 1)
		m.KeyValueMetadata[0].Value = base64.StdEncoding.EncodeToString(note)
	})
	type bare struct{ Took int64 }
	const both = "field took gets bare values, and was written both as microseconds and as milliseconds"
	for want, told := range map[string][]string{
		both: {errorOf[bare](t, ofPolars, inMillis), errorOf[map[string]any](t, ofPolars, inMillis)},
		"":   {errorOf[bare](t, ofPolars, ofPolars), errorOf[inNanos](t, ofPolars, inMillis)},
	} {
		for _, text := range told {
			if !strings.Contains(text, want) || want == "" && text != "" {
				t.Errorf("the error is %q, want %q", text, want)
			}
		}
	}
}

// errorOf reads files in one task, each by a new format.
func errorOf[T any](t *testing.T, files ...[]byte) string {
	ctx := reading.WithUnits(t.Context(), "in", new(reading.Units))
	for _, file := range files {
		if _, err := readIn[T](ctx, file); err != nil {
			return err.Error()
		}
	}
	return ""
}
