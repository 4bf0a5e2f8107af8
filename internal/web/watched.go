package web

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// Bounds of what is kept, and for how long.
const (
	fresh        = 300 * time.Millisecond // an answer is shown again for that long
	eventsEvery  = 3 * time.Second        // events are read at least that often, and as soon as a task was restored
	eventsShown  = 200
	maxWatched   = 32               // topologies; the one that was looked at longest ago goes
	rateOver     = 4 * time.Second  // rates are means over that time
	seriesOver   = 2 * time.Minute  // of the rates of operators
	forgetAfter  = 10 * time.Second // without a look at a topology its rates begin anew
	requestLimit = 5 * time.Second
)

// watched keeps the last moments of the topologies that somebody looks at.
type watched struct {
	source Source

	listing sync.Mutex // held while the source is asked for the list
	list    *cluster.ListReply
	at      time.Time // of list

	mu  sync.Mutex
	all map[string]*watch
}

func newWatched(s Source) *watched { return &watched{source: s, all: map[string]*watch{}} }

// A watch is one topology. Its lock is held while the source is asked, so that all viewers wait for one answer.
type watch struct {
	used time.Time // guarded by watched.mu

	mu     sync.Mutex
	last   *moment
	counts []counts // of the last moments, the newest last
	series map[string][]rateAt
	events *cluster.ExplainReply
	read   time.Time // when events were
	heals  uint64    // recoveries then

	history     *cluster.History
	historyRead time.Time
}

// A moment is a topology as the commands show it, with rates.
type moment struct {
	at     time.Time
	record *cluster.Record
	*view.Description
	events *view.Events
	time   *view.EventTime
	marked bool // see hasMarks
	rates  map[msgid.Alias]rate
	series map[string][]rateAt     // of operators
	tasks  map[string][]*view.Task // of operators, in the order of the plan
}

// counts are those of all tasks at one moment.
type counts struct {
	instance cluster.Instance
	at       time.Time
	tasks    map[msgid.Alias]count
}

type count struct {
	at time.Time // by the clock of its worker
	status.Work
}

// A rate is in tuples a second.
type rate struct {
	known             bool
	consumed, emitted float64
	read              float64 // records, of a spout
}

// work is what a task does: a spout reads, any other consumes.
func (r rate) work(spout bool) float64 {
	if spout {
		return r.read
	}
	return r.consumed
}

type rateAt struct {
	at   time.Time
	rate float64
}

