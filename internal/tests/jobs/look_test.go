package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/jobdir"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

type lookSale struct {
	Shop string
	Sum  int
	Sec  int // after ten o'clock
}

type lookTill struct {
	Shop string
	Odd  bool
}

var ten = time.Date(2026, 3, 29, 10, 0, 0, 0, time.UTC)

const hostile = "<img src=x>\x1b[2J\u009b\u202e"

var lookSales = []lookSale{{"a", 1, 5}, {"a", 2, 70}, {hostile, 4, 75}}

type clerk struct {
	last   *stream.State[string, lookSale]
	others *stream.State[int, []string]
	due    *stream.Timers[string]
}

func (p *clerk) Open(c *stream.Context) error {
	var errs [3]error
	p.last, errs[0] = stream.OpenExpiringState[string, lookSale](c, "last", 24*time.Hour)
	p.others, errs[1] = stream.OpenState[int, []string](c, "others")
	p.due, errs[2] = stream.OpenTimers(c, "due", func(*stream.Context, string, time.Time, func(int)) error { return nil })
	return errors.Join(errs[:]...)
}

func (p *clerk) on(c *stream.Context, s lookSale, _ func(int)) error {
	if s.Shop == "a" {
		p.last.Put(s.Shop, s)
		p.others.Put(s.Sum, []string{s.Shop})
		p.due.Set(s.Shop, c.EventTime().Add(time.Hour))
	}
	return nil
}

func into[T any](dir, name string, s stream.Stream[T]) {
	stream.To(s.Global(), name+"-out", files.Sink[T](filepath.Join(dir, name), files.JSON()))
}

// shop has a step of every kind. The event time of timed stays before all sales.
func shop(t *testing.T, dir string) *stream.Topology {
	var input []byte
	for _, s := range lookSales {
		input = append(append(input, must.Get(json.Marshal(s))...), '\n')
	}
	must.Do(t, os.WriteFile(filepath.Join(dir, "sales"), input, 0o600))
	st := stream.New("shop")
	from := func(name string) stream.Stream[lookSale] {
		return stream.From(st, name, files.Follow(format.JSON[lookSale](), filepath.Join(dir, "sales")))
	}
	at := func(s lookSale) time.Time { return ten.Add(time.Duration(s.Sec) * time.Second) }
	timed, prompt := stream.AssignTime(from("in"), "timed", at, time.Hour), stream.AssignTime(from("again"), "prompt", at, 0)
	name := func(s lookSale) string { return s.Shop }
	keyed, sum := stream.KeyBy(timed, name), stream.Sum(func(s lookSale) int { return s.Sum })
	onlyA := stream.KeyBy(stream.Filter(timed, "only", func(s lookSale) bool { return s.Shop == "a" }), name)
	keyed.Count("count").Parallel(3) // the input never ends, so these three emit nothing
	byTill := stream.KeyBy(timed, func(s lookSale) lookTill { return lookTill{s.Shop[:1], s.Sum%2 == 1} })
	stream.Reduce(byTill, "reduce", func(_, s lookSale) lookSale { return lookSale{Sum: s.Sum} }).Parallel(2)
	stream.AggregateWindow(stream.Window(onlyA, stream.AllTime()).DropLate(), "ever", sum).Parallel(2)
	for name, windows := range map[string]stream.Windows{
		"minutes": stream.Tumbling(time.Minute), "hops": stream.Hopping(90*time.Second, time.Minute), "sessions": stream.Sessions(time.Minute),
		"days": stream.Days(must.Get(time.LoadLocation("Europe/Berlin"))), "months": stream.Months(time.UTC),
	} {
		into(dir, name, stream.AggregateWindow(stream.Window(onlyA, windows).DropLate(), name, sum).Parallel(2))
	}
	into(dir, "late", stream.Revisions(stream.AggregateWindow(stream.Window(onlyA, stream.Hopping(2*time.Minute, time.Minute)).Lateness(time.Minute).DropLate(), "late", sum)))
	into(dir, "five", stream.AggregateLast(onlyA, "five", 5, 5, sum))
	into(dir, "join", stream.Join(onlyA, stream.KeyBy(timed, func(lookSale) string { return "b" }), stream.Between(0, time.Minute)).DropLate().Inner("join").Parallel(2))
	into(dir, "sort", onlyA.Sort("sort").DropLate())
	into(dir, "over", stream.AggregateOver(stream.KeyBy(prompt, name), "over", time.Hour, sum).DropLate().Parallel(2))
	into(dir, "once",
		stream.KeyBy(prompt, func(s lookSale) int { return s.Sum }).Deduplicate("once", time.Hour).DropLate())
	into(dir, "clerk", stream.Process("clerk", func() *clerk { return new(clerk) }, stream.OnKeyed(stream.KeyBy(prompt, name), (*clerk).on)).Parallel(2))
	return st
}

