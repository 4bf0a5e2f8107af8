package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

type payment struct {
	Card  string
	Cents int64
	Sec   int
}

var noon = time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)

func (p payment) card() string    { return p.Card }
func (p payment) time() time.Time { return noon.Add(time.Duration(p.Sec) * time.Second) }

type balance struct {
	TotalCents int64 `json:"total_cents"`
	Amounts    []int64
}

type cardDay struct {
	Card string
	Odd  bool
}

// cards has a state by the key of its input, one by another key, and a map of package state.
type cards struct {
	last  *stream.State[string, payment]
	parts *stream.State[cardDay, int]
	sizes *state.Map[int64, string]
}

func (p *cards) Open(c *stream.Context) (err error) {
	var errs [3]error
	p.last, errs[0] = stream.OpenState[string, payment](c, "last")
	p.parts, errs[1] = stream.OpenState[cardDay, int](c, "parts")
	p.sizes, errs[2] = state.Open[int64, string](c, "sizes")
	return errors.Join(errs[:]...)
}

func (p *cards) take(_ *stream.Context, v payment, _ func(int)) error {
	p.last.Put(v.Card, v)
	*p.parts.At(cardDay{v.Card, v.Cents%2 == 1})++
	p.sizes.Put(v.Cents, v.Card)
	return nil
}

func TestServedValues(t *testing.T) {
	top := stream.New("values")
	in := feedOf(payment{"a", 1, 0}, payment{"b", 20, 1}, payment{"a", 300, 2}, payment{"", 5, 3})
	keyed := stream.KeyBy(stream.From(top, "in", in), payment.card)
	keyed.Count("count").Parallel(3)
	stream.Reduce(keyed, "largest", func(a, b payment) payment {
		if b.Cents > a.Cents {
			return b
		}
		return a
	})
	stream.Aggregate(keyed, "balance", func(b *balance, p payment) {
		b.TotalCents += p.Cents
		b.Amounts = append(b.Amounts, p.Cents)
	}).Parallel(2)
	stream.Process("cards", func() *cards { return new(cards) }, stream.OnKeyed(keyed, (*cards).take)).Parallel(3)

	s := new(servedService)
	counts := askback.Values[string, int64](&s.Job, "count")
	_, _, err := counts.Get(brief(t), "a")
	servedFails(t, err, true, "does not run yet")
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("%v is not the error of its context", err)
	}
	s.start(t, top)
	must.Do(t, s.Ready(patient(t)))

	has(t, counts, "a", 2)
	has(t, counts, "", 1)
	lacks(t, counts, "c")
	has(t, askback.Values[string, payment](&s.Job, "largest"), "a", payment{"a", 300, 2})
	has(t, askback.Values[string, payment](&s.Job, "cards.last"), "b", payment{"b", 20, 1})
	has(t, askback.Values[cardDay, int](&s.Job, "cards.parts"), cardDay{"a", true}, 1)
	has(t, askback.Values[int64, string](&s.Job, "cards.sizes"), 300, "a")
	all := collect(t, counts.All(patient(t)))
	slices.SortFunc(all, func(a, b askback.Entry[string, int64]) int { return cmp.Compare(a.Key, b.Key) })
	if fmt.Sprint(all) != "[{ 1} {a 2} {b 1}]" {
		t.Errorf("all counts are %v", all)
	}
	if sizes := collect(t, askback.Values[int64, string](&s.Job, "cards.sizes").All(patient(t))); len(sizes) != 4 {
		t.Errorf("all sizes are %v", sizes)
	}

	balances := askback.Values[string, balance](&s.Job, "balance")
	copied, _, err := balances.Get(patient(t), "a")
	must.Do(t, err)
	copied.Amounts[0] = -1
	has(t, balances, "a", balance{301, []int64{1, 300}})

	_, _, err = askback.Values[string, int](&s.Job, "count").Get(patient(t), "a")
	servedFails(t, err, false, "askback.Values[string, int64]")
	_, _, err = askback.Values[int, int64](&s.Job, "count").Get(patient(t), 1)
	servedFails(t, err, false, "askback.Values[string, int64]")
	_, err = askback.Windows[string, int64](&s.Job, "count").Get(patient(t), "a")
	servedFails(t, err, false, "askback.Values[string, int64]")
	_, _, err = askback.Values[string, payment](&s.Job, "cards").Get(patient(t), "a")
	servedFails(t, err, false, `read "cards.last" or "cards.parts" or "cards.sizes"`)
	_, _, err = askback.Values[string, int64](&s.Job, "in").Get(patient(t), "a")
	servedFails(t, err, false, "keeps no values by key")
	_, _, err = askback.Values[string, int64](&s.Job, "counts").Get(patient(t), "a")
	servedFails(t, err, false, `there is no step "counts"`)

	s.stop(t)
	_, _, err = counts.Get(t.Context(), "a")
	servedFails(t, err, true, "does not run")
	servedFails(t, s.Ready(t.Context()), true, "does not run")
}