// cluster returns all topologies and supervisors.
func (w *watched) cluster(ctx context.Context) (*cluster.ListReply, error) {
	w.listing.Lock()
	defer w.listing.Unlock()
	if w.list != nil && time.Since(w.at) < fresh {
		return w.list, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	list, err := w.source.List(ctx)
	if err == nil {
		w.list, w.at = list, time.Now()
	}
	return list, err
}

// topology returns a moment of a topology that is younger than age.
func (w *watched) topology(ctx context.Context, name string, age time.Duration) (*moment, error) {
	its := w.watch(name)
	its.mu.Lock()
	defer its.mu.Unlock()
	if m := its.last; m != nil && time.Since(m.at) < age {
		return m, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	d, err := w.source.Describe(ctx, name)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	if heals := recoveries(d); its.events == nil || heals != its.heals || now.Sub(its.read) > eventsEvery {
		if its.events, err = w.source.Explain(ctx, name, eventsShown); err != nil {
			return nil, err
		}
		its.heals, its.read = heals, now
	}
	m := &moment{
		at: now, record: &d.Record, Description: view.OfDescription(d), events: view.OfEvents(name, its.events), time: view.OfEventTime(d, now),
		tasks: map[string][]*view.Task{}, series: map[string][]rateAt{},
	}
	for i := range m.Tasks {
		t := &m.Tasks[i]
		m.tasks[t.Task.Operator] = append(m.tasks[t.Task.Operator], t)
	}
	m.marked = m.hasMarks()
	its.measure(m)
	its.last = m
	return m, nil
}

// watch returns the watch of a topology, and begins it if there is none.
func (w *watched) watch(name string) *watch {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all[name] == nil {
		if len(w.all) >= maxWatched {
			oldest := slices.MinFunc(slices.Collect(maps.Keys(w.all)), func(a, b string) int { return w.all[a].used.Compare(w.all[b].used) })
			delete(w.all, oldest)
		}
		w.all[name] = &watch{series: map[string][]rateAt{}}
	}
	w.all[name].used = time.Now()
	return w.all[name]
}

// recoveries counts what an event may tell about soon: tasks that came back, and workers that ended.
func recoveries(d *cluster.Description) (n uint64) {
	n = d.Record.Epoch + uint64(d.Record.Since.UnixNano())
	for i := range d.Workers {
		w := &d.Workers[i]
		if w.Process != nil {
			n += uint64(w.Process.Restarts)
		}
	}
	for _, t := range cluster.Reported(d.Workers...) {
		n += t.Recoveries.Count
	}
	return n
}

// measure notes the counts of a moment, and gives it the rates since an earlier one.
func (w *watch) measure(m *moment) {
	now := counts{instance: m.Topology.Instance, at: m.at, tasks: make(map[msgid.Alias]count, len(m.Tasks))}
	type slot struct {
		supervisor string
		number     int
	}
	heard := map[slot]time.Time{}
	for i := range m.Workers {
		heard[slot{m.Workers[i].Supervisor, m.Workers[i].Slot}] = m.Workers[i].LastHeartbeatAt
	}
	for i := range m.Tasks {
		t := &m.Tasks[i]
		at := heard[slot{t.Supervisor, t.Slot}]
		// A task counts 0 until it has read its log. A rate since then would include its whole history.
		if loading := (toneOf(t) == back || toneOf(t) == lost) && t.Consumed+t.Emitted == 0; !at.IsZero() && !loading {
			now.tasks[t.Task] = count{at, status.WorkOf(t.Consumed, t.Emitted, t.ProcessReadRecords, t.Marks)}
		}
	}
	w.counts = slices.DeleteFunc(w.counts, func(c counts) bool { return c.instance != now.instance || m.at.Sub(c.at) > forgetAfter })
	if len(w.counts) == 0 {
		clear(w.series)
	}
	m.rates = ratesOf(w.counts, &now)
	w.counts = append(w.counts, now)
	for len(w.counts) > 1 && m.at.Sub(w.counts[1].at) >= rateOver {
		w.counts = w.counts[1:]
	}
	w.note(m)
}

// ratesOf returns the rate of each task since the oldest earlier moment that has its counts.
func ratesOf(earlier []counts, now *counts) map[msgid.Alias]rate {
	rates := map[msgid.Alias]rate{}
	for task, c := range now.tasks {
		was, known := count{}, false
		for i := 0; i < len(earlier) && !known; i++ {
			was, known = earlier[i].tasks[task]
			known = known && c.Follows(was.Work)
		}
		seconds := c.at.Sub(was.at).Seconds()
		if !known || seconds <= 0 {
			continue
		}
		rates[task] = rate{
			known:    true,
			consumed: float64(c.ConsumedSince(was.Work)) / seconds,
			emitted:  float64(c.EmittedSince(was.Work)) / seconds,
			read:     float64(c.ReadSince(was.Work)) / seconds,
		}
	}
	return rates
}

// note adds the rates of operators to their series.
func (w *watch) note(m *moment) {
	for i := range m.Topology.Operators {
		o := &m.Topology.Operators[i]
		if r := m.rateOf(o.Name); r.known {
			w.series[o.Name] = append(w.series[o.Name], rateAt{m.at, r.work(o.Kind == spout)})
		}
		w.series[o.Name] = slices.DeleteFunc(w.series[o.Name], func(r rateAt) bool { return m.at.Sub(r.at) > seriesOver })
		m.series[o.Name] = slices.Clone(w.series[o.Name])
	}
}

// spout is the kind of an operator that emits what it reads outside.
const spout = "spout"

// rateOf returns the rate of all tasks of an operator together.
func (m *moment) rateOf(operator string) (sum rate) {
	for _, t := range m.tasks[operator] {
		r := m.rates[t.Task]
		sum = rate{sum.known || r.known, sum.consumed + r.consumed, sum.emitted + r.emitted, sum.read + r.read}
	}
	return sum
}
