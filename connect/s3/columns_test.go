package s3_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pydata"
	"github.com/askback/askback/stream"
)

type sale struct {
	Day     time.Time `parquet:"dt,date"`
	ID      int64     `parquet:"id"`
	Country string    `parquet:"country"`
	Shop    *uint16   `parquet:"shop"`
	Items   []string  `parquet:"items"`
}

var saleDay = time.Date(2026, 3, 4, 0, 0, 0, 0, time.UTC)

func countryOf(s sale) string { return s.Country }

func shopOf(s sale) string {
	if s.Shop == nil {
		return ""
	}
	return fmt.Sprint(*s.Shop)
}

func dayOf(s sale) time.Time { return s.Day }

func sell(t *testing.T, sink stream.Sink[sale], sales ...sale) {
	t.Helper()
	must.Do(t, trySell(t, sink, sales...))
}

func trySell(t *testing.T, sink stream.Sink[sale], sales ...sale) error {
	top := stream.New("job")
	stream.To(stream.From(top, "in", stream.Slice(sales...)), "out", sink)
	_, err := askback.Run(t.Context(), top)
	return err
}

// rowsOf returns the rows of a Parquet file by itself, as a text.
func rowsOf(t *testing.T, file []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "0.parquet")
	must.Do(t, os.WriteFile(path, file, 0o666))
	var rows strings.Builder
	top := stream.New("read")
	stream.ForEach(stream.From(top, "in", files.Read(parquet.Format[map[string]any](), path)), "out",
		func(_ context.Context, row map[string]any) error {
			delete(row, "items")
			if _, has := row["dt"]; has {
				row["dt"] = "day"
			}
			fmt.Fprint(&rows, row)
			return nil
		})
	must.Get(askback.Run(t.Context(), top))
	return rows.String()
}

// The sinks of files and of objects leave out a column only if the folder has its value.
func TestColumnsOfFolders(t *testing.T) {
	seven := uint16(7)
	for _, x := range []struct {
		key   string
		text  func(sale) string
		sales []sale
		want  string
	}{
		{"country", countryOf, []sale{{saleDay, 1, "a/b", nil, []string{"x"}}, {saleDay, 2, "a/b", &seven, nil}},
			"map[id:1 shop:<nil>]map[id:2 shop:7]"},
		{"country", countryOf, []sale{{Day: saleDay}}, "map[id:0 shop:<nil>]"},
		{"shop", shopOf, []sale{{Day: saleDay, Shop: &seven}}, "map[country: id:0]"},
		{"shop", shopOf, []sale{{Day: saleDay}}, "map[country: id:0]"},
		{"Country", countryOf, []sale{{Day: saleDay, Country: "DE"}}, "map[country:DE id:0 shop:<nil>]"},
	} {
		p, dir, as := inMemory(t), t.TempDir(), parquet.Format[sale]()
		toS3 := s3.Write(p.config(), as, p.at("out"),
			s3.FolderByTime("dt=2006-01-02", time.UTC, dayOf), s3.FolderBy(x.key, x.text))
		sell(t, toS3, x.sales...)
		if got := rowsOf(t, p.Get(t, p.bucket, p.published()[0])); got != x.want {
			t.Errorf("%s has %s; want %s", p.published()[0], got, x.want)
		}
		toFiles := files.Write(as, filepath.Join(dir, "part"), files.Roll(1<<20),
			files.FolderByTime("dt=2006-01-02", time.UTC, dayOf), files.FolderBy(x.key, x.text))
		sell(t, toFiles, x.sales...)
		path := must.Get(filepath.Glob(filepath.Join(dir, "*", "*", "*.parquet")))[0]
		if got := rowsOf(t, must.Get(os.ReadFile(path))); got != x.want {
			t.Errorf("%s has %s; want %s", path, got, x.want)
		}
	}
}

// Query engines would take the folder's value for the column's.
func TestColumnDiffersFromItsFolder(t *testing.T) {
	p, as := inMemory(t), parquet.Format[sale]()
	upper := func(s sale) string { return strings.ToUpper(s.Country) }
	for _, sink := range []stream.Sink[sale]{
		s3.Write(p.config(), as, p.at("out"), s3.FolderBy("country", upper)),
		files.Write(as, filepath.Join(t.TempDir(), "part"), files.FolderBy("country", upper)),
	} {
		err := trySell(t, sink, sale{Day: saleDay, Country: "de"})
		if err == nil || !strings.Contains(err.Error(), "give the folders of FolderBy another name") {
			t.Errorf("the error is %v", err)
		}
	}
	sell(t, s3.Write(p.config(), as, p.at("out"), s3.FolderBy("region", upper), s3.TakeOver()), sale{Day: saleDay})
}

// The readers of a table that release 0.3 has begun may count on the column.
func TestReleasedTableKeepsItsColumns(t *testing.T) {
	p := inMemory(t)
	sink := s3.Write(p.config(), parquet.Format[sale](), p.at("out"), s3.FolderBy("country", countryOf), s3.TakeOver())
	sell(t, sink, sale{Day: saleDay, Country: "DE"})
	p.asReleased()
	sell(t, sink, sale{Day: saleDay, Country: "FR"})
	if got := rowsOf(t, p.Get(t, p.bucket, p.published()[1])); !strings.Contains(got, "country:FR") {
		t.Errorf("got %s", got)
	}
}

// pandas, polars and DuckDB read a copy of the whole prefix, without options.
func realReaders(t *testing.T, p *place) {
	sink := s3.Write(p.config(), parquet.Format[sale](), p.at("out"),
		s3.FolderByTime("dt=2006-01-02", time.UTC, dayOf), s3.FolderBy("country", countryOf))
	sell(t, sink, sale{Day: saleDay, ID: 1, Country: "DE"}, sale{Day: saleDay, ID: 2, Country: "a/b é"})
	dir := t.TempDir()
	for _, key := range p.Keys(t, p.bucket, "out/") {
		path := filepath.Join(dir, key)
		must.Do(t, os.MkdirAll(filepath.Dir(path), 0o777))
		must.Do(t, os.WriteFile(path, p.Get(t, p.bucket, key), 0o666))
	}
	got := pydata.Run(t, `
import pandas, polars
table = sys.argv[1]
for rows in (pandas.read_parquet(table).to_dict("records"), polars.read_parquet(table).to_dicts(),
             connect().sql(f"FROM read_parquet('{table}/**')").pl().to_dicts()):
    print(sorted(f"{r['id']} {r['dt']} {r['country']}" for r in rows))
`, filepath.Join(dir, "out"))
	if want := strings.Repeat("['1 2026-03-04 DE', '2 2026-03-04 a/b é']\n", 3); got != want {
		t.Errorf("got\n%s", got)
	}
}
