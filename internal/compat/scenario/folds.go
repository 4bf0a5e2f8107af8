package scenario

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// folds has the keyed folds, Combine, count windows, expiring keys and timers.
var folds = Scenario{Shape: "folds", Build: buildFolds, Got: Published, Want: wantFolds, Increments: true}

// An account is an accumulator with each kind of field that state can store.
type account struct {
	Opened  time.Time
	Last    *event
	Amounts []int64
	Signs   map[string]uint8
	Half    float64
	Odd     bool
	Digits  []byte
}

func (a *account) add(v event) {
	if a.Last == nil {
		a.Opened, a.Signs = v.At, map[string]uint8{}
	}
	a.Last, a.Amounts = &v, append(a.Amounts, v.Amount)
	a.Signs[fmt.Sprint(v.Amount < 0)]++
	a.Half += float64(v.Amount) / 2
	a.Odd, a.Digits = !a.Odd, append(a.Digits, '0'+byte(v.N%10))
}

func (a account) String() string {
	return line(a.Opened, a.Last.User, a.Last.At, a.Amounts, a.Signs, a.Half, a.Odd, string(a.Digits))
}

// A slot is a key of several fields.
type slot struct {
	Odd    bool
	Minute time.Time
}

func (s slot) String() string { return line(s.Odd, s.Minute.UTC()) }

func slotOf(v event) slot     { return slot{v.N%2 == 1, v.At.Truncate(time.Minute).UTC()} }
func accountOf(v event) int64 { return v.N % 2500 }
func lastDigit(v int64) int64 { return v % 10 }

func buildFolds(e *Env) topology.Topology {
	t := stream.New("folds")
	all := stream.AssignTime(e.events(t, "events", stream.Generate(e.Size, eventOf)), "time", event.time, time.Second)
	users := stream.KeyBy(all, event.user)
	amounts := stream.KeyBy(stream.Map(all, "amounts", event.amount), lastDigit)
	e.write(
		entries(users.Count("count").Parallel(2), "count"),
		entries(stream.KeyBy(all, slotOf).Count("slots"), "slots"),
		entries(stream.Aggregate(stream.KeyBy(all, accountOf), "accounts", (*account).add), "accounts"),
		entries(stream.Reduce(amounts, "reduce", func(a, b int64) int64 { return max(a, b) }), "reduce"),
		entries(users.Combine().Count("combined-count"), "combined-count"),
		entries(stream.Reduce(amounts.Combine(), "combined-sum", func(a, b int64) int64 { return a + b }), "combined-sum"),
		entries(users.ExpireAfter(pause).Count("expiring"), "expiring"),
		entries(stream.AggregateLast(users, "sliding", 30, 10, stream.Sum(event.amount)), "sliding"),
		stream.Process("remind", func() *reminder { return new(reminder) }, stream.OnKeyed(users, (*reminder).take)),
	)
	return t
}

// A reminder emits the sum of each burst by a timer, and counts within bursts by expiring state.
type reminder struct {
	sums, counts *stream.State[string, int64]
	opened       *stream.State[string, time.Time]
	timers       *stream.Timers[string]
}

func (r *reminder) Open(c *stream.Context) (err error) {
	if r.sums, err = stream.OpenState[string, int64](c, "sums"); err != nil {
		return err
	}
	if r.counts, err = stream.OpenExpiringState[string, int64](c, "counts", pause); err != nil {
		return err
	}
	if r.opened, err = stream.OpenState[string, time.Time](c, "opened"); err != nil {
		return err
	}
	r.timers, err = stream.OpenTimers(c, "timers", r.fire)
	return err
}

func (r *reminder) take(_ *stream.Context, v event, out func(string)) error {
	if _, ok := r.opened.Get(v.User); !ok {
		r.opened.Put(v.User, v.local())
	}
	*r.sums.At(v.User) += v.Amount
	r.timers.Set(v.User, v.At.Add(pause))
	n := r.counts.At(v.User)
	if *n++; *n%10 == 0 {
		out(line("tenth", v.N))
	}
	return nil
}

func (r *reminder) fire(_ *stream.Context, user string, at time.Time, out func(string)) error {
	total, _ := r.sums.Get(user)
	r.sums.Delete(user)
	opened, _ := r.opened.Get(user)
	r.opened.Delete(user)
	out(line("timer", user, opened, at.UTC(), total))
	return nil
}

func wantFolds(size int64) (want []string) {
	all := eventsOf(size)
	for user, of := range group(all, event.user) {
		want = append(want, line("count", user, len(of)), line("combined-count", user, len(of)))
		for end := 10; end < len(of)+10; end += 10 {
			want = append(want, line("sliding", user, sum(of[max(0, end-30):min(end, len(of))])))
		}
	}
	for key, of := range group(all, slotOf) {
		want = append(want, line("slots", key, len(of)))
	}
	for key, of := range group(all, accountOf) {
		var a account
		for _, v := range of {
			a.add(v)
		}
		want = append(want, line("accounts", key, a))
	}
	for key, of := range group(all, func(v event) int64 { return lastDigit(v.Amount) }) {
		want = append(want, line("reduce", key, slices.MaxFunc(of, byAmount).Amount), line("combined-sum", key, sum(of)))
	}
	for _, of := range bursts(all) {
		last := of[len(of)-1]
		want = append(want, line("expiring", last.User, len(of)), line("timer", last.User, of[0].local(), last.At.Add(pause).UTC(), sum(of)))
		for i := 9; i < len(of); i += 10 {
			want = append(want, line("tenth", of[i].N))
		}
	}
	return want
}

func byAmount(a, b event) int { return int(a.Amount - b.Amount) }

// sets is for a strategy that may repeat tuples: its state is a set, which a repeat leaves alone.
var sets = Scenario{
	Shape: "sets", Got: Published,
	Build: func(e *Env) topology.Topology {
		t := stream.New("sets")
		users := stream.KeyBy(e.events(t, "events", stream.Generate(e.Size, eventOf)), event.user)
		distinct := stream.AggregateWindow(stream.Window(users, stream.AllTime()), "distinct", stream.Distinct(event.amount))
		e.write(stream.Map(distinct.Parallel(2), "line", func(r stream.Result[string, int]) string { return line(r.Key, r.Value) }))
		return t
	},
	Want: func(size int64) (want []string) {
		for user, of := range group(eventsOf(size), event.user) {
			want = append(want, line(user, len(group(of, event.amount))))
		}
		return want
	},
}