const shownHostile = `"<img src=x>\u001b[2J\u009b\u202e"`

// held is what the steps of shop hold, by step, or by step and key.
var held = map[string][]string{
	"count":   {`value results "a" 2`, `value results ` + shownHostile + ` 1`},
	"count a": {`value results "a" 2`}, "count b": nil, "count " + hostile: {`value results ` + shownHostile + ` 1`},
	`reduce {"Odd":true,"Shop":"a"}`: {`value results {"Shop":"a","Odd":true} {"Shop":"a","Sum":1,"Sec":5}`},
	"timed":                          {`time event time 09:01:15`},
	"minutes":                        {`time event time 09:01:15`, `window windows "a" 1 10:00:00 10:01:00`, `window windows "a" 2 10:01:00 10:02:00`},
	"hops a":                         {`slice windows "a" 1 10:00:00 10:00:30`, `slice windows "a" 2 10:01:00 10:01:30`},
	"late a":                         {`window windows "a" 1 09:59:00 10:01:00`, `window windows "a" 3 10:00:00 10:02:00`, `window windows "a" 2 10:01:00 10:03:00`},
	"sessions a":                     {`session sessions "a" 1 10:00:05 10:01:05`, `session sessions "a" 2 10:01:10 10:02:10`},
	"days a":                         {`window windows "a" 3 03-28T23:00:00 22:00:00`}, // summer time begins
	"months a":                       {`window windows "a" 3 03-01T00:00:00 04-01T00:00:00`},
	"ever a":                         {`window windows "a" 3`},
	"five a":                         {`window windows "a" 3 2 values since the last result`},
	"join a":                         {`held left "a" {"Shop":"a","Sum":1,"Sec":5}`, `held left "a" {"Shop":"a","Sum":2,"Sec":70}`},
	"sort a":                         {`held held "a" {"Shop":"a","Sum":1,"Sec":5} 10:00:05`, `held held "a" {"Shop":"a","Sum":2,"Sec":70} 10:01:10`},
	"over a":                         {`slice ranges "a" 1 10:00:05 10:00:05`, `slice ranges "a" 2 10:01:10 10:01:10`},
	"once 1":                         {`seen passed 1 10:00:05`},
	"clerk a":                        {`value last "a" {"Shop":"a","Sum":2,"Sec":70}`, `timer due "a" 11:01:10`},
	"clerk 1":                        {`value others 1 ["a"]`}, "clerk 2": {`value others 2 ["a"]`},
}

type lookReader func(ctx context.Context, step string, keys ...string) iter.Seq2[askback.StateEntry, error]

func (read lookReader) lines(ctx context.Context, what string) (all []string) {
	words := strings.SplitN(what, " ", 2)
	for e, err := range read(ctx, words[0], words[1:]...) {
		if err != nil {
			return []string{err.Error()}
		}
		parts := []string{e.Kind, e.State, string(e.Key), string(e.Value)}
		for _, at := range []time.Time{e.Start, e.End, e.At} {
			if !at.IsZero() {
				parts = append(parts, strings.TrimPrefix(at.Round(time.Second).Format("01-02T15:04:05"), "03-29T"))
			}
		}
		all = append(all, strings.Join(slices.DeleteFunc(append(parts, e.Note), func(s string) bool { return s == "" }), " "))
	}
	return slices.Sorted(slices.Values(all))
}

// differences returns where the state is not what was put in.
func (read lookReader) differences(ctx context.Context, dir string) (all []string) {
	for what, want := range held {
		if got := read.lines(ctx, what); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			all = append(all, fmt.Sprintf("%q: %q, want %q\n", what, got, want))
		}
	}
	for what, want := range map[string]string{
		"in":     fmt.Sprintf(`:%d`, must.Get(os.Stat(filepath.Join(dir, "sales"))).Size()),
		"nobody": `no step "nobody": those with state are again, clerk, count, `, "once x": `"x" is no key of step "once": want an integer`, "timed x": "keeps nothing by key",
	} {
		if got := read.lines(ctx, what); len(got) != 1 || !strings.Contains(got[0], want) {
			all = append(all, fmt.Sprintf("%q: %q, want %q\n", what, got, want))
		}
	}
	return all
}

