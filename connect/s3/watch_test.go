package s3_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A diary holds the events of some runs.
type diary struct {
	mu    sync.Mutex
	lines []string
}

func (d *diary) option() askback.Option {
	return askback.OnEvent(func(e askback.Event) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.lines = append(d.lines, e.String())
	})
}

func (d *diary) Write(line []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lines = append(d.lines, string(line))
	return len(line), nil
}

func (d *diary) String() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return strings.Join(d.lines, "\n")
}

func beyondTheLimit(t *testing.T, p *place) {
	readsBeyondTheLimit(t, p.config(), p.at("in"), func(key, text string) { p.Put(t, p.bucket, key, []byte(text)) })
}

func TestBeyondTheLimit(t *testing.T) {
	s := newShelf(t)
	readsBeyondTheLimit(t, s.Config, "s3://b/in", s.put)
}

// Tasks that may know 8 objects read 120 once each, through crashes, drains and rescales.
func readsBeyondTheLimit(t *testing.T, c s3.Config, address string, put func(key, text string)) {
	dir, out := askback.WithDir(t.TempDir()), t.TempDir()
	var want []string
	written := func() (all []string) {
		for _, part := range must.Get(filepath.Glob(filepath.Join(out, "part*[0-9]"))) {
			all = append(all, strings.Fields(string(must.Get(os.ReadFile(part))))...)
		}
		return slices.Sorted(slices.Values(all))
	}
	steps := []struct {
		tasks int
		drain bool
	}{{1, false}, {1, true}, {2, false}, {2, true}}
	for _, step := range steps {
		for range 30 {
			want = append(want, fmt.Sprintf("%03d", len(want)))
			put(fmt.Sprintf("in/%d/%03d", len(want)%3, len(want)), want[len(want)-1])
		}
		top := stream.New("years")
		in := stream.From(top, "in", s3.Watch(c, format.Text(), address).Every(time.Millisecond).Holding(8))
		stream.To(in.Parallel(step.tasks), "out", files.Write(format.Text(), filepath.Join(out, "part")))
		r := start(t, top, dir)
		r.await("all objects", func() bool { return len(written()) >= len(want) })
		if step.drain {
			r.drain()
		} else {
			r.stop()
		}
		if got := written(); !slices.Equal(got, want) {
			t.Fatalf("with %d tasks the output is %v", step.tasks, got)
		}
	}
	got, err := readAll(t, s3.Read(c, format.Text(), address).Holding(40))
	if slices.Sort(got); err != nil || !slices.Equal(got, want) {
		t.Errorf("Read has %v, %v", got, err)
	}
}

// A kill at any step neither repeats an object that is folded, nor a dead letter.
func TestFoldingWithKills(t *testing.T) {
	s := newShelf(t)
	var want []string
	for i := range 9 {
		want = append(want, fmt.Sprint(i))
		s.put(fmt.Sprint("in/", i), fmt.Sprintln(i))
	}
	s.add(shelved{key: "in/4-gone", text: "x", refusal: "NoSuchKey"})
	for step, steps := 0, 1; step < steps; step += 3 {
		h := streamtest.New(t)
		in := stream.From(h.Topology(), "in", s3.Read(s.Config, format.Text(), "s3://b/in").Holding(3))
		got, dead := streamtest.Out(h, "out", in), streamtest.Out(h, "dead", stream.DeadLetters[[]byte](in))
		if step > 0 {
			h.KillAt(step, "in")
		}
		h.Finish()
		if step == 0 {
			steps = h.Steps()
		}
		if !slices.Equal(got.Values(), want) || len(dead.Values()) != 1 {
			t.Fatalf("killed at step %d: %v, and the dead letters %v", step, got.Values(), dead.Values())
		}
	}
}

