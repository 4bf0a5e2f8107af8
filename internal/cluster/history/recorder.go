package history

import (
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// What a Recorder keeps.
const (
	Interval     = 10 * time.Second // between two samples
	Span         = time.Hour
	MaxOperators = 64

	maxSamples = int(Span / Interval)
)

// A Recorder keeps the history of one topology. The zero value is ready for use, by any goroutines.
type Recorder struct {
	mu       sync.Mutex
	topology string
	instance cluster.Instance          // that counts are of
	counts   map[msgid.Alias]taskCount // at the last sample
	at       []int64
	series   []cluster.Series
}

// A taskCount is the work of a task up to a heartbeat.
type taskCount struct {
	at time.Time
	status.Work
}

// A sample is one operator at one moment.
type sample struct {
	rate float64
	lag  int64
}

// Add takes a sample of a topology. When the recorder is full, the oldest one goes. An operator keeps its series
// through upgrades and rescaling, for as long as it keeps its name. Another topology begins another history.
func (r *Recorder) Add(now time.Time, d *cluster.Description) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if d.Record.Spec.Name != r.topology {
		r.topology, r.at, r.series, r.counts = d.Record.Spec.Name, nil, nil, nil
	}
	operators := recorded(&d.Record.Spec)
	samples := r.measure(d, operators)
	series := make([]cluster.Series, len(operators))
	for i, o := range operators {
		s := r.seriesOf(o)
		s.Rate = push(s.Rate, float32(samples[o.Name].rate))
		if o.Spout {
			s.Lag = push(s.Lag, samples[o.Name].lag)
		}
		series[i] = s
	}
	r.series = series
	r.at = push(r.at, now.Unix())
}

// History returns a copy of what is recorded.
func (r *Recorder) History() *cluster.History {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := &cluster.History{At: slices.Clone(r.at)}
	for _, s := range r.series {
		s.Rate = slices.Clone(s.Rate)
		s.Lag = slices.Clone(s.Lag)
		h.Series = append(h.Series, s)
	}
	return h
}

// recorded returns the operators that get a series.
func recorded(spec *cluster.Spec) []*cluster.Operator {
	var sources, others []*cluster.Operator
	for i := range spec.Operators {
		o := &spec.Operators[i]
		if o.Spout {
			sources = append(sources, o)
		} else {
			others = append(others, o)
		}
	}
	all := append(sources, others...)
	return all[:min(len(all), MaxOperators)]
}

// measure returns the sample of each operator, and keeps the counts of their tasks for the next one.
func (r *Recorder) measure(d *cluster.Description, operators []*cluster.Operator) map[string]*sample {
	samples := map[string]*sample{}
	sources := map[string]bool{}
	for _, o := range operators {
		samples[o.Name] = &sample{rate: cluster.Unsampled, lag: cluster.Unsampled}
		sources[o.Name] = o.Spout
	}
	earlier := r.counts
	if d.Record.Instance != r.instance {
		earlier = nil
	}
	r.instance = d.Record.Instance
	r.counts = map[msgid.Alias]taskCount{}
	for w, t := range cluster.Reported(d.Workers...) {
		s := samples[t.Alias.Operator]
		if s == nil || t.Loading() || !slices.Contains(w.Tasks, t.Alias) {
			continue
		}
		now := taskCount{w.LastHeartbeat, t.Work()}
		r.counts[t.Alias] = now
		was, counted := earlier[t.Alias]
		seconds := now.at.Sub(was.at).Seconds()
		if counted && seconds <= 0 { // its worker is silent
			continue
		}
		if t.Lag != nil {
			s.lag = max(s.lag, *t.Lag)
		}
		if !counted || !now.Follows(was.Work) {
			continue
		}
		done := now.ConsumedSince(was.Work)
		if sources[t.Alias.Operator] {
			done = now.ReadSince(was.Work)
		}
		s.rate = max(s.rate, 0) + float64(done)/seconds
	}
	return samples
}

// seriesOf returns the series of an operator. That of a new one is unsampled so far.
func (r *Recorder) seriesOf(o *cluster.Operator) cluster.Series {
	for _, s := range r.series {
		if s.Operator == o.Name && o.Spout == (s.Lag != nil) {
			return s
		}
	}
	s := cluster.Series{Operator: o.Name, Rate: unsampled[float32](len(r.at))}
	if o.Spout {
		s.Lag = unsampled[int64](len(r.at))
	}
	return s
}

// unsampled returns n values that are Unsampled, with room for all samples.
func unsampled[N float32 | int64](n int) []N {
	values := make([]N, n, maxSamples)
	for i := range values {
		values[i] = cluster.Unsampled
	}
	return values
}

// push appends a value, and drops the oldest one if there are maxSamples.
func push[N float32 | int64](values []N, v N) []N {
	if len(values) == maxSamples {
		values = slices.Delete(values, 0, 1)
	}
	return append(values, v)
}