func ofDir(t *testing.T, dir string) (lookReader, func() error) {
	job, err := jobdir.Open(t.Context(), dir)
	must.Do(t, err)
	from := job.State()
	return func(ctx context.Context, step string, keys ...string) iter.Seq2[askback.StateEntry, error] {
		q := inspect.Query{Step: step}
		if len(keys) > 0 {
			q.Key = &keys[0]
		}
		return func(yield func(askback.StateEntry, error) bool) {
			inspect.Rows(ctx, from, q)(func(r inspect.Row, err error) bool { return yield(askback.StateEntry(r), err) })
		}
	}, job.Close
}

// start runs a topology until drain is called.
func start(t *testing.T, st topology.Topology, options ...askback.Option) (job *askback.Job, drain func()) {
	job, stop, ended := new(askback.Job), make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := askback.Run(context.Background(), st, append(options, askback.WithJob(job), askback.WithDrain(stop, 0))...)
		if ended <- err; err != nil {
			t.Error(err)
		}
	}()
	drain = sync.OnceFunc(func() { close(stop); <-ended })
	t.Cleanup(drain)
	return job, drain
}

func until(t *testing.T, wrong func() []string) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		if all := wrong(); len(all) == 0 {
			return
		} else if time.Now().After(deadline) || t.Failed() {
			t.Fatal(all)
		}
	}
}

func TestEveryKindOfStep(t *testing.T) {
	suite.System(t)
	ctx, dir, store, health := t.Context(), t.TempDir(), t.TempDir(), new(askback.Health)
	job, drain := start(t, shop(t, dir), askback.WithDir(store), askback.WithHealth(health))
	until(t, func() []string { return lookReader(job.State).differences(ctx, dir) })
	check := func(name string, read lookReader, done func() error) {
		if all := read.differences(ctx, dir); len(all) > 0 {
			t.Errorf("%s: %s", name, all)
		}
		must.Do(t, done())
	}
	file := filepath.Join(dir, "savepoint")
	must.Do(t, job.Savepoint(ctx, file))
	check("savepoint", func(ctx context.Context, step string, keys ...string) iter.Seq2[askback.StateEntry, error] {
		return askback.SavedState(ctx, file, step, keys...)
	}, func() error { return nil })
	read, done := ofDir(t, store)
	check("running", read, done)

	server := httptest.NewServer(health.Page())
	defer server.Close()
	for path, want := range map[string]string{
		"/state/shop":                              `{"name":"reduce","kind":"reduce","tasks":2,"keys":["{\"Shop\":text,\"Odd\":bool}"],"holds":["results"]}`,
		"/state/shop/count?key=a":                  `200 {"entries":[{"kind":"value","state":"results","key":"a","value":2}]}`,
		"/state/shop/count?key=b":                  `200 {"entries":[]}`,
		"/state/shop/count?limit=1":                `}],"more":true}`,
		"/state/shop/clerk?key=a&all=true":         `"kind":"internal","state":"last.written"`,
		"/state/shop/count?limit=0":                `400 {"error":"limit: want 1 to`,
		"/state/shop/once?key=x":                   `400 {"error":`,
		"/state/other/count":                       `404 {"error":`,
		"/topology/shop?tab=state&step=once&key=x": "is no key of step",
	} {
		answer := must.Get(http.Get(server.URL + "/" + health.PageKey() + path))
		if got := fmt.Sprint(answer.StatusCode, " ", string(must.Get(io.ReadAll(answer.Body)))); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
		must.Do(t, answer.Body.Close())
	}
	t.Run("browser", func(t *testing.T) {
		home := server.URL + "/" + health.PageKey()
		tab := browsertest.Start(t).Open(home + "/topology/shop?tab=state&step=count&key=" + url.QueryEscape(hostile))
		tab.Until(`!document.querySelector("main img") && document.querySelector(".tuples tbody th").textContent === ` + string(must.Get(json.Marshal(shownHostile))))
		tab.Eval(`(f => { f.step.value = "clerk"; f.key.value = "a"; f.requestSubmit() })(document.getElementById("lookup-form"))`, nil)
		tab.Until(`document.querySelector(".tuples")?.textContent.includes("2026-03-29T11:01:10Z")`)
		tab.Shoot("lookup")
	})

	drain()
	read, done = ofDir(t, store)
	check("stopped", read, done)
}