// One object that cannot be read becomes a dead letter, and stops a job that has none.
func TestUnreadableObject(t *testing.T) {
	type event struct{ ID int }
	trail := func(id int) string { return string(gzipped(fmt.Sprintf(`{"Records":[{"ID":%d}]}`, id))) }
	for name, bad := range map[string]shelved{
		"other content": {text: string(gzipped(`{"digestStartTime":"2026-03-04T10:00:00Z"}`))},
		"cut upload":    {text: trail(0)[:20]},
		"archived":      {text: trail(0), refusal: "InvalidObjectState"},
		"expired":       {text: trail(0), refusal: "NoSuchKey"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShelf(t)
			bad.key = "in/0.json.gz"
			s.add(bad)
			s.put("in/1.json.gz", trail(1))
			source := func() *s3.Source[event] {
				return s3.Read(s.Config, format.JSON[event](format.JSONRecords("Records")), "s3://b/in")
			}
			var events diary
			var good, dead atomic.Int32
			top := stream.New("trail")
			in := stream.From(top, "in", source())
			stream.ForEach(in, "out", func(context.Context, event) error { good.Add(1); return nil })
			stream.ForEach(stream.DeadLetters[[]byte](in), "dead",
				func(_ context.Context, d stream.Dead[[]byte]) error {
					if d.ID == "s3://b/in/0.json.gz" && !strings.Contains(d.Reason, "Exclude") {
						dead.Add(1)
					}
					return nil
				})
			must.Get(askback.Run(t.Context(), top, events.option()))
			if good.Load() != 1 || dead.Load() != 1 || !strings.Contains(events.String(), "in/0.json.gz") {
				t.Errorf("%d values and %d dead letters; %v", good.Load(), dead.Load(), &events)
			}

			top = stream.New("trail")
			stream.ForEach(stream.From(top, "in", source()).Drop(), "out", func(context.Context, event) error {
				return nil
			})
			start(t, top).says("in/0.json.gz")
			if name != "expired" {
				return
			}
			if got, err := readAll(t, source().SkipLost()); err != nil || len(got) != 1 {
				t.Errorf("with SkipLost: %v, %v", got, err)
			}
		})
	}
}

