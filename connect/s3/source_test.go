package s3_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/connector/plaintext/savedtest"
	"github.com/askback/askback/internal/connector/scan"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/stream"
)

// collect starts a run, and returns a function that tells its values so far.
func collect[T any](t *testing.T, from *s3.Source[T], options ...askback.Option) (*run, func() []T) {
	var mu sync.Mutex
	var got []T
	top := stream.New("read")
	stream.ForEach(stream.From(top, "in", from), "out", func(_ context.Context, v T) error {
		mu.Lock()
		defer mu.Unlock()
		got = append(got, v)
		return nil
	})
	return start(t, top, options...), func() []T {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(got)
	}
}

func readAll[T any](t *testing.T, from *s3.Source[T]) ([]T, error) {
	r, got := collect(t, from)
	<-r.ended
	return got(), r.err
}

// What the sink writes the source reads, also if the store fails in the middle of an object.
func formats(t *testing.T, p *place) {
	t.Run("line ends", func(t *testing.T) { lineEnds(t, p) })
	t.Run("archives", func(t *testing.T) { archives(t, p) })
	t.Run("unpacked", func(t *testing.T) { unpackedObject(t, p) })
	type row struct {
		ID   int64
		Text string
	}
	want := make([]row, 30_000)
	for i := range want {
		want[i] = row{int64(i), fmt.Sprintf("a \"text\",\nof two lines: %x", i*i*i*2654435761)}
	}
	const schema = `{"type":"record","name":"row","fields":[{"name":"ID","type":"long"},{"name":"Text","type":"string"}]}`
	for ext, f := range map[string]format.Format[row]{
		".jsonl": format.JSON[row](), ".csv": format.CSV[row](), ".csv.gz": format.CSV[row](), ".avro": avro.Container[row](schema), ".parquet": parquet.Format[row](),
	} {
		top, options := stream.New("write"), []s3.Option{s3.CommitEvery(time.Millisecond)}
		if strings.HasSuffix(ext, ".gz") {
			options = append(options, s3.Gzip())
		}
		stream.To(stream.From(top, "in", stream.Slice(want...)), "out", s3.Write(p.config(), f, p.at("as"+ext), options...))
		p.front.Set(nil)
		must.Get(askback.Run(t.Context(), top))
		if keys := p.Keys(t, p.bucket, "as"+ext+"/part-"); len(keys) == 0 || !strings.HasSuffix(keys[0], ext) {
			t.Errorf("%s: %v", ext, keys)
		}
		var reads atomic.Int32
		p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			if !strings.HasSuffix(r.URL.Path, ext) {
				store.ServeHTTP(w, r)
			} else if n := reads.Add(1); n == 1 {
				store.ServeHTTP(&cut{w, 150_000}, r)
			} else if n == 2 {
				s3test.Fail(w, http.StatusNotFound, "NoSuchBucket") // the SDK does not repeat that
			} else {
				store.ServeHTTP(w, r)
			}
		})
		if got, err := readAll(t, s3.Read(p.config(), f, p.at("as"+ext))); err != nil || !slices.Equal(got, want) || reads.Load() < 3 {
			t.Errorf("%s: %d rows after %d requests, %v", ext, len(got), reads.Load(), err)
		}
	}
}

// As in a file, carriage returns end lines only if all the text has no line feed.
func lineEnds(t *testing.T, p *place) {
	long := strings.Repeat("x", scan.ReadBytes+1)
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"late-feed":   {"a\r" + long + "\nb\rc", []string{"a\r" + long, "b\rc"}},
		"late-return": {long + "\ra\r" + long + "\rb", []string{long, "a", long, "b"}},
		"one-line":    {long, []string{long}},
	} {
		for key, content := range map[string][]byte{name: []byte(c.text), name + ".gz": gzipped(c.text)} {
			p.Put(t, p.bucket, key, content)
			for _, failing := range []int32{0, 2} { // the second request is the search
				var reads atomic.Int32
				p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
					if strings.HasSuffix(r.URL.Path, key) && reads.Add(1) == failing {
						s3test.Fail(w, http.StatusNotFound, "NoSuchBucket")
					} else {
						store.ServeHTTP(w, r)
					}
				})
				got, err := readAll(t, s3.Read(p.config(), format.Text(), p.at(key)))
				if err != nil || !slices.Equal(got, c.want) || len(c.want) == 1 && reads.Load() != 1 {
					t.Errorf("%s, failing request %d: %.9q after %d requests, %v", key, failing, got, reads.Load(), err)
				}
			}
		}
	}
}

