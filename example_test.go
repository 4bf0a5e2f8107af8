package askback_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A topology runs on an embedded server, loses two of its tasks, and its result is as if nothing had happened.
func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	words := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		for word := range bytes.FieldsSeq(t.Bytes(0)) {
			if err := out.Row().Bytes(word).Emit(); err != nil {
				return err
			}
		}
		return nil
	})
	got := bolt.NewCollector()

	b := topology.New("example")
	b.Spout("lines", spout.Slice("to be or", "not to be")).Fields("line")
	b.Bolt("words", words).Shuffle("lines").Fields("word")
	b.Bolt("result", got.New).Global("words")
	report, err := askback.Run(ctx, b, faults.Kill(2, 1))
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, row := range got.Rows() {
		fmt.Print(row[0], " ")
	}
	fmt.Println("after", report.Kills, "kills")
	// Output: to be or not to be after 2 kills
}

// longest keeps the longest word of each first letter, and emits them when its input ends.
type longest struct{ words [26]string }

func (l *longest) Execute(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	if w := t.String(0); len(w) > len(l.words[w[0]-'a']) {
		l.words[w[0]-'a'] = w
	}
	return nil
}

func (l *longest) Finish(_ context.Context, out bolt.Emitter) error {
	for _, w := range l.words {
		if w == "" {
			continue
		}
		if err := out.Row().String(w).Emit(); err != nil {
			return err
		}
	}
	return nil
}

func (l *longest) Snapshot() ([]byte, error) { return []byte(strings.Join(l.words[:], " ")), nil }
func (l *longest) Restore(data []byte) error {
	copy(l.words[:], strings.Split(string(data), " "))
	return nil
}

func ExampleRun() {
	b, sink := topology.New("longest"), bolt.NewCollector()
	b.Spout("lines", spout.Slice("ask back for what", "was missed and", "a whole answer comes")).Fields("line")
	b.Bolt("split", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		for w := range strings.FieldsSeq(t.String(0)) {
			if err := out.Row().String(w).Emit(); err != nil {
				return err
			}
		}
		return nil
	})).Parallel(2).Shuffle("lines").Fields("word")
	b.Bolt("longest", func() bolt.Bolt { return &longest{} }).Global("split").Fields("word")
	b.Bolt("sink", sink.New).Global("longest")

	report, err := askback.Run(context.Background(), b, faults.Kill(2, 1))
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, row := range sink.Rows() {
		fmt.Println(row[0])
	}
	fmt.Println(report.Kills, "killed")
	// Output:
	// answer
	// back
	// comes
	// for
	// missed
	// whole
	// 2 killed
}

// Run returns everything that is wrong with a topology before it starts anything.
func ExampleRun_wrong() {
	b := topology.New("wrong")
	b.Spout("lines", spout.Slice("a")).Fields("line")
	b.Bolt("sink", bolt.NewCollector().New).Global("line")
	_, err := askback.Run(context.Background(), b)
	fmt.Println(err)
	// Output: topology: operator "sink": stream "line": there is no operator "line": there are lines, sink
}

type visit struct {
	Page string
	Time time.Time
}

// Visits are counted by page and minute. One of them comes too late.
func Example_windows() {
	at := func(second int) time.Time { return time.Date(2026, 1, 1, 12, 0, second, 0, time.UTC) }
	when := func(v visit) time.Time { return v.Time }

	t := stream.New("visits")
	visits := stream.From(t, "visits", stream.Slice(
		visit{"/", at(3)}, visit{"/a", at(8)}, visit{"/", at(64)}, visit{"/", at(55)}, visit{"/", at(130)}, visit{"/a", at(31)}))
	timed := stream.AssignTime(visits, "clock", when, 10*time.Second)
	pages := stream.KeyBy(timed, func(v visit) string { return v.Page })
	counts := stream.Window(pages, stream.Tumbling(time.Minute)).Count("count")

	lines := stream.Map(counts, "line", func(r stream.Result[string, int64]) string {
		return fmt.Sprintf("%s %-2s %d", r.Start.Format("15:04"), r.Key, r.Value)
	})
	late := stream.Map(stream.Late[visit](counts), "late-line", func(v visit) string {
		return "late: " + v.Page + " of " + v.Time.Format(time.TimeOnly)
	})
	printLines(t, stream.Merge(lines, late))
	// Output:
	// 12:00 /  2
	// 12:00 /a 1
	// 12:01 /  1
	// late: /a of 12:00:31
	// 12:02 /  1
}