func TestSkippedNamesAreLogged(t *testing.T) {
	s := newShelf(t)
	for _, name := range []string{"a.json", "_p7Z.json", "_SUCCESS", ".a.json.crc", "_temporary/0/b.json"} {
		s.put("in/"+name, name)
	}
	read := func() *s3.Source[string] { return s3.Read(s.Config, format.Text(), "s3://b/in") }
	for _, c := range []struct {
		from        *s3.Source[string]
		want, entry string
	}{
		{read(), "[a.json]", "name=s3://b/in/_p7Z.json names=1"},
		{read().Match("*.json").Match("_*.json"), "[_p7Z.json a.json]", ""},
		{read().Exclude("_p7Z.json"), "[a.json]", ""},
	} {
		var log diary
		r, got := collect(t, c.from, askback.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		<-r.ended
		said := log.String()
		if fmt.Sprint(got()) != c.want || !strings.Contains(said, c.entry) ||
			strings.Contains(said, "a name is skipped") != (c.entry != "") {
			t.Errorf("got %v, want %s; %v, %s", got(), c.want, r.err, said)
		}
	}
}

func TestSinceAndFolderColumns(t *testing.T) {
	path, top := filepath.Join(t.TempDir(), "0.parquet"), stream.New("write")
	type stored struct{ ID int64 }
	stream.To(stream.From(top, "in", stream.Slice(stored{7})), "out",
		files.Write(parquet.Format[stored](), path, files.Single()))
	must.Get(askback.Run(t.Context(), top))
	s, file := newShelf(t), string(must.Get(os.ReadFile(path)))
	s.put("sales/country=D%2FE/0.parquet", file)
	s.add(shelved{key: "sales/country=FR/0.parquet", text: file, at: time.Now().Add(-48 * time.Hour)})
	type sale struct {
		ID      int64
		Country string
		From    string `parquet:"-"`
	}
	from := s3.Read(s.Config, parquet.Format[sale](), "s3://b/sales").Since(time.Now().Add(-time.Hour))
	got, err := readAll(t, from.Enrich(func(v *sale, at s3.Origin) {
		v.From = fmt.Sprint(at, " ", at.Column("country"))
	}))
	if want := []sale{{7, "D/E", "{s3://b/sales/country=D%2FE/0.parquet 1} D/E"}}; err != nil ||
		!slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}

// A folder that has nothing to read costs one page.
func leapsOverFolders(t *testing.T, p *place) {
	for _, folder := range []string{"eu/dt=2025", "eu/dt=2026", "eu-old/dt=2026", "us/dt=2025", "us/dt=2026"} {
		for i := range 6 {
			p.Put(t, p.bucket, fmt.Sprint("in/", folder, "/", i), []byte(folder))
		}
	}
	var lists atomic.Int32
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.URL.Query().Has("list-type") {
			lists.Add(1)
		}
		store.ServeHTTP(w, r)
	})
	config := p.config()
	config.Client = func(o *awss3.Options) { o.APIOptions = append(o.APIOptions, twoKeysAPage) }
	read := func(key string) *s3.Source[string] { return s3.Read(config, format.Text(), p.at(key)) }
	for name, c := range map[string]struct {
		from           *s3.Source[string]
		objects, pages int
	}{
		"glob":          {read("in/u*/dt=2026"), 6, 4},
		"column":        {read("in/us").Match("dt=2026"), 6, 4},
		"exclude":       {read("in/us").Exclude("dt=2025"), 6, 4},
		"another order": {read("in").Match("dt=2026"), 18, 22},
	} {
		lists.Store(0)
		got, err := readAll(t, c.from)
		if err != nil || len(got) != c.objects || int(lists.Load()) > c.pages+1 {
			t.Errorf("%s: %d objects in %d pages, %v", name, len(got), lists.Load(), err)
		}
	}
}

func twoKeysAPage(stack *middleware.Stack) error {
	shorten := func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (
		middleware.InitializeOutput, middleware.Metadata, error) {
		if list, is := in.Parameters.(*awss3.ListObjectsV2Input); is {
			list.MaxKeys = new(int32(2))
		}
		return next.HandleInitialize(ctx, in)
	}
	return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("shorten", shorten), middleware.Before)
}

// Delete and MoveTo take what was read, and leave a dead letter's object. A second upload is read again.
func takesAway(t *testing.T, p *place) {
	for _, folder := range []string{"deleted", "moved"} {
		from := s3.Watch(p.config(), format.Text(), p.at(folder)).Every(time.Millisecond)
		if folder == "moved" {
			from.MoveTo(p.at("moved/done"))
		} else {
			from.Delete()
		}
		p.Put(t, p.bucket, folder+"/bad.gz", gzipped("bad")[:12])
		var values atomic.Int32
		top := stream.New("tidy")
		in := stream.From(top, "in", from)
		stream.ForEach(in, "out", func(context.Context, string) error { values.Add(1); return nil })
		stream.ForEach(stream.DeadLetters[[]byte](in), "dead", func(context.Context, stream.Dead[[]byte]) error {
			return nil
		})
		r := start(t, top)
		want := []string{folder + "/bad.gz"}
		for i, upload := range []struct{ text, movedTo string }{{"1", "d/a +é"}, {"2", "d/a +é.1"}} {
			p.Put(t, p.bucket, folder+"/d/a +é", []byte(upload.text))
			if folder == "moved" {
				want = append(want, "moved/done/"+upload.movedTo)
			}
			r.await(fmt.Sprint(want), func() bool { return slices.Equal(p.Keys(t, p.bucket, folder+"/"), want) })
			if int(values.Load()) != i+1 {
				t.Fatalf("%s: %d values after %d uploads", folder, values.Load(), i+1)
			}
		}
		r.stop()
	}
}

