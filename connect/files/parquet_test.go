package files_test

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	lib "github.com/parquet-go/parquet-go"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pydata"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// parquetFile returns a file of another writer, in small row groups.
func parquetFile[T any](t *testing.T, rows []T) []byte {
	var file bytes.Buffer
	must.Do(t, lib.Write(&file, rows, lib.MaxRowsPerRowGroup(500)))
	return file.Bytes()
}

// A NULL is a bad record.
type nullableText struct{ Text *string }

func TestParquetSourceConformance(t *testing.T) {
	suite.System(t)
	t.Parallel()
	for name, live := range map[string]bool{"Read": false, "Watch": true} {
		t.Run(name, func(t *testing.T) {
			connecttest.Source[logRecord]{
				New: func(t *testing.T) connecttest.Outside {
					dir, beside, rows, delivered := t.TempDir(), t.TempDir(), map[int][]nullableText{}, 0
					add := func(partition int, more ...nullableText) {
						if delivered++; live {
							partition = delivered
						}
						rows[partition] = append(rows[partition], more...)
						must.Do(t, os.WriteFile(beside+"/new", parquetFile(t, rows[partition]), 0o666))
						must.Do(t, os.Rename(beside+"/new", fmt.Sprintf("%s/%06d.parquet", dir, partition)))
					}
					each := func(change func(path string) error) func() {
						return func() {
							for _, path := range must.Get(filepath.Glob(dir + "/*")) {
								must.Do(t, change(path))
							}
						}
					}
					outside := connecttest.Outside{
						Address: dir,
						Append: func(partition int, records []string) {
							var more []nullableText
							for _, r := range records {
								more = append(more, nullableText{&r})
							}
							add(partition, more...)
						},
						AppendBad: func(partition int) { add(partition, nullableText{}) },
					}
					if !live {
						outside.Damage = map[string]func(){
							"removed":   each(os.Remove),
							"truncated": each(func(path string) error { return os.Truncate(path, 100) }),
						}
					}
					return outside
				},
				Open: func(_ *testing.T, dir string) stream.Source[logRecord] {
					if live {
						return files.Watch(parquet.Format[logRecord](), dir).Settle(0)
					}
					return files.Read(parquet.Format[logRecord](), dir).AtOnce(2)
				},
				Text: func(r logRecord) string { return r.Text },
				Live: live,
			}.Test(t)
		})
	}
}

func TestParquetSinkConformance(t *testing.T) {
	suite.System(t)
	t.Parallel()
	for pattern, opts := range map[string][]files.Option{
		"*.parquet":   nil,
		"*/*.parquet": {files.FolderBy("n", func(r logRecord) string { return fmt.Sprint(crc32.ChecksumIEEE([]byte(r.Text)) % 3) })},
	} {
		t.Run(fmt.Sprint(len(opts), " folders"), func(t *testing.T) {
			connecttest.Sink[logRecord]{
				New: func(t *testing.T) connecttest.Outside {
					dir := t.TempDir()
					return connecttest.Outside{Address: dir, Read: func() (all []string) {
						for _, r := range parquetRows[logRecord](t, must.Get(filepath.Glob(filepath.Join(dir, pattern)))...) {
							all = append(all, r.Text)
						}
						return all
					}}
				},
				Open: func(_ *testing.T, dir string) stream.Sink[logRecord] {
					return files.Write(parquet.Format[logRecord](), filepath.Join(dir, "out"), append(opts, files.RollEvery(60*time.Millisecond), files.Roll(20_000))...)
				},
				Value: func(record string) logRecord { return logRecord{record} },
			}.Test(t)
		})
	}
}

func TestOpenParquetPartsMoveToOtherTasks(t *testing.T) {
	for name, opts := range map[string][]files.Option{
		"roll": {files.Roll(1 << 20)}, "single": {files.Single(), files.FormatExtension()},
		"folders": {files.Roll(1 << 20), files.FolderBy("n", func(m moved) string { return fmt.Sprint(m.N % 3) })},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, from := t.TempDir(), ""
			for i, tasks := range []int{3, 1, 2} {
				sink := files.Write(parquet.Format[moved](), filepath.Join(dir, "out"), opts...)
				from = must.Get(plan{sink: sink, tasks: tasks, limit: 100 * (i + 1), from: from, last: i == 2}.run(t))
				if i == 0 {
					_, err := plan{sink: files.Write(format.JSON[moved](), filepath.Join(dir, "out"), opts...), tasks: 3, limit: 200, from: from, last: true}.run(t)
					if !strings.Contains(fmt.Sprint(err), "such as Parquet") {
						t.Fatalf("a sink of JSON: %v", err)
					}
				}
			}
			got := parquetRows[moved](t, append(must.Get(filepath.Glob(dir+"/*.parquet")), must.Get(filepath.Glob(dir+"/*/*.parquet"))...)...)
			slices.SortFunc(got, func(a, b moved) int { return a.N - b.N })
			if len(got) != 300 || got[299].N != 299 || len(slices.Compact(got)) != 300 {
				t.Errorf("%d rows, want each of 300 once", len(got))
			}
		})
	}
}

