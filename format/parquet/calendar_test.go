package parquet_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	meta "github.com/parquet-go/parquet-go/format"

	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// The pairs are what Spark 3.5 stores for a date in its legacy mode, and that date.
func TestCalendars(t *testing.T) {
	type date struct {
		V time.Time `parquet:",date"`
	}
	const java, spark2, spark3 = "parquet-mr version 1.10.1", "sql.parquet.row.metadata={}", "version=3.5.3"
	for _, x := range []struct{ writer, notes, stored, want, refusal string }{
		{java, spark2, "0000-12-30", "0001-01-01", ""},
		{java, "version=2.4.8", "1000-01-06", "1000-01-01", ""},
		{java, spark3 + " legacyDateTime=", "1582-10-14", "1582-10-04", ""},
		{java, spark2, "1582-10-15", "1582-10-15", ""},
		{java, spark2, "1500-03-09", "1500-02-28", ""},
		{java, spark2, "1500-03-10", "1500-03-01", ""},
		{java, spark2, "1500-03-11", "1500-03-01", ""},
		{java, spark2, "1200-03-07", "1200-02-29", ""},
		{java, spark2, "1000-01-06 23:59:59.5", "1000-01-01 23:59:59.5", "if Spark ran in UTC"},
		{java, spark2, "1899-12-31 00:00:01", "1899-12-31 00:00:01", "if Spark ran in UTC"},
		{java, spark2, "1900-01-01 00:00:01", "1900-01-01 00:00:01", ""},
		{java, spark3 + " legacyINT96=", "1000-01-06", "1000-01-06", ""},
		{java, "version=3.0.0", "1000-01-06 00:00:01", "1000-01-06 00:00:01", ""},
		{java, spark3 + " legacyDateTime= timeZone=UTC", "1000-01-06 00:00:01", "1000-01-01 00:00:01", ""},
		{java, spark3 + " legacyDateTime= zoneless", "1000-01-06 00:00:01", "1000-01-06 00:00:01", ""},
		{java, "writer.date.proleptic=false", "1000-01-06", "1000-01-01", ""},
		{java, "writer.date.proleptic=true", "1000-01-06", "1000-01-06", ""},
		{java, "writer.date.proleptic=true", "1880-01-01 00:00:01", "1880-01-01 00:00:01", "not prove"},
		{java, "", "1000-01-06", "1000-01-06", "not prove"},
		{java, "", "1582-10-15", "1582-10-15", ""},
		{"parquet-cpp-arrow", spark2, "1000-01-06", "1000-01-06", "not prove"},
		{"DuckDB", "", "1000-01-06", "1000-01-06", ""},
	} {
		at := must.Get(time.Parse(time.DateTime, (x.stored + " 00:00:00")[:max(len(time.DateTime), len(x.stored))]))
		file := pack(t, []one[time.Time]{{at}})
		if len(x.stored) == len(time.DateOnly) {
			file = pack(t, []date{{at}})
		}
		file = withFooter(file, func(m *meta.FileMetaData) {
			m.CreatedBy = x.writer
			for note := range strings.FieldsSeq(x.notes) {
				key, value, _ := strings.Cut(note, "=")
				if key == "zoneless" {
					m.Schema[1].LogicalType.Value.(*meta.TimestampType).IsAdjustedToUTC = false
				} else if !strings.HasPrefix(key, "writer.") {
					key = "org.apache.spark." + key
				}
				m.KeyValueMetadata = append(m.KeyValueMetadata, meta.KeyValue{Key: key, Value: value})
			}
		})
		_, err := read[one[time.Time]](file)
		if (err == nil) != (x.refusal == "") || !strings.Contains(fmt.Sprint(err), x.refusal) {
			t.Errorf("%v: the error is %v", x, err)
		}
		assumed := must.Get(readIn[one[time.Time]](t.Context(), file, parquet.AssumeCalendar()))
		replayed := must.Get(readIn[one[time.Time]](rules.NewContext(t.Context(), rules.Eighth), file))
		text := strings.TrimSuffix(assumed[0].V.Format(time.DateTime+".9"), " 00:00:00")
		if text != x.want || replayed[0] != assumed[0] {
			t.Errorf("%v: got %s, and %v in a replay", x, text, replayed)
		}
	}
}
