package scenario

import (
	"slices"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// windows has each kind of window, and the accumulator of each aggregation.
var windows = Scenario{Shape: "windows", Build: buildWindows, Got: Published, Want: wantWindows}

const (
	width = 2 * time.Minute
	hop   = 30 * time.Second
)

// sometimesLate returns an event, of which a few come an hour late.
func sometimesLate(n int64) event {
	v := eventOf(n)
	if isLate(v) {
		v.At = v.At.Add(-time.Hour)
	}
	return v
}

func isLate(v event) bool { return v.N%500 == 499 }

func results[V any](in stream.Stream[stream.Result[string, V]], label string) stream.Stream[string] {
	return stream.Map(in, label+"-line", func(r stream.Result[string, V]) string {
		return line(label, r.Key, r.Start.UTC(), r.End.UTC(), r.Value)
	})
}

func buildWindows(e *Env) topology.Topology {
	t := stream.New("windows")
	all := stream.AssignTime(e.events(t, "events", stream.Generate(e.Size, sometimesLate)), "time", event.time, time.Second)
	users := stream.KeyBy(all, event.user)
	by := func(w stream.Windows) stream.Windowed[string, event] { return stream.Window(users, w).DropLate() }

	ends := stream.Both(stream.First[event](), stream.Last[event](), func(a, b event) string { return line(a.At, b.At) })
	bounds := stream.Both(stream.Min(event.amount), stream.Max(event.amount), func(a, b int64) string { return line(a, b) })
	best := stream.Both(stream.TopK(2, event.amount), stream.MaxBy(event.amount), func(a, b []event) string {
		return line(numbers(a), numbers(b))
	})
	spread := stream.Both(stream.Mean(event.amount), stream.Distinct(event.amount), func(a float64, b int) string {
		return line(a, b)
	})
	both := func(a, b string) string { return line(a, b) }
	summary := stream.Both(stream.Both(ends, bounds, both), stream.Both(best, spread, both), both)
	tumbling := stream.AggregateWindow(stream.Window(users, stream.Tumbling(width)), "tumbling", summary).Parallel(2)

	// Which revisions come depends on the watermarks. Their greatest count does not.
	revised := by(stream.Tumbling(width)).Lateness(time.Minute).Early(hop).Count("revised")
	revisions := stream.KeyBy(stream.Revisions(revised), func(r stream.Revision[string, int64]) string { return r.Key })
	greatest := stream.Aggregate(revisions, "greatest", func(n *int64, r stream.Revision[string, int64]) { *n = max(*n, r.Value) })

	// Windows of processing time differ from run to run. Their total does not.
	clocked := stream.Window(stream.KeyBy(all.ByProcessingTime(), event.user), stream.Tumbling(time.Second)).Count("clocked")
	parts := stream.KeyBy(clocked, func(r stream.Result[string, int64]) string { return r.Key })
	total := stream.Aggregate(parts, "total", func(n *int64, r stream.Result[string, int64]) { *n += r.Value })

	e.write(
		results(tumbling, "tumbling"), results(revised, "revised"), entries(greatest, "greatest"), entries(total, "total"),
		stream.Map(stream.Late[event](tumbling), "late", func(v event) string { return line("late", v.At) }),
		results(stream.AggregateWindow(by(stream.Hopping(width, hop)), "hopping", stream.Sum(event.amount)), "hopping"),
		results(stream.AggregateWindow(by(stream.Sessions(pause)), "sessions", stream.Collect(numbers)), "sessions"),
		results(by(stream.Tumbling(width)).Combine().Count("combined"), "combined"),
	)
	return t
}

func numbers(all []event) (ns []int64) {
	for _, v := range all {
		ns = append(ns, v.N)
	}
	return ns
}

func wantWindows(size int64) (want []string) {
	for user, of := range group(eventsOf(size), event.user) {
		want = append(want, line("total", user, len(of)))
	}
	for n := range size {
		if v := sometimesLate(n); isLate(v) {
			want = append(want, line("late", v.At))
		}
	}
	punctual := slices.DeleteFunc(eventsOf(size), isLate)
	for user, all := range group(punctual, event.user) {
		greatest := 0
		for start, of := range group(all, func(v event) time.Time { return v.At.UTC().Truncate(width) }) {
			window := line(user, start, start.Add(width))
			ranked := slices.SortedFunc(slices.Values(of), func(a, b event) int { return byAmount(b, a) })
			want = append(want, line("revised", window, len(of)), line("combined", window, len(of)),
				line("tumbling", window, of[0].At, of[len(of)-1].At, ranked[len(of)-1].Amount, ranked[0].Amount,
					numbers(ranked[:min(2, len(of))]), numbers(ranked[:1]), float64(sum(of))/float64(len(of)), len(of)))
			greatest = max(greatest, len(of))
		}
		want = append(want, line("greatest", user, greatest))
		sums := map[time.Time]int64{}
		for _, v := range all {
			for back := time.Duration(0); back < width; back += hop {
				sums[v.At.UTC().Truncate(hop).Add(-back)] += v.Amount
			}
		}
		for start, total := range sums {
			want = append(want, line("hopping", user, start, start.Add(width), total))
		}
	}
	for _, of := range bursts(punctual) {
		want = append(want, line("sessions", of[0].User, of[0].At.UTC(), of[len(of)-1].At.Add(pause).UTC(), numbers(of)))
	}
	return want
}