// DuckDB writes the input, and compares the folders with it.
func TestParquetFromAndToDuckDB(t *testing.T) {
	suite.System(t)
	type order struct {
		ID    int64
		At    time.Time
		Cents int64 `parquet:"price,decimal(12,2)"`
		Tags  []string
	}
	in, out := filepath.Join(t.TempDir(), "in.parquet"), t.TempDir()
	pydata.Query(t, `COPY (SELECT i AS id, TIMESTAMPTZ '2026-03-14' + to_seconds(i) AS "at", (i * 0.01)::DECIMAL(12,2) AS price, [md5(i::VARCHAR)] AS tags
		FROM range(100000) t(i)) TO '`+in+`' (ROW_GROUP_SIZE 30000); SELECT 1`)
	top := stream.New("copy")
	stream.To(stream.From(top, "in", files.Read(parquet.Format[order](), in)), "out", files.Write(parquet.Format[order](), out+"/part",
		files.FolderByTime("dt=2006-01-02", time.UTC, func(o order) time.Time { return o.At }), files.Roll(1<<20)))
	must.Get(askback.Run(t.Context(), top))
	got := pydata.Query(t, `WITH o AS (FROM read_parquet(?)) SELECT (SELECT count(*) FROM o WHERE dt = "at"::DATE),
		(SELECT count(*) FROM (SELECT * EXCLUDE dt FROM o INTERSECT FROM read_parquet(?)))`, out+"/**/*.parquet", in)
	if want := "[[100000 100000]]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestParquetErrorsNameTheirPlace(t *testing.T) {
	rows := slices.Repeat([]nullableText{{new("some text")}}, 1200)
	sound := parquetFile(t, rows)
	damaged := slices.Clone(sound)
	damaged[len(damaged)*2/3] ^= 1
	rows[700].Text = nil
	for _, c := range []struct {
		file []byte
		drop bool
		want string
	}{
		{parquetFile(t, rows), false, "a.parquet, record 701: column Text: it is NULL"},
		{parquetFile(t, []moved{{1}}), true, `a.parquet: it cannot be read as files_test.logRecord: field Text: there is no column "Text", only N`},
		{sound[:len(sound)-1], true, "a.parquet: it does not end like a Parquet file"},
		{damaged, true, "a.parquet, record 501: column Text: a page does not have its checksum"},
	} {
		dir, top := t.TempDir(), stream.New("errors")
		drop(t, dir, "a.parquet", string(c.file))
		in := stream.From(top, "in", files.Read(parquet.Format[logRecord](), dir))
		if c.drop {
			in.Drop()
		}
		stream.To(in, "out", files.Sink[logRecord](filepath.Join(t.TempDir(), "out")))
		if _, err := askback.Run(t.Context(), top); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
	top := stream.New("follow")
	stream.To(stream.From(top, "in", files.Follow(parquet.Format[logRecord](), t.TempDir())), "out", files.Sink[logRecord](filepath.Join(t.TempDir(), "out")))
	if _, err := askback.Run(t.Context(), top); !strings.Contains(fmt.Sprint(err), "use files.Watch or files.Read") {
		t.Errorf("Follow: %v", err)
	}
}

func TestParquetSinkRejectsAValue(t *testing.T) {
	type visit struct {
		Path string
		At   time.Time
	}
	top, out, at := stream.New("visits"), filepath.Join(t.TempDir(), "out.parquet"), time.Unix(1, 1)
	stream.To(stream.From(top, "in", stream.Slice(visit{"a", at}, visit{"\xff", at}, visit{"b", at})), "out", files.Write(parquet.Format[visit](), out, files.Single())).Drop()
	must.Get(askback.Run(t.Context(), top))
	if got := parquetRows[struct{ Path string }](t, out); fmt.Sprint(got) != "[{a} {b}]" {
		t.Error(got)
	}
}

// parquetRows returns the rows of some files, as another reader finds them.
func parquetRows[T any](t testing.TB, paths ...string) (all []T) {
	t.Helper()
	for _, path := range paths {
		rows, err := lib.ReadFile[T](path)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		all = append(all, rows...)
	}
	return all
}