// The same visits are told at the end of their minute, and again when a late one changes that. Two minutes later the result is final.
func Example_revisions() {
	at := func(second int) time.Time { return time.Date(2026, 1, 1, 12, 0, second, 0, time.UTC) }

	t := stream.New("visits")
	visits := stream.From(t, "visits", stream.Slice(
		visit{"/", at(3)}, visit{"/a", at(8)}, visit{"/", at(64)}, visit{"/", at(55)}, visit{"/", at(130)}, visit{"/a", at(31)}))
	timed := stream.AssignTime(visits, "clock", func(v visit) time.Time { return v.Time }, 10*time.Second)
	pages := stream.KeyBy(timed, func(v visit) string { return v.Page })
	counts := stream.Window(pages, stream.Tumbling(time.Minute)).Lateness(2 * time.Minute).DropLate().Count("count")

	now := stream.Map(stream.Revisions(counts), "now", func(r stream.Revision[string, int64]) string {
		return fmt.Sprintf("by now %s %-2s %d", r.Start.Format("15:04"), r.Key, r.Value)
	})
	final := stream.Map(counts, "final", func(r stream.Result[string, int64]) string {
		return fmt.Sprintf("final  %s %-2s %d", r.Start.Format("15:04"), r.Key, r.Value)
	})
	printLines(t, stream.Merge(now, final))
	// Output:
	// by now 12:00 /  2
	// by now 12:00 /a 1
	// by now 12:01 /  1
	// by now 12:00 /a 2
	// by now 12:02 /  1
	// final  12:00 /  2
	// final  12:00 /a 2
	// final  12:01 /  1
	// final  12:02 /  1
}

// printLines runs a topology and prints the lines of a stream.
func printLines(t *stream.Topology, lines stream.Stream[string]) {
	dir, err := os.MkdirTemp("", "lines")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = os.RemoveAll(dir) }()
	stream.To(lines, "out", files.Sink[string](filepath.Join(dir, "out"), files.Single()))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if _, err := askback.Run(ctx, t); err != nil {
		fmt.Println(err)
	}
	text, _ := os.ReadFile(filepath.Join(dir, "out"))
	fmt.Print(string(text))
}

// Each order gets the price that a service knows. docs/guides/lookup.md explains it.
func Example_lookup() {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, len(r.URL.Path), " EUR")
	}))
	defer service.Close()
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 32}} // as many as calls in flight

	type Order struct{ Item, Price string }
	price := func(ctx context.Context, item string) (string, error) {
		request, err := http.NewRequestWithContext(ctx, "GET", service.URL+"/"+item, nil)
		if err != nil {
			return "", err
		}
		response, err := client.Do(request)
		if err != nil {
			return "", bolt.Outage(err) // no connection, or the timeout: not the order's fault
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		switch {
		case err != nil:
			return "", bolt.Outage(err)
		case response.StatusCode != http.StatusOK:
			return "", fmt.Errorf("price of %s: %s", item, response.Status)
		}
		return string(body), nil
	}

	t := stream.New("prices")
	orders := stream.From(t, "orders", stream.Slice(Order{Item: "tea"}, Order{Item: "coffee"}, Order{Item: "milk"}))
	priced := stream.LookupBy(orders, "price", func(o Order) string { return o.Item }, price,
		func(o Order, price string) Order { o.Price = price; return o },
		stream.InFlight(32), stream.Timeout(2*time.Second), stream.Backoff(3, 50*time.Millisecond, time.Second), stream.Cache(1000, time.Minute))
	stream.Update(priced, "print", func(o *Order) { fmt.Println(o.Item, o.Price) })
	if _, err := askback.Run(context.Background(), t); err != nil {
		log.Fatal(err)
	}
	// Output:
	// tea 4 EUR
	// coffee 7 EUR
	// milk 5 EUR
}