// The open windows are compared with the results that the same steps emit when the input ends there.
func TestServedWindows(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	var payments []payment
	for i := range 300 {
		payments = append(payments, payment{string(rune('a' + r.IntN(5))), r.Int64N(100), 3*i + r.IntN(40)})
	}
	kinds := map[string]stream.Windows{
		"tumbling": stream.Tumbling(time.Minute), "hopping": stream.Hopping(100*time.Second, 20*time.Second),
		"uneven": stream.Hopping(50*time.Second, 20*time.Second), "sessions": stream.Sessions(10 * time.Second),
		"days": stream.Days(time.FixedZone("east", 3600)), "all": stream.AllTime(),
	}
	type result = askback.Window[string, []int64]
	sorted := stream.Collect(func(all []payment) (cents []int64) {
		slices.SortFunc(all, func(a, b payment) int { return cmp.Compare(a.Cents, b.Cents) })
		for i := range all {
			cents, all[i].Cents = append(cents, all[i].Cents), 0 // a result may use its accumulator up
		}
		return cents
	})
	declare := func(from stream.Source[payment]) (*stream.Topology, map[string]*servedFeed[result]) {
		top, emitted := stream.New("windows"), map[string]*servedFeed[result]{}
		timed := stream.AssignTime(stream.From(top, "in", from), "timed", payment.time, 2*time.Minute)
		for name, kind := range kinds {
			windows := stream.Window(stream.KeyBy(timed, payment.card), kind).DropLate()
			to := feedOf[result]()
			stream.ForEach(stream.AggregateWindow(windows, name, sorted).Parallel(2), name+"-out",
				func(_ context.Context, r stream.Result[string, []int64]) error {
					to.add(result{Key: r.Key, Start: r.Start, End: r.End, Value: r.Value})
					return nil
				})
			emitted[name] = to
		}
		return top, emitted
	}
	finite, want := declare(stream.Slice(payments...))
	must.Get(askback.Run(t.Context(), finite))
	top, closed := declare(feedOf(payments...))
	s := servedServe(t, top)
	must.Do(t, s.Ready(patient(t)))
	order := func(a, b result) int { return cmp.Or(cmp.Compare(a.Key, b.Key), a.Start.Compare(b.Start)) }
	for name := range kinds {
		view := askback.Windows[string, []int64](&s.Job, name)
		open := slices.SortedFunc(slices.Values(collect(t, view.All(patient(t)))), order)
		var byKey []result
		for _, key := range strings.Split("abcdef", "") {
			byKey = append(byKey, must.Get(view.Get(patient(t), key))...)
		}
		if len(open) == 0 || !reflect.DeepEqual(open, byKey) {
			t.Errorf("%s: all windows are %v, and those of each key %v", name, open, byKey)
		}
		got := slices.SortedFunc(slices.Values(append(open, closed[name].values...)), order)
		if slices.SortFunc(want[name].values, order); fmt.Sprint(got) != fmt.Sprint(want[name].values) {
			t.Errorf("%s: the closed and open windows are\n%v, want\n%v", name, got, want[name].values)
		}
	}
}

func servedCounting(in *servedFeed[payment]) *stream.Topology {
	top := stream.New("counting")
	stream.KeyBy(stream.From(top, "in", in), payment.card).Count("count")
	return top
}

func TestReady(t *testing.T) {
	in := feedOf(slices.Repeat([]payment{{Card: "a"}}, 1000)...)
	in.holdAt(600)
	s := servedServe(t, servedCounting(in))
	counts := askback.Values[string, int64](&s.Job, "count")
	servedAwait(t, counts, "a", 600)
	probe := func(path string, status int, body string) {
		t.Helper()
		w := httptest.NewRecorder()
		s.health.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		if w.Code != status || !strings.Contains(w.Body.String(), body) {
			t.Errorf("%s answers %d %s, want %d and %s", path, w.Code, w.Body, status, body)
		}
	}
	for !strings.Contains(s.Ready(brief(t)).Error(), "task in.0 has input left to read") {
		must.Do(t, patient(t).Err())
	}
	probe("/readyz", http.StatusOK, `"caught_up":false`)
	probe("/readyz?caught-up", http.StatusServiceUnavailable, "task in.0 has input left to read")

	in.add(slices.Repeat([]payment{{Card: "b"}}, 10)...) // later input does not count
	in.holdAt(1000)
	must.Do(t, s.Ready(patient(t)))
	has(t, counts, "a", 1000)
	probe("/readyz?caught-up", http.StatusOK, `"caught_up":true`)
}

