package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"sync"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

const (
	sampleEvery = 10 * time.Millisecond
	// lead is between the start of the tasks and the first tuple.
	lead = 50 * time.Millisecond
	// EndTimeout is how long a run may take to end when its sources have ended. A strategy that notices a loss
	// by a timeout of half a minute needs as much.
	EndTimeout = 90 * time.Second
)

// Measure carries out one measurement in this process, and writes messages about it to out, a line of JSON each.
// Processes that Compare starts do this. A measurement that ctx ends is not an error.
func Measure(ctx context.Context, s *Spec, out io.Writer) error {
	w, err := WorkloadNamed(s.Workload)
	if err != nil {
		return err
	}
	if plain(s.Strategy) {
		return measureLoop(ctx, s, w, out)
	}
	st, err := s.contender()
	if err != nil {
		return err
	}
	if w.optimistic && s.mode != topology.Optimistic {
		return fmt.Errorf("bench: %s has no bolts that could be pessimistic", s.Workload)
	}
	job, err := w.build(s, st.Guarantee() == strategy.ExactlyOnce)
	if err != nil {
		return err
	}
	debug.FreeOSMemory() // the memory of the preparation is not the run's
	m := &measurement{job: job, spec: s, out: json.NewEncoder(out), input: rig.Resident()}
	return m.run(ctx, st.Strategy)
}

// A measurement is one call of Measure.
type measurement struct {
	*job
	spec    *Spec
	control inject.Run
	zero    time.Time // when the measurement begins: the warm-up is over
	input   int64
	memory  int64
	killed  int // of Spec.Kills

	mu       sync.Mutex
	out      *json.Encoder
	err      error // of out
	restored int
	quiet    time.Time // when the last killed task had caught up
}

func (m *measurement) send(msg message) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.err = cmp.Or(m.err, m.out.Encode(msg))
}

// since returns a moment as messages have it: in µs since the measurement began.
func (m *measurement) since(t time.Time) int64 { return t.Sub(m.zero).Microseconds() }

func (m *measurement) run(ctx context.Context, st strategy.Strategy) error {
	s := m.spec
	due := time.Now().Add(lead)
	if s.Resume != nil {
		due = s.Resume.Due
	}
	m.zero = due.Add(s.Warmup)
	stop := m.zero.Add(s.Duration)
	if soonest := time.Now().Add(time.Second); s.Resume != nil && s.Rate == 0 && stop.Before(soonest) {
		stop = soonest // a restored source must not end before the place where it was killed
	}
	m.due, m.stop = due, stop

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	options := []askback.Option{
		askback.WithStrategy(st), askback.WithServer(s.Server),
		askback.OnRecovery(m.onRecovery), askback.OnEvent(m.onEvent),
	}
	if s.Dir != "" {
		options = append(options, askback.WithDir(s.Dir))
	}
	if s.Transport != "" {
		options = append(options, askback.WithTransport(s.Transport))
	}
	if s.MessageTimeout > 0 {
		options = append(options, askback.WithMessageTimeout(s.MessageTimeout))
	}
	if s.Window > 0 {
		options = append(options, askback.WithWindow(s.Window))
	}
	var group sync.WaitGroup
	watched, over := context.WithCancel(ctx)
	options = append(options, inject.Option[askback.Option](func(f *inject.Faults) {
		f.Started = append(f.Started, func(r inject.Run) {
			m.control = r
			group.Go(func() { m.watch(watched, stop, cancel) })
		})
	}))
	report, err := askback.Run(ctx, m.topology, options...)
	over()
	m.thaw()
	group.Wait()
	if report == nil {
		return err
	}
	m.send(message{Sample: m.sample(time.Now())})
	m.send(message{End: m.end(ctx, report, err)})
	return m.err
}

// errNotEnded: the run did not end by itself.
var errNotEnded = fmt.Errorf("not all was done %v after the sources had ended", EndTimeout)

// watch samples, does the faults that are done within the process, and gives up when the run does not end.
func (m *measurement) watch(ctx context.Context, stop time.Time, giveUp context.CancelCauseFunc) {
	first := begin{Due: m.due, Keeps: m.restores, Input: m.input}
	for _, i := range m.control.Tasks() {
		first.Tasks = append(first.Tasks, i.Alias.String())
	}
	m.send(message{Begin: &first})
	after := func(d time.Duration) <-chan time.Time { return time.After(max(0, time.Until(m.zero.Add(d)))) }
	fault := m.spec.Fault
	steadyEnd := m.spec.Duration
	if fault.Kind != "" {
		steadyEnd = fault.At - 2*sampleEvery // before a kill from outside
	}
	var began, faulty, thaw, settled <-chan time.Time
	if m.spec.Resume == nil {
		began, settled = after(0), after(steadyEnd)
		if fault.Kind != "" && !fault.outside() {
			faulty = after(fault.At)
		}
	}
	var from gauge
	settle := func() {
		if !from.at.IsZero() {
			m.send(message{Steady: m.steady(from, m.gauge())})
			from = gauge{}
		}
	}
	late := time.After(time.Until(stop) + EndTimeout)
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-ctx.Done():
			settle() // sooner than planned
			return
		case now := <-tick.C:
			m.send(message{Sample: m.sample(now)})
			if n%10 == 0 {
				m.memory = max(m.memory, rig.Resident())
			}
			if now.After(m.zero) && now.Before(stop) {
				m.killNext(now)
			}
		case <-began:
			m.settled()
			from = m.gauge()
		case <-settled:
			settle()
		case <-faulty:
			m.inject(fault)
			if fault.For > 0 {
				thaw = time.After(fault.For)
			}
		case <-thaw:
			m.thaw()
		case <-late:
			giveUp(errNotEnded)
		}
	}
}