// plain is a format whose records are lines.
type plain struct{ format.Format[string] }

func (plain) Header([]byte, bool) (int, error) { return 0, nil }

func (plain) Split(text []byte, atEnd bool) (int, []byte, error) { return bufio.ScanLines(text, atEnd) }

func (plain) Decode(_ context.Context, record []byte, v *string) error {
	*v = string(record)
	return nil
}

type binaryLines struct{ plain }

func (binaryLines) Binary()                                       {}
func (f binaryLines) NewDecoder() (format.Decoder[string], error) { return f, nil }

// The store fails in the middle of an archive, and at a request for the directory of a zip. The source goes on
// where it was.
func archives(t *testing.T, p *place) {
	want := make([]string, 40_000)
	for i := range want {
		want[i] = fmt.Sprintf("%x", uint64(i)*0x9e3779b97f4a7c15)
	}
	for ext, pack := range savedtest.Archives {
		content := pack([]byte(strings.Join(want, "\n")))
		p.Put(t, p.bucket, "lines"+ext, content)
		for _, f := range []format.Format[string]{format.Text(), binaryLines{}} {
			var whole, ranges atomic.Int32
			p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
				isRange := r.Header.Get("Range") != "" && r.Header.Get("Range") != "bytes=0-"
				switch {
				case !strings.HasSuffix(r.URL.Path, ext):
				case isRange && ranges.Add(1) == 1:
					s3test.Fail(w, http.StatusNotFound, "NoSuchBucket") // the SDK does not repeat that
					return
				case !isRange && whole.Add(1) <= 2:
					w = &cut{w, len(content) * 3 / 4}
				}
				store.ServeHTTP(w, r)
			})
			got, err := readAll(t, s3.Read(p.config(), f, p.at("lines"+ext)))
			if err != nil || !slices.Equal(got, want) || whole.Load() < 2 {
				t.Errorf("%s, %T: %d lines after %d requests, %v", ext, f, len(got), whole.Load(), err)
			}
		}
	}
	p.front.Set(nil)
}

// An unpacking is a format with the function that unpacks its files.
type unpacking struct {
	plain
	text func(file io.ReaderAt) io.Reader
}

func (f unpacking) NewDecoder() (format.Decoder[string], error) { return f, nil }

func (f unpacking) Unpack(file io.ReaderAt, _ int64) (io.ReadCloser, error) {
	return io.NopCloser(f.text(file)), nil
}

// What a format unpacks stays as it is, and its length counts for the progress.
func unpackedObject(t *testing.T, p *place) {
	p.Put(t, p.bucket, "packed", []byte("a\rb\r"))
	f := unpacking{text: func(file io.ReaderAt) io.Reader { return io.NewSectionReader(file, 0, 3) }}
	if got, err := readAll(t, s3.Read[string](p.config(), f, p.at("packed"))); err != nil || !slices.Equal(got, []string{"a\rb"}) {
		t.Errorf("got %q, %v", got, err)
	}

	never, w := io.Pipe()
	defer w.Close()
	f.text = func(file io.ReaderAt) io.Reader { // a quarter of the object gives one buffer of text
		must.Get(file.ReadAt(make([]byte, 1), 0))
		return io.MultiReader(strings.NewReader(strings.Repeat("1234567\n", scan.ReadBytes/8)), never)
	}
	var total atomic.Int64
	r, _ := collect(t, s3.Read[string](p.config(), f, p.at("packed")), askback.OnProgress(func(p askback.Progress) { total.Store(p.Total) }))
	r.await("a total of four buffers", func() bool { return total.Load() == 4*scan.ReadBytes })
}

// A cut ends its connection after some bytes.
type cut struct {
	http.ResponseWriter
	left int
}

func (c *cut) Write(p []byte) (int, error) {
	if c.left -= len(p); c.left < 0 {
		panic(http.ErrAbortHandler)
	}
	return c.ResponseWriter.Write(p)
}

