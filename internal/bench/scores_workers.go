package bench

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/report"
	"github.com/askback/askback/topology"
)

// words builds a word count that reads a file over and over.
func (j job) words() (topology.Topology, error) {
	data, err := os.ReadFile(j.Input)
	if err != nil {
		return nil, err
	}
	const passes = 10_000 // longer than anybody measures
	text, ignore := workloads.TextOf(data), func([]byte, int64) {}
	if j.Kind == "wordcount" {
		return workloads.WordCount(text.Source(passes), j.Parallel, topology.Optimistic, ignore), nil
	}
	return workloads.TypedWordCount(text.Lines(passes), j.Parallel, true, false, ignore).Builder(), nil
}

// measureWorkers measures a load on a cluster of its own, and fills in the figures of a run.
func (t *trial) measureWorkers(l *load, s workloads.Spec, run *report.Run, shown *ticker) {
	run.Name, run.Guarantee = "backtrack", "exactly once"
	text, on := t.inputFile(s.Workload), devLayout(l.Workers)
	if shown.start(l.Name, run.Repeat); l.Workload == light {
		t.measureLight(l.Workers, s, run)
		return
	}
	if l.Secured {
		on = securedLayout
	}
	d := t.deploy(on, job{Kind: s.Workload, Input: text, Parallel: s.Parallel}, client.Submission{Workers: l.Workers})
	var now heartbeats
	until := func(limit time.Duration, enough func() bool) {
		t.poll("the workers to count words", cluster.HeartbeatEvery/2, limit+patience, func() bool {
			now = readHeartbeats(d.describe())
			return enough()
		})
	}
	count := func(length time.Duration) {
		from := now
		until(length, func() bool {
			took := now.oldest.Sub(from.oldest)
			run.Seconds, run.Throughput = took.Seconds(), now.since(from)
			shown.sample(took, run.Throughput)
			return took >= length
		})
	}
	until(0, func() bool { return now.words > 0 })
	if count(s.Warmup); l.Secured {
		run.Cores = d.cores(func() { count(s.Duration) })
	} else {
		count(s.Duration)
	}
}

// heartbeats tell how many words the workers have counted.
type heartbeats struct {
	workers map[string]counted
	oldest  time.Time
	words   uint64
}

type counted struct {
	at    time.Time
	words uint64
}

func readHeartbeats(d *cluster.Description) heartbeats {
	w := heartbeats{workers: map[string]counted{}}
	for _, worker := range d.Workers {
		if worker.Heartbeat == nil {
			continue
		}
		c := counted{at: worker.LastHeartbeat}
		for _, t := range worker.Heartbeat.Tasks {
			if strings.HasPrefix(t.Alias.String(), "count.") {
				c.words += t.Consumed
			}
		}
		w.workers[fmt.Sprint(worker.Slot)], w.words = c, w.words+c.words
		if w.oldest.IsZero() || c.at.Before(w.oldest) {
			w.oldest = c.at
		}
	}
	return w
}

// since returns the words a second of all workers since an earlier reading.
func (w heartbeats) since(from heartbeats) (rate float64) {
	for name, now := range w.workers {
		if was := from.workers[name]; now.at.After(was.at) && now.words > was.words {
			rate += float64(now.words-was.words) / now.at.Sub(was.at).Seconds()
		}
	}
	return rate
}

// measureLight measures the job of the suite life on a secured cluster, under evenly spaced events
// or without input, and checks all its results.
func (t *trial) measureLight(workers int, s workloads.Spec, run *report.Run) {
	const keys = 1000
	o := t.observeCounts(keys)
	d := t.deploy(securedLayout, job{Kind: lifeJob, Server: o.address}, client.Submission{Workers: workers})
	o.fill(keys)
	stop := o.drip(s.Rate)
	defer stop()
	is := d.describe()
	t.expect(is.Record.Status == cluster.Active && len(is.Workers) == workers,
		"the job is %s in %d workers: want it active in %d", is.Record.Status, len(is.Workers), workers)
	t.sleep(s.Warmup)
	run.Cores = d.cores(func() {
		began := time.Now()
		_, before := o.backlog()
		t.sleep(s.Duration)
		_, after := o.backlog()
		run.Seconds = time.Since(began).Seconds()
		run.Throughput = float64(after-before) / run.Seconds
	})
	stop()
	offered, done := o.backlog()
	o.sweep(firstVersion)
	t.expect(float64(offered-done) <= s.Rate/2, "the job did not keep up: it was %d events behind", offered-done)
}

// cores returns the CPU that the roles of securedLayout and its workers take during a call.
func (d *deployment) cores(during func()) *report.Cores {
	var workers []int // once seen, none may end: its CPU time would be lost
	read := func() (used []time.Duration) {
		workers = slices.Compact(slices.Sorted(slices.Values(append(workers, descendants(d.pids[2])...))))
		for _, pids := range append(slices.Clone(d.pids), workers) {
			sum, err := cpuTime(pids)
			if used = append(used, sum); err != nil {
				d.check(fmt.Errorf("a process of the cluster has ended (%w); last events: %s", err, d.lastEvents()))
			}
		}
		return used
	}
	before, began := read(), time.Now()
	during()
	after, took := read(), time.Since(began)
	of := func(role int) float64 { return float64(after[role]-before[role]) / float64(took) }
	return &report.Cores{Servers: of(0), Nimbuses: of(1), Supervisors: of(2), Workers: of(3)}
}

func (d *deployment) lastEvents() string {
	reply, err := d.client.Explain(d.ctx, d.job, 12)
	if err != nil {
		return "unknown: " + err.Error()
	}
	var texts []string
	for _, e := range reply.Events {
		texts = append(texts, e.Text)
	}
	return strings.Join(texts, "; ")
}
