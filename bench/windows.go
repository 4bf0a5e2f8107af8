package bench

import (
	"context"
	"time"

	"github.com/askback/askback/stream"
)

// A visit is the event of the workloads with windows. Its time follows from its number.
type visit struct{ User, N int64 }

const (
	visitEvery  = 100 * time.Microsecond // of event time, so a watermark follows each 1,000 visits
	visitWindow = 10 * time.Second
	visitSlices = 100 // of a hopping window
	fewUsers    = 1_000
	manyUsers   = 1_000_000
)

var firstVisit = time.Unix(1_700_000_000, 0)

func (v visit) at() time.Time { return time.Unix(0, firstVisit.UnixNano()+v.N*int64(visitEvery)) }

// A tally is a count of visits, which is due when the visit of a number is emitted.
type tally struct{ Visits, Due int64 }

// A counting counts visits by their users.
type counting struct {
	users   int64
	timed   bool            // the visits have event time
	windows *stream.Windows // nil: the counts are emitted at the end
	overlap int64           // how many windows hold each visit
}

// windowWorkloads are one count by key, without event time, with it, and in windows of each kind.
func windowWorkloads() (all []*Workload) {
	add := func(name, about string, c counting) {
		all = append(all, &Workload{Name: name, About: about, Unit: "events", build: c.build, optimistic: true})
	}
	tumbling, hopping := stream.Tumbling(visitWindow), stream.Hopping(visitSlices*visitWindow, visitWindow)
	sessions := stream.Sessions(2 * manyUsers * visitEvery)
	add("visits", "a count for each of 1,000 users, without event time", counting{users: fewUsers, overlap: 1})
	add("visits-timed", "the same with watermarks: 10,000 events are a second of event time", counting{users: fewUsers, timed: true, overlap: 1})
	add("visits-tumbling", "the same in windows of 10 s", counting{users: fewUsers, timed: true, windows: &tumbling, overlap: 1})
	add("visits-hopping", "the same in windows of 1,000 s, every 10 s", counting{users: fewUsers, timed: true, windows: &hopping, overlap: visitSlices})
	add("visits-sessions", "the same in the sessions of a million users, which all stay open", counting{users: manyUsers, timed: true, windows: &sessions, overlap: 1})
	return all
}

// userStride is a prime. With it each user has one of as many consecutive visits as there are users.
const userStride = 611_953

func (c counting) build(s *Spec, restores bool) (*job, error) {
	j := numbered(s, restores, s.Parallel, s.Parallel)
	j.filters = true
	j.check = func(*Resume) (verdict, error) { return j.checkTallies(c.overlap), nil }
	t := stream.New(s.Workload)
	source := feedOf[visit]{j.meter, func(n int64, out func(visit)) { out(visit{n * userStride % c.users, n}) }}
	visits := stream.From(t, "visits", source).Parallel(s.Parallel)
	if c.timed {
		visits = stream.AssignTime(visits, "time", visit.at, 0)
	}
	stream.To(c.count(stream.KeyBy(visits, func(v visit) int64 { return v.User })), "sink", tallySink{j.meter})
	j.topology = t.Builder()
	return j, nil
}

func (c counting) count(byUser stream.Keyed[int64, visit]) stream.Stream[tally] {
	if c.windows == nil {
		return stream.Map(byUser.Count("count"), "tally", func(e stream.Entry[int64, int64]) tally { return tally{Visits: e.Value} })
	}
	return stream.Map(stream.Window(byUser, *c.windows).DropLate().Count("count"), "tally", func(r stream.Result[int64, int64]) tally {
		return tally{r.Value, int64(r.End.Sub(firstVisit) / visitEvery)}
	})
}

// checkTallies compares the sum of all counts with the visits that were emitted. Losses and duplicates are set off against each other.
func (m *meter) checkTallies(overlap int64) (v verdict) {
	_, counted, _ := m.arrived()
	v.Expected = overlap * m.calls()
	v.Lost, v.Duplicated = max(0, v.Expected-int64(counted)), max(0, int64(counted)-v.Expected)
	return v
}

type tallySink struct{ m *meter }

func (s tallySink) New() stream.Writer[tally] { return &tallyWriter{sink{m: s.m}} }

// A tallyWriter adds the counts up. At a rate it times each result that a watermark has caused, and not the end of the input.
type tallyWriter struct{ sink }

func (w *tallyWriter) Write(_ context.Context, t tally) error {
	w.print += uint64(t.Visits)
	w.tick()
	if t.Due > 0 && w.m.rate > 0 && t.Due < w.m.total() {
		w.time(t.Due)
	}
	return nil
}

func (w *tallyWriter) Commit() error { return nil }
