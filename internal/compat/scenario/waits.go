package scenario

import (
	"time"

	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// waits has what waits for time, in the shapes that format 3 treats otherwise: keys that expire behind two sources, behind
// a Map and by processing time; timers beside an input without event time, and without any; Combine behind sources that
// may be idle. No source ever is idle, since the results would then be a matter of chance.
var waits = Scenario{Shape: "waits", Build: buildWaits, Got: Published, Want: wantWaits, Refused: "TimeBy"}

func init() { All = append(All, under(waits, strategy.Backtrack, strategy.Barrier)...) }

// Each of four shifts has events in three periods, with 80 s or more between them. The second periods end around the
// kill. Both sources have the same events, so no key expires early, whichever of them is ahead.
const shiftPause = 50 * time.Second

func (v event) shift() int64  { return v.N % 4 }
func (v event) period() int64 { return min(v.N/1200, 1) + v.N/3600 }

func (v event) atWork() bool {
	return v.N < 400 || v.N >= 1200 && v.N < 1700+350*v.shift() || v.N >= 3600
}

func (v event) hundredth() bool { return v.N%100 == 0 }

func buildWaits(e *Env) topology.Topology {
	t := stream.New("waits")
	timed := func(name string) stream.Stream[event] {
		from := stream.From(t, name, pausing(e, stream.Generate(e.Size, eventOf))).IdleAfter(time.Hour)
		read := stream.Map(from, name+"-read", func(v event) event { e.Read(name, v.N); return v })
		return stream.AssignTime(read, name+"-time", event.time, time.Second)
	}
	a, b := timed("a"), timed("b")
	rules := stream.Filter(e.events(t, "rules", stream.Generate(e.Size, eventOf)), "few", event.hundredth)
	workA, workB := stream.Filter(a, "a-work", event.atWork), stream.Filter(b, "b-work", event.atWork)
	shifts := stream.KeyBy(stream.Merge(workA, workB), event.shift)
	bare := stream.KeyBy(bareNumbers(e, workA), func(n int64) int64 { return n % 4 })

	// Where these keys expire differs from run to run. Their total does not.
	clocked := stream.KeyBy(workB.ByProcessingTime(), event.shift).ExpireAfter(time.Second).Count("clocked")
	parts := stream.KeyBy(clocked, func(r stream.Entry[int64, int64]) int64 { return r.Key })
	total := stream.Aggregate(parts, "total", func(n *int64, r stream.Entry[int64, int64]) { *n += r.Value })

	hops := stream.Window(stream.KeyBy(a, event.team), stream.Hopping(100*time.Second, hop)).DropLate()
	newAlarms := func() *alarms { return &alarms{writes: e.Pauses} }
	e.write(
		entries(shifts.ExpireAfter(shiftPause).Count("two").Parallel(2), "two"),
		entries(bare.ExpireAfter(shiftPause).Count("mapped"), "mapped"),
		entries(total, "total"),
		stream.Process("begins", func() *begins { return new(begins) }, stream.OnKeyed(shifts, (*begins).take)),
		stream.Process("ruled", newAlarms, stream.OnKeyed(stream.KeyBy(a, event.shift), (*alarms).set), stream.On(rules.Broadcast(), (*alarms).ignore)),
		stream.Process("untimed", newAlarms, stream.On(rules, (*alarms).set)),
		results(hops.Combine().Count("combined"), "combined"),
		results(hops.CloseIdle().Count("closed"), "closed"),
	)
	return t
}

// bareNumbers returns a number for each event that tells its shift. In the fixtures their times are unknown.
func bareNumbers(e *Env, events stream.Stream[event]) stream.Stream[int64] {
	if e.Former || e.Pauses {
		return stream.Map(events, "bare", event.shift)
	}
	return stream.Map(events, "bare", event.number).TimeBy(func(n int64) time.Time { return eventOf(n).At })
}

func (v event) team() string { return line("team", v.shift()) }

// begins names each period of a shift once.
type begins struct{ seen *stream.State[int64, bool] }

func (b *begins) Open(c *stream.Context) (err error) {
	b.seen, err = stream.OpenExpiringState[int64, bool](c, "seen", shiftPause)
	return err
}

func (b *begins) take(_ *stream.Context, v event, out func(string)) error {
	if _, ok := b.seen.Get(v.shift()); !ok {
		out(line("begins", v.shift(), v.period()))
	}
	b.seen.Put(v.shift(), true)
	return nil
}

// alarms sets two timers for each hundredth event.
type alarms struct {
	writes     bool // it is in the run that writes a fixture
	late, soon func(n int64, at time.Time)
}

func (a *alarms) Open(c *stream.Context) (err error) {
	if a.late, err = a.open(c, "late"); err != nil {
		return err
	}
	a.soon, err = a.open(c, "soon")
	return err
}

// open returns the function that sets the timers of a name. In formats 3 to 6, only an upgraded job had timers without event
// time. So a writing run that is refused stores what they would.
func (a *alarms) open(c *stream.Context, name string) (func(int64, time.Time), error) {
	timers, err := stream.OpenTimers(c, name, func(_ *stream.Context, n int64, at time.Time, out func(string)) error {
		out(line("alarm", n, at))
		return nil
	})
	if err == nil || !a.writes {
		return timers.Set, err
	}
	times, err := stream.OpenState[int64, int64](c, name)
	return func(n int64, at time.Time) { times.Put(n, at.UnixNano()) }, err
}

func (a *alarms) set(_ *stream.Context, v event, _ func(string)) error {
	if v.hundredth() {
		a.late(v.N, v.At.Add(time.Minute))
		a.soon(v.N, v.At.Add(time.Second))
	}
	return nil
}

func (*alarms) ignore(*stream.Context, event, func(string)) error { return nil }

func wantWaits(size int64) (want []string) {
	for shift, all := range group(eventsOf(size), event.shift) {
		periods, total, windows := map[int64]int{}, 0, map[time.Time]int{}
		for _, v := range all {
			if v.atWork() {
				periods[v.period()]++
				total++
			}
			for start := v.At.Truncate(hop); v.At.Sub(start) < 100*time.Second; start = start.Add(-hop) {
				windows[start]++
			}
			if v.hundredth() {
				late, soon := line("alarm", v.N, v.At.Add(time.Minute)), line("alarm", v.N, v.At.Add(time.Second))
				want = append(want, late, soon, late, soon)
			}
		}
		want = append(want, line("total", shift, total))
		for period, n := range periods {
			want = append(want, line("two", shift, 2*n), line("mapped", shift, n), line("begins", shift, period))
		}
		for start, n := range windows {
			window := line(all[0].team(), start, start.Add(100*time.Second), n)
			want = append(want, line("combined", window), line("closed", window))
		}
	}
	return want
}