// A drain does not wait for ever for a source that holds back what was read before a crash. It then leaves no
// savepoint, from which reads would go back.
func TestDrainBehindReadsLeavesNoSavepoint(t *testing.T) {
	suite.System(t)
	in, dir := crashedAfterRead(t)
	for _, c := range []struct{ holdAt, warnings int }{{2, 1}, {0, 0}} {
		in.holdAt(c.holdAt)
		var warnings atomic.Int32
		count := askback.OnEvent(func(e askback.Event) {
			if e.Kind == askback.NotSaved && strings.Contains(e.String(), "reads of its state had seen") {
				warnings.Add(1)
			}
		})
		drain := make(chan struct{})
		close(drain)
		must.Get(askback.Run(t.Context(), servedCounting(in), dir, count, askback.WithDrain(drain, time.Minute)))
		if int(warnings.Load()) != c.warnings {
			t.Errorf("%+v: %d warnings", c, warnings.Load())
		}
	}
}

// crashedAfterRead returns the input and the directory of a run that has shown a count of 646, and has no snapshot.
func crashedAfterRead(t *testing.T) (*servedFeed[payment], askback.Option) {
	in, dir := feedOf(slices.Repeat([]payment{{Card: "a"}}, 646)...), askback.WithDir(t.TempDir())
	var job askback.Job
	counts := askback.Values[string, int64](&job, "count")
	ctx, crash := context.WithCancel(t.Context())
	go func() {
		defer crash()
		servedAwait(t, counts, "a", 646)
	}()
	_, _ = askback.Run(ctx, servedCounting(in), dir, askback.WithJob(&job), askback.WithSnapshotEvery(time.Hour))
	return in, dir
}

// The source holds back what the first process has read, and no snapshot has it.
func TestReadsWaitForTheReplay(t *testing.T) {
	in, dir := crashedAfterRead(t)
	in.holdAt(2)
	s := servedServe(t, servedCounting(in), dir)
	counts := askback.Values[string, int64](&s.Job, "count")
	for ctx := patient(t); ; {
		n, _, err := counts.Get(brief(t), "a")
		if !errors.Is(err, askback.ErrUnavailable) || ctx.Err() != nil {
			t.Fatalf("the count is %d, %v", n, err)
		}
		if strings.Contains(err.Error(), "has yet to process the input that earlier reads have seen") {
			break
		}
	}
	for e, err := range s.State(brief(t), "count", "a") {
		if !errors.Is(err, askback.ErrUnavailable) {
			t.Errorf("Job.State yields %s, %v", e.Value, err)
		}
	}
	in.holdAt(0)
	has(t, counts, "a", 646)
}

func TestNoReadGoesBackAtAKill(t *testing.T) {
	for _, how := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		top := stream.New("service")
		ones := stream.From(top, "in", stream.Generate(0, func(int64) int64 { return 1 }).Rate(1000))
		stream.KeyBy(ones, func(int64) string { return "k" }).Count("count")
		control := make(chan *faults.Controller, 1)
		s := servedServe(t, top, askback.WithStrategy(how), askback.WithSnapshotEvery(20*time.Millisecond),
			faults.Control(func(c *faults.Controller) { control <- c }))
		killer, counts, highest := <-control, askback.Values[string, int64](&s.Job, "count"), int64(0)
		for range 10 {
			for before := highest; highest < before+10; {
				n, _, err := counts.Get(patient(t), "k")
				if err != nil || n < highest {
					t.Fatalf("%v: the count went from %d to %d, %v", how, highest, n, err)
				}
				highest = n
			}
			killer.Kill(msgid.Alias{Operator: "count"})
		}
	}
}

func TestStepsThatAreOnlyRead(t *testing.T) {
	top := stream.New("only")
	in := stream.From(top, "in", feedOf(payment{"a", 1, 0}, payment{"a", 1, 70}, payment{"a", 1, 5}))
	keyed := stream.KeyBy(stream.AssignTime(in, "timed", payment.time, 0), payment.card)
	minutes := stream.Tumbling(time.Minute)
	stream.Window(keyed, minutes).Lateness(time.Hour).DropLate().Count("kept")
	stream.Window(keyed.Combine(), minutes).DropLate().Count("combined")
	keyed.Combine().Count("held")
	keyed.Combine().Every(time.Millisecond).Count("flushed")
	s := servedServe(t, top)
	must.Do(t, s.Ready(patient(t)))
	kept := must.Get(askback.Windows[string, int64](&s.Job, "kept").Get(patient(t), "a"))
	if len(kept) != 2 || kept[0].Value != 2 || kept[1].Value != 1 {
		t.Errorf("the windows are %v", kept)
	}
	servedAwait(t, askback.Values[string, int64](&s.Job, "flushed"), "a", 3)
	_, _, err := askback.Values[string, int64](&s.Job, "held").Get(patient(t), "a")
	servedFails(t, err, false, "add Every")
	_, err = askback.Windows[string, int64](&s.Job, "combined").Get(patient(t), "a")
	servedFails(t, err, false, "leave Combine out")
}
