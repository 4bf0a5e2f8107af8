//go:build unix

package files

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

type namedRow struct {
	Name, Note string
	Values     []float64  `csv:"-"`
	Wide       []wideCell `csv:"-"`
}

// A wideCell has 2 bytes as JSON, and 1 MiB in a tuple.
type wideCell struct{ Text string }

var mebibyte = strings.Repeat("x", 1<<20)

func (c *wideCell) UnmarshalJSON([]byte) error { c.Text = mebibyte; return nil }

// rowNames returns the names of the rows, which pass a channel, and the places of the dead letters.
func rowNames(top *stream.Topology, source stream.Source[namedRow]) stream.Stream[string] {
	in := stream.From(top, "in", source)
	return stream.Merge(stream.Map(in, "name", func(r namedRow) string { return r.Name }).Isolate(),
		stream.Map(stream.DeadLetters[[]byte](in), "dead", func(d stream.Dead[[]byte]) string { return filepath.Base(d.ID) }))
}

func TestLongRecords(t *testing.T) {
	json, csv := format.JSON[namedRow](), format.CSV[namedRow]()
	records := format.JSON[namedRow](format.JSONRecords("r"))
	const a, z, small = `{"name":"a"}`, `{"name":"z"}`, 1 << 20
	long, rows := `"`+strings.Repeat(`}],\"\\`, 200_000)+`"`, strings.Repeat("r,"+strings.Repeat("é", 200_000)+"\r\n", 4)
	wholeFile := map[string]string{ // the faults that end a file
		"broken": "in:1: a JSON value that is too long lacks", "beside": "in:1: the fields around the array",
	}
	for name, c := range map[string]struct {
		format        format.Format[namedRow]
		limit         int
		content, want string
	}{
		"growing":     {json, 0, `{"name":"b","values":[` + strings.Repeat("0.5,", 125_000) + "1]}\n" + z, "b z"},
		"too grown":   {json, 0, a + "\n" + `{"wide":[` + strings.Repeat("0,", 65) + "0]}\n" + z, "a in:2 z"},
		"5 MiB":       {json, 0, `{"name":"b","note":"` + strings.Repeat(mebibyte, 5) + `"}`, "b"},
		"line":        {json, small, a + "\n" + `{"note":` + long + "}\nbad\n" + z, "a in:2 in:3 z"},
		"last line":   {json, small, a + "\n" + `{"note":` + long, "a in:2"},
		"element":     {json, small, "[" + a + ",\n" + `{"note":` + long + `,"x":[{}]},` + z + ",\n" + long + "]", "a in:2 in:3 z"},
		"pretty":      {json, small, "{\n\"note\":" + long + "\n}\n" + z, "in:1 z"},
		"broken":      {json, small, "[" + a + `,{"note":` + long + "," + z + "]", "a in"},
		"document":    {records, small, `{"r":[` + a + ",\n" + `{"note":` + long + "},\n" + z + `],"n":1}{"r":[` + a + "]}", "a a in:2 z"},
		"beside":      {records, small, `{"x":` + long + `,"r":[` + a + "]}", "in"},
		"escaped":     {format.CSV[namedRow](format.BackslashEscapes(true)), small, "name,note\nb," + strings.ReplaceAll(rows, "\r", `\`) + "\nz,\n", "in:2 z"},
		"cell":        {csv, 0, "name,note\n\"b\",\"text\n" + rows + "\"\nz,\n", "b z"},
		"long cell":   {csv, small, "name,note\na,\nb, \"\"\"\n" + rows + "\" \r\nbad\nz,\n", "a in:3 in:9 z"},
		"long row":    {csv, small, "name,note\nb,5\"" + mebibyte + mebibyte + "\nz,\n", "in:2 z"},
		"stray":       {csv, small, "name,note\nb,\"x\n" + rows + "z,\"y\"\nbad\n", "in:2 in:8 r r r r z"},
		"never ended": {csv, small, string(compressed(t, []byte("name,note\nb,\"x\n"+rows))), "in:2 r r r r"},
	} {
		t.Run(name, func(t *testing.T) {
			top, out := stream.New("read"), new(book)
			stream.To(rowNames(top, Read(c.format, put(t, t.TempDir(), "in", c.content))), "out", out.sink())
			_, err := askback.Run(t.Context(), top, askback.WithMaxRecord(c.limit), faults.Kill(2, 1))
			if cause := wholeFile[name]; cause != "" {
				top := stream.New("read")
				in := stream.From(top, "in", Read(c.format, put(t, t.TempDir(), "in", c.content))).Drop()
				stream.To(stream.Map(in, "name", func(r namedRow) string { return r.Name }), "out", new(book).sink())
				_, err := askback.Run(t.Context(), top, askback.WithMaxRecord(c.limit))
				if !strings.Contains(fmt.Sprint(err), cause) {
					t.Errorf("with Drop the error is %.500v; want %q", err, cause)
				}
			}
			if got := strings.Join(slices.Sorted(slices.Values(out.read())), " "); err != nil || got != c.want {
				t.Errorf("got %.100q, %.500v; want %q", got, err, c.want)
			}
		})
	}
}

// The first line of a file also tells its layout.
func TestDropCoversLargeRecords(t *testing.T) {
	top, out := stream.New("read"), new(book)
	path := put(t, t.TempDir(), "in", `{"name":"`+strings.Repeat(mebibyte, 65)+"\"}\n"+`{"name":"next"}`)
	in := stream.From(top, "in", Read(format.JSON[namedRow](), path)).Drop()
	stream.To(stream.Map(in, "name", func(r namedRow) string { return r.Name }), "out", out.sink())
	if report := must.Get(askback.Run(t.Context(), top)); report.Totals().Dropped != 1 || !slices.Equal(out.read(), []string{"next"}) {
		t.Errorf("%d dropped, and %.20q", report.Totals().Dropped, out.read())
	}
}

func TestFailureNamesTheFlag(t *testing.T) {
	path, dir := put(t, t.TempDir(), "in", "\n"+mebibyte+"x\n"), askback.WithDir(t.TempDir())
	_, err := runRead(t, Read(format.Text(), path), dir, askback.WithMaxRecord(1<<20))
	if text := fmt.Sprint(err); !strings.Contains(text, "in:2: ") || !strings.Contains(text, "--max-record") {
		t.Error(err)
	}
	if got, err := runRead(t, Read(format.Text(), path), dir); len(got) != 1 {
		t.Errorf("with a higher limit: %v", err)
	}
	if got, err := runRead(t, Read(format.Text(), path).MaxRecord(2<<20), askback.WithMaxRecord(10)); len(got) != 1 {
		t.Errorf("with a limit of its own: %v", err)
	}
}

// The archive is damaged far behind the limit, so only a source that reads on finds that.
func TestLongLineIsNotReadToItsEnd(t *testing.T) {
	var member bytes.Buffer
	w := gzip.NewWriter(&member)
	must.Get(w.Write([]byte(mebibyte)))
	must.Do(t, w.Close())
	dir, long := t.TempDir(), strings.Repeat(member.String(), 160)
	_, err := runRead(t, Read(format.Text(), put(t, dir, "in.gz", long+member.String()[:100])))
	if !errors.Is(err, ErrLongLine) {
		t.Fatalf("got %.300v", err)
	}

	member.Reset()
	w.Reset(&member)
	must.Get(w.Write([]byte("\nnext\n")))
	must.Do(t, w.Close())
	source, kept := Read(format.Text(), put(t, dir, "in.gz", long+member.String())), askback.WithDir(t.TempDir())
	_, err = runRead(t, source, kept)
	bad, is := errors.AsType[*bolt.TupleError](err)
	if !is {
		t.Fatalf("got %.300v", err)
	}
	if got, err := runRead(t, source, kept, askback.WithSkip(bad.Skip)); !slices.Equal(got, []string{"next"}) {
		t.Errorf("behind the skipped line: %.20q, %.300v", got, err)
	}
}

// A run that was not drained is not repeated with another outcome.
func TestLimitChangesAfterACrash(t *testing.T) {
	for _, limits := range [][2]int{{5, 50}, {50, 5}} {
		s := newLogSite(t, format.Text(), "log")
		s.declare = func(top *stream.Topology) stream.Stream[string] {
			return stream.From(top, "in", s.source).Drop().LogAhead(false)
		}
		was, is := askback.WithMaxRecord(limits[0]), askback.WithMaxRecord(limits[1])
		s.add("log", s.expect("a"))
		s.start(was, askback.WithSnapshotEvery(time.Hour))
		s.await(true)
		if limits[0] == 50 {
			s.expect("rather long")
		}
		s.add("log", "rather long\n"+s.expect("b"))
		s.await(true)
		s.abort()
		s.start(is)
		if err := s.ended(); !strings.Contains(fmt.Sprint(err), "--max-record") {
			t.Errorf("%v: %v", limits, err)
		}
		s.start(was)
		s.stop()
		s.start(is)
		s.add("log", s.expect("c"))
		s.await(true)
	}
}

// The rows behind a stray quote wait, with a warning, and none is lost at a rotation.
func TestFollowStrayQuote(t *testing.T) {
	s := newLogSite(t, format.Text(), "log")
	s.declare = func(top *stream.Topology) stream.Stream[string] {
		return rowNames(top, Follow(format.CSV[namedRow](), s.path("log")).Grace(50*time.Millisecond))
	}
	s.add("log", "name,note\nb,\"x\n"+strings.Repeat("r,"+mebibyte[:400_000]+"\n", 4))
	warned, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s.start(askback.WithMaxRecord(1<<20), askback.WithLogger(slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if strings.Contains(a.Value.String(), "log:2: it is open") {
				cancel()
			}
			return a
		},
	}))))
	if <-warned.Done(); warned.Err() != context.Canceled {
		t.Fatal("no warning")
	}
	s.copyTruncate("log", "log.1")
	s.expect("log:2", "r", "r", "r", "r")
	s.await(false)
}

