package manual_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/topology"
)

// The first run fails at a value, and the repaired one goes on there.
func Example_failure() {
	dir, err := os.MkdirTemp("", "manual")
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	for _, repair := range []*strings.Replacer{strings.NewReplacer(), strings.NewReplacer("two", "2")} {
		t := stream.New("sum")
		texts := stream.From(t, "texts", stream.Slice("1", "two", "3"))
		numbers := stream.TryMap(texts, "parse", func(_ context.Context, s string) (int, error) {
			return strconv.Atoi(repair.Replace(s))
		}).Isolate()
		all := stream.KeyBy(numbers, func(int) string { return "sum" })
		sums := stream.Reduce(all, "add", func(sum, n int) int { return sum + n })
		stream.Update(sums, "print", func(e *stream.Entry[string, int]) { fmt.Println(e.Key, e.Value) })
		_, err := askback.Run(context.Background(), t, askback.WithDir(dir))
		if failed := (*bolt.TupleError)(nil); errors.As(err, &failed) {
			fmt.Println(failed.Verbose())
		} else if err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// operator "parse", task parse.0 could not process tuple texts.0>parse.0#2 {value: "two"}: strconv.Atoi: parsing "two": invalid syntax
	// sum 6
}

func TestDeadLetters(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[string](h, "texts")
	texts := in.Stream()

	numbers := stream.TryMap(texts, "parse", func(_ context.Context, s string) (int, error) {
		return strconv.Atoi(s)
	}).Retry(2, 100*time.Millisecond)
	rejected := stream.DeadLetters[string](numbers) // a Stream[stream.Dead[string]]

	good, bad := streamtest.Out(h, "good", numbers), streamtest.Out(h, "bad", rejected)
	in.Send("1", "two", "3")
	h.Finish()
	const want = `[1 3] [{ID:texts.0>parse.0#2 Reason:strconv.Atoi: parsing "two": invalid syntax Value:two}]`
	if got := fmt.Sprintf("%v %+v", good.Values(), bad.Values()); got != want || h.Dead() != 1 {
		t.Errorf("got %s, and %d dead letters", got, h.Dead())
	}
}

// TestFailures tries the failure table of docs/guides/errors.md in real runs, as streamtest does not restart
// a task for every error.
func TestFailures(t *testing.T) {
	bad := errors.New("bad")
	type ints = stream.Stream[int]
	plain := func(s ints) { s.Isolate() }
	drop := func(s ints) { s.Retry(2, 0).Drop() }
	for _, c := range []struct {
		name    string
		policy  func(ints)
		fail    func(call int) error
		calls   int
		fails   bool
		dropped uint64
	}{
		{"error", plain, func(int) error { return bad }, 1, true, 0},
		{"error with Retry", func(s ints) { s.Retry(2, 0) }, func(int) error { return bad }, 3, true, 0},
		{"error with Drop", drop, func(int) error { return bad }, 3, false, 1},
		{"permanent", drop, func(int) error { return bolt.Permanent(bad) }, 1, true, 0},
		{"outage", drop, func(call int) error {
			if call < 8 {
				return bolt.Outage(bad)
			}
			return nil
		}, 8, false, 0},
		{"panic", drop, func(int) error { panic(bad) }, 2, true, 0},
		{"panic with IncludePanics", func(s ints) { s.Drop().IncludePanics() }, func(int) error { panic(bad) }, 2, false, 1},
		{"panic in a source's task", func(ints) {}, func(int) error { panic(bad) }, 4, true, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			top := stream.New("job").Restart(topology.RestartPolicy{Attempts: 4, Backoff: time.Millisecond})
			calls := 0
			c.policy(stream.TryMap(stream.From(top, "in", stream.Slice(1)), "step", func(context.Context, int) (int, error) {
				calls++
				return 0, c.fail(calls)
			}))
			report, err := askback.Run(t.Context(), top)
			if report == nil {
				t.Fatal(err)
			}
			if dropped := report.Totals().Dropped; calls != c.calls || (err != nil) != c.fails || dropped != c.dropped {
				t.Errorf("%d calls, %d dropped, error %v", calls, dropped, err)
			}
		})
	}
}

func TestRestartPolicy(test *testing.T) {
	t := stream.New("job")
	t.Restart(topology.RestartPolicy{Attempts: 30, Backoff: 100 * time.Millisecond, MaxBackoff: time.Minute})
	stream.Map(stream.From(t, "in", stream.Slice(1)), "step", strconv.Itoa)
	streamtest.Of(test, t).Finish()
}