func selection(t *testing.T, p *place) {
	for _, key := range []string{"in/a.txt", "in/b +%20é.log", "in/dt=1/c.txt", "in/_k=1/d.txt", "in/_SUCCESS", "in/.hidden", "in/_temporary/0/e.txt", "in-old/f.txt"} {
		p.Put(t, p.bucket, key, []byte(strings.TrimPrefix(key, "in/")+"\r\n"))
	}
	p.Put(t, p.bucket, "in/empty", nil)
	p.Put(t, p.bucket, "mac", []byte("1\r2\r"))
	p.Put(t, p.bucket, "wide", []byte("\xff\xfe1\x00\n\x002\x00"))
	read := func(key string) *s3.Source[string] { return s3.Read(p.config(), format.Text(), p.at(key)) }
	for want, from := range map[string]*s3.Source[string]{
		"[_k=1/d.txt a.txt b +%20é.log dt=1/c.txt]": read("in"),
		"[_k=1/d.txt a.txt]":                        read("in/").Match("*.txt").Exclude("dt=*"),
		"[dt=1/c.txt]":                              read("").Match("in/dt=1"),
		"[a.txt]":                                   read("in/a.txt"),
		"[1 2]":                                     read("mac"),
		"[1 2] ":                                    read("wide"),
	} {
		if got, err := readAll(t, from); err != nil || fmt.Sprint(got) != strings.TrimSpace(want) {
			t.Errorf("got %q, %v; want %s", got, err, want)
		}
	}
	if _, err := readAll(t, read("i")); !strings.Contains(fmt.Sprint(err), "has no object to read") {
		t.Errorf("half a name: %v", err)
	}
}

// The remedy that the error names works on the same log.
func damagedObject(t *testing.T, p *place) {
	whole := gzipped(strings.Repeat("line\n", 100))
	p.Put(t, p.bucket, "in/a.gz", whole[:len(whole)-20])
	p.Put(t, p.bucket, "in/b", []byte("b\n"))
	dir := askback.WithDir(t.TempDir())
	r, _ := collect(t, s3.Read(p.config(), format.Text(), p.at("in")), dir)
	if <-r.ended; !strings.Contains(r.said(), "/in/a.gz:") || !strings.Contains(r.said(), "Exclude") {
		t.Fatal(r.said())
	}
	r, got := collect(t, s3.Read(p.config(), format.Text(), p.at("in")).Exclude("a.gz"), dir)
	if <-r.ended; r.err != nil || !slices.Contains(got(), "b") {
		t.Errorf("got %q, %v", got(), r.err)
	}
}

// Other content is read again, and the same content is not.
func replacedObject(t *testing.T, p *place) {
	r, got := collect(t, s3.Watch(p.config(), format.Text(), p.at("in")).Every(time.Millisecond))
	for _, step := range []struct{ key, text, want string }{{"z", "1", "[1]"}, {"z", "2", "[1 2]"}, {"z", "2", "[1 2]"}, {"a", "3", "[1 2 3]"}} {
		p.Put(t, p.bucket, "in/"+step.key, []byte(step.text))
		r.await(step.want, func() bool { return fmt.Sprint(got()) == step.want })
	}
}

// The answer is a tebibyte without a line feed, so a source that looks for one to its end is not done in time.
func TestLongLineIsNotReadToItsEnd(t *testing.T) {
	const size int64 = 1 << 40
	for _, head := range []string{"a", "a\r"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !strings.HasSuffix(r.URL.Path, "/in") {
				fmt.Fprintf(w, `<ListBucketResult><Contents><Key>in</Key><ETag>"1"</ETag><Size>%d</Size>`+
					`<LastModified>2026-01-01T00:00:00Z</LastModified></Contents>`+
					`<IsTruncated>false</IsTruncated></ListBucketResult>`, size)
				return
			}
			w.Header().Set("ETag", `"1"`)
			w.Header().Set("Content-Length", fmt.Sprint(size))
			_, err := io.WriteString(w, head)
			for more := strings.Repeat("x", 1<<20); err == nil; {
				_, err = io.WriteString(w, more)
			}
		}))
		t.Cleanup(server.Close)
		s3test.Setenv(t, server.URL)
		_, err := readAll(t, s3.Read(s3.Config{Endpoint: server.URL}, format.Text(), "s3://b/in"))
		if !errors.Is(err, scan.ErrLongLine) {
			t.Errorf("behind %q: %.300v", head, err)
		}
	}
}