// MoveTo may not remove an object, and the store gives each copy an ETag of its own.
func copiesOnce(t *testing.T, p *place) {
	p.Put(t, p.bucket, "in/a", []byte("a"))
	var refused atomic.Int32
	p.front.Set(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		switch {
		case r.Method == http.MethodDelete && refused.Add(1) <= 2:
			s3test.Fail(w, http.StatusForbidden, "AccessDenied")
		case r.Method == http.MethodHead && strings.HasSuffix(r.URL.Path, "/done/a") && refused.Load() > 0:
			w.Header().Set("ETag", `"other"`)
		default:
			store.ServeHTTP(w, r)
		}
	})
	r, _ := collect(t, s3.Watch(p.config(), format.Text(), p.at("in")).Every(time.Millisecond).MoveTo(p.at("done")))
	r.await("the removal", func() bool { return len(p.Keys(t, p.bucket, "in/")) == 0 })
	if copies := p.Keys(t, p.bucket, "done/"); len(copies) != 1 {
		t.Errorf("the copies are %q", copies)
	}
}

// An object that was a dead letter is read when it is uploaded again, though its ETag stays. A replay has both.
func TestDeadLetterIsUploadedAgain(t *testing.T) {
	s, h := newShelf(t), streamtest.New(t)
	s.add(shelved{key: "in/a", text: "a", refusal: "InvalidObjectState", at: time.Now().Add(-time.Hour)})
	in := stream.From(h.Topology(), "in", s3.Watch(s.Config, format.Text(), "s3://b/in").Every(time.Nanosecond))
	got, dead := streamtest.Out(h, "out", in), streamtest.Out(h, "dead", stream.DeadLetters[[]byte](in))
	expect := func(values ...string) {
		t.Helper()
		h.Advance(time.Second)
		if !slices.Equal(got.Values(), values) || len(dead.Values()) != 1 {
			t.Fatalf("got %q, want %q; the dead letters are %v", got.Values(), values, dead.Values())
		}
	}
	expect()
	s.put("in/a", "a")
	h.Kill("in")
	h.Advance(time.Second)
	h.Advance(time.Second)
	expect("a")
	h.Kill("in")
	s.put("in/b", "b")
	h.Advance(time.Second)
	expect("a", "b")
}

// An object is written again after it was read, while the task knows it by name or has folded it.
func TestObjectGetsAnotherETag(t *testing.T) {
	for name, c := range map[string]struct {
		next          shelved
		reread, fails bool
	}{
		"another content":        {next: shelved{text: "b"}},
		"another size under KMS": {next: shelved{text: "bb", kmsKey: "2"}},
		"the same under KMS":     {next: shelved{text: "a", kmsKey: "2"}, fails: true},
		"the same under SSE-C":   {next: shelved{text: "a", kmsKey: "2", customer: true}, fails: true},
		"RereadChanged":          {next: shelved{text: "a", kmsKey: "2"}, reread: true},
	} {
		for _, others := range []int{0, 6} {
			s, h := newShelf(t), streamtest.New(t)
			for i := range others + 1 {
				s.add(shelved{key: fmt.Sprint("in/", i), text: "a", at: time.Now().Add(-2 * time.Hour)})
			}
			from := s3.Watch(s.Config, format.Text(), "s3://b/in").Every(time.Nanosecond).Holding(4)
			if c.reread {
				from.RereadChanged()
			}
			got := streamtest.Out(h, "out", stream.From(h.Topology(), "in", from))
			for len(got.Values()) <= others {
				h.Advance(time.Second)
			}
			c.next.key = "in/0"
			s.add(c.next)
			var err error
			for err == nil && len(got.Values()) == others+1 {
				err = h.TryAdvance(time.Second)
			}
			if (err != nil) != c.fails || c.fails && !strings.Contains(err.Error(), "RereadChanged") {
				t.Errorf("%s, beside %d objects: the error is %v", name, others, err)
			}
		}
	}
}
