package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback"
	"github.com/askback/askback/bench"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/report"
	"github.com/askback/askback/internal/report/scores"
	"github.com/askback/askback/topology"
)

// wordsCommand is the topology program that bench submits to a cluster: this executable. Its arguments are those of the process.
func wordsCommand() *cobra.Command {
	return &cobra.Command{
		Use: wordsProgram, Hidden: true, Args: exactly(3),
		RunE: func(_ *cobra.Command, args []string) error {
			tasks, err := strconv.Atoi(args[2])
			if err != nil {
				return err
			}
			t, err := wordsOf(args[0], args[1], tasks)
			if err != nil {
				return err
			}
			askback.RunIfWorker(t)
			return errors.New("this program is started by askback bench scores")
		},
	}
}

const wordsProgram = "bench-words"

// wordsOf builds the word count of a workload. It reads a file over and over.
func wordsOf(workload, text string, tasks int) (topology.Topology, error) {
	data, err := os.ReadFile(text)
	if err != nil {
		return nil, err
	}
	const passes = 10_000 // longer than anybody measures
	switch workload {
	case "wordcount":
		return bench.WordCount(bench.TextOf(data).Source(passes), tasks, topology.Optimistic, func([]byte, int64) {}), nil
	case "wordcount-typed":
		return bench.TypedWordCount(bench.TextOf(data).Lines(passes), tasks, true, false, func([]byte, int64) {}).Builder(), nil
	default:
		return nil, fmt.Errorf("the workload %q does not run on a cluster", workload)
	}
}

// measureWorkers makes a measurement on a cluster of its own.
func measureWorkers(ctx context.Context, o *scores.Measurement, s bench.Spec, text string, onSample func(time.Duration, float64)) (run *report.Run, err error) {
	if o.Mode == scores.Secured {
		return measureSecured(ctx, o, s, text, onSample)
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	address := free.Addr().String()
	_ = free.Close()
	ctx, stop := context.WithCancel(ctx)
	var said strings.Builder
	ended := make(chan error, 1)
	go func() {
		d := devCluster{listen: address, slots: o.Workers, detection: cluster.MostDetection, level: "error", out: io.Discard, err: &said}
		ended <- d.run(ctx)
		stop()
	}()
	defer func() {
		stop()
		if failed := <-ended; failed != nil && !errors.Is(failed, context.Canceled) {
			err = errors.Join(err, fmt.Errorf("the cluster of the measurement: %w: %s", failed, said.String()))
		}
	}()
	c, err := dialWhenUp(ctx, natscluster.Connection{Servers: "nats://" + address}, 1)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	w, err := countWords(ctx, c, o.Workers, s, text)
	if err != nil {
		return nil, err
	}
	return w.measure(ctx, s.Duration, onSample)
}

// countWords submits a word count, and waits until it is warm.
func countWords(ctx context.Context, c *client.Client, workers int, s bench.Spec, text string) (*wordRate, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	const name = "words"
	if _, err := c.Submit(ctx, client.Submission{Path: self, Args: []string{wordsProgram, s.Workload, text, strconv.Itoa(s.Parallel)}, Name: name, Workers: workers, Timeout: patience}); err != nil {
		return nil, err
	}
	w := &wordRate{client: c, topology: name}
	if err := w.until(ctx, patience, func() bool { return w.total() > 0 }); err != nil {
		return nil, fmt.Errorf("the workers count nothing: %w", err)
	}
	return w, w.until(ctx, s.Warmup+patience, func() bool { return w.last.Sub(w.first) >= s.Warmup })
}

func (w *wordRate) measure(ctx context.Context, duration time.Duration, onSample func(time.Duration, float64)) (*report.Run, error) {
	from := w.workers
	w.first = w.last
	err := w.until(ctx, duration+patience, func() bool {
		onSample(w.last.Sub(w.first), w.since(from))
		return w.last.Sub(w.first) >= duration
	})
	if err != nil {
		return nil, err
	}
	return clusterRun(w.last.Sub(w.first), w.since(from)), nil
}

func clusterRun(took time.Duration, throughput float64) *report.Run {
	return &report.Run{System: "askback", Name: "backtrack", Guarantee: "exactly once", Seconds: took.Seconds(), Throughput: throughput}
}

// patience is how long a step may take that is not measured.
const patience = 30 * time.Second

func dialWhenUp(ctx context.Context, to natscluster.Connection, hosts int) (*client.Client, error) {
	for late := time.Now().Add(patience); ; {
		c, err := client.Dial(client.Options{Connection: to, Name: "askback bench", Timeout: patience})
		if err == nil {
			list, failed := c.List(ctx)
			if failed == nil && len(list.Hosts) == hosts && !slices.ContainsFunc(list.Hosts, func(h cluster.HostSummary) bool { return h.State != "up" }) {
				return c, nil
			}
			c.Close()
			err = failed
		}
		if time.Now().After(late) || ctx.Err() != nil {
			return nil, fmt.Errorf("the cluster of the measurement does not come up: %w", errors.Join(err, ctx.Err()))
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// A wordRate reads from heartbeats how many words the workers of a topology have counted.
type wordRate struct {
	client      *client.Client
	topology    string
	workers     map[string]counted // by worker, at its last heartbeat
	first, last time.Time
}

type counted struct {
	at    time.Time
	words uint64
}

// until reads heartbeats until enough returns true.
func (w *wordRate) until(ctx context.Context, limit time.Duration, enough func() bool) error {
	for late := time.Now().Add(limit); ; {
		d, err := w.client.Describe(ctx, w.topology)
		if err != nil {
			return err
		}
		if d.Record.Status == cluster.Failed {
			return fmt.Errorf("the topology has failed: %s", d.Record.Reason)
		}
		w.read(d)
		if enough() {
			return nil
		}
		if time.Now().After(late) {
			return fmt.Errorf("no progress within %v", limit)
		}
		if err := retry.Sleep(ctx, cluster.HeartbeatEvery/2); err != nil {
			return err
		}
	}
}

func (w *wordRate) read(d *cluster.Description) {
	w.workers, w.last = map[string]counted{}, time.Time{}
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
		w.workers[fmt.Sprint(worker.Slot)] = c
		if w.last.IsZero() || c.at.Before(w.last) {
			w.last = c.at
		}
	}
	if w.first.IsZero() && w.total() > 0 {
		w.first = w.last
	}
}

func (w *wordRate) total() (words uint64) {
	for _, c := range w.workers {
		words += c.words
	}
	return words
}

// since returns the words a second of all workers since an earlier reading.
func (w *wordRate) since(from map[string]counted) (rate float64) {
	for name, now := range w.workers {
		if was := from[name]; now.at.After(was.at) && now.words > was.words {
			rate += float64(now.words-was.words) / now.at.Sub(was.at).Seconds()
		}
	}
	return rate
}