// inject does a fault.
func (m *measurement) inject(f Fault) {
	done := injected{At: m.since(time.Now())}
	if f.Kind == FreezeSink {
		m.freeze()
		done.Victims = []string{m.sink}
	} else {
		for _, alias := range f.victims(m.control.Plan(), m.spec.Seed) {
			if m.control.Kill(alias) {
				done.Victims = append(done.Victims, alias.String())
			}
		}
	}
	m.send(message{Fault: &done})
}

// killNext kills a task of Spec.Kills, when the one before it has caught up for a while.
func (m *measurement) killNext(now time.Time) {
	if m.spec.KillGap > 0 {
		m.killOnSchedule(now)
		return
	}
	m.mu.Lock()
	ready := m.killed < m.spec.Kills && m.restored >= m.killed && now.Sub(m.quiet) > betweenKills
	m.mu.Unlock()
	if !ready {
		return
	}
	victim := Fault{Kind: KillTask}.victims(m.control.Plan(), m.spec.Seed+uint64(m.killed)<<32)[0]
	if m.control.Kill(victim) {
		m.killed++
	}
}

// betweenKills is how long a run is left alone after each recovery.
const betweenKills = 30 * time.Millisecond

func (m *measurement) onRecovery(r askback.Recovery) {
	now := time.Now()
	m.mu.Lock()
	m.restored, m.quiet = m.restored+1, now
	m.mu.Unlock()
	m.send(message{Detected: &detected{At: m.since(now.Add(-r.Took))}})
	m.send(message{Recovery: &regained{
		Took: r.Took.Microseconds(), Task: r.Alias.String(),
		Missed: r.Missed, Replayed: r.Replayed, Reprocessed: r.Reprocessed,
	}})
}

func (m *measurement) onEvent(e askback.Event) {
	if e.Kind == askback.Disconnected {
		m.send(message{Detected: &detected{At: m.since(time.Now())}})
	}
}

// results returns how many results have arrived.
func (m *measurement) results() (n int64) {
	if m.filters {
		if m.worth != nil {
			return m.worth(m.calls())
		}
		return m.calls()
	}
	for _, a := range m.sinks {
		n += int64(a.shown.Load())
	}
	return n
}

func (m *measurement) sample(now time.Time) *Sample {
	s := &Sample{At: m.since(now), Results: m.results()}
	for _, a := range m.sinks {
		s.Sinks = append(s.Sinks, int64(a.shown.Load()))
		s.Arrived += int64(a.all.Load())
	}
	for i := range m.sources {
		s.Sources = append(s.Sources, m.sources[i].n.Load())
	}
	if m.spec.Fault.Kind != "" || m.spec.Resume != nil { // only a fault's analysis reads them, and with 500 tasks they cost 5 % of the processors
		for _, i := range m.control.Tasks() {
			s.Work = append(s.Work, i.Counters.Consumed+i.Counters.Emitted)
			s.Restarts = append(s.Restarts, i.Restarts)
		}
	}
	s.Timed, s.P50, s.P99, s.Most = m.latencies()
	return s
}

// A gauge is what is read at the beginning and the end of a time.
type gauge struct {
	at      time.Time
	results int64
	cpu     time.Duration
	kinds   [channel.Kinds]transport.Traffic
	log     traffic
}

func (m *measurement) gauge() gauge {
	g := gauge{at: time.Now(), results: m.results(), cpu: rig.CPU(), kinds: m.control.Traffic()}
	g.log.Messages, g.log.Bytes = m.control.Logged()
	return g
}

func (m *measurement) steady(from, to gauge) *steady {
	sent := func(k channel.Kind) traffic {
		return traffic{to.kinds[k].Sent - from.kinds[k].Sent, to.kinds[k].SentBytes - from.kinds[k].SentBytes}
	}
	return &steady{
		Seconds: to.at.Sub(from.at).Seconds(), Results: to.results - from.results, CPU: to.cpu - from.cpu, Latency: m.latency(),
		Data: sent(channel.Data), Control: sent(channel.Control), Replay: sent(channel.Replay),
		Log: traffic{to.log.Messages - from.log.Messages, to.log.Bytes - from.log.Bytes},
	}
}

// end sums up, and compares the results with those of a sequential program.
func (m *measurement) end(ctx context.Context, r *askback.Report, err error) *end {
	total := r.Totals()
	e := &end{
		Elapsed: r.Elapsed, Memory: max(m.memory, rig.Resident()),
		Missed: total.Missed, Replayed: total.Replayed, Resent: total.Resent,
		OnTime: m.shareOnTime(m.spec.Warmup),
	}
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, errNotEnded):
		e.Unchecked = cause.Error()
	case ctx.Err() != nil:
		e.Interrupted, e.Unchecked = true, "interrupted"
	case err != nil:
		e.Err, e.Unchecked = err.Error(), "the run failed"
	default:
		verdict, err := m.check(m.spec.Resume)
		if e.Checked, e.Verdict = err == nil, verdict; err != nil {
			e.Unchecked = err.Error()
		}
	}
	return e
}