// However long a cell is, its lines do not become rows.
func TestFollowLongCell(t *testing.T) {
	s := newLogSite(t, format.Text(), "log")
	s.declare = func(top *stream.Topology) stream.Stream[string] {
		return rowNames(top, Follow(format.CSV[namedRow](), s.path("log")))
	}
	s.add("log", "name,note\nb,\"x\n"+strings.Repeat("r,"+mebibyte+"\n", 66)+"\"\nz,\n")
	s.expect("log:2", "z")
	s.start(askback.WithMaxRecord(2 << 20))
	s.await(false)
}

func TestFollowGivesUpTimeless(t *testing.T) {
	s := newLogSite(t, format.Text(), "log")
	s.declare = func(top *stream.Topology) stream.Stream[string] {
		in := stream.From(top, "in", s.source)
		timed := stream.AssignTime(in, "time", func(text string) time.Time {
			at, _ := time.Parse("2006", text)
			return at
		}, 0)
		return stream.Merge(timed, stream.Map(stream.DeadLetters[[]byte](in), "dead", func(d stream.Dead[[]byte]) string {
			return filepath.Base(d.ID) + " " + string(d.Value)
		}))
	}
	s.add("log", s.expect("2021")+"never\n"+s.expect("2022"))
	s.expect("log:2 never")
	s.start()
	s.await(false)
	s.abort()
	s.add("log", "soon\n"+s.expect("2023"))
	s.expect("log:4 soon")
	s.start()
	s.await(false)
}
