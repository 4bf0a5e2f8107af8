package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bench"
	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/report"
	"github.com/askback/askback/internal/report/scores"
)

// peerSystems are the values of --peers.
var peerSystems = []string{peers.Storm, peers.Flink, peers.Jet}

// peerModes are the modes in which each peer is measured.
var peerModes = map[string][]string{
	peers.Storm: {"acked", "unacked"},
	peers.Flink: {"unchained", "chained"},
	peers.Jet:   {"fused"},
}

// A rival is one peer in one mode.
type rival struct {
	system, mode string
	spec         peers.Spec
	progress     *ticker
}

// rivals builds the peers that are to be measured beside us, and makes the input that they read. Close removes it.
func (f *benchFlags) rivals(ctx context.Context, progress *ticker) (all []*rival, close func(), err error) {
	close = func() {}
	if f.peers == "" {
		return nil, close, nil
	}
	s := &f.spec
	systems := strings.Split(f.peers, ",")
	for _, system := range systems {
		if err := checkPeer(s, system); err != nil {
			return nil, close, err
		}
	}
	for _, system := range systems {
		if err := peers.Build(ctx, system, ""); err != nil {
			return nil, close, err
		}
	}
	input := ""
	if s.Workload == "wordcount" || strings.HasPrefix(s.Workload, "nexmark-") {
		if input, err = inputFile(s); err != nil {
			return nil, close, err
		}
		close = func() { _ = os.Remove(input) }
	}
	for _, system := range systems {
		for _, mode := range peerModes[system] {
			spec := peerSpec(s, system, mode, input)
			spec.Detect = f.detect
			all = append(all, &rival{system: system, mode: mode, progress: progress, spec: spec})
		}
	}
	return all, close, nil
}

// checkPeer refuses a measurement that a peer's program cannot make.
func checkPeer(s *bench.Spec, system string) error {
	nexmark := strings.HasPrefix(s.Workload, "nexmark-")
	switch {
	case !slices.Contains(peerSystems, system):
		return fmt.Errorf("--peers %s: there are storm, flink and jet", system)
	case system == peers.Jet && !slices.Contains(scores.JetWorkloads, s.Workload):
		return fmt.Errorf("--peers: Jet has the workloads %s, not %s", strings.Join(scores.JetWorkloads, ", "), s.Workload)
	case !nexmark && !slices.Contains([]string{"relay", "wordcount", "keyed"}, s.Workload):
		return fmt.Errorf("--peers: Storm and Flink have the workloads relay, wordcount and keyed, and Flink those of Nexmark, not %s", s.Workload)
	case nexmark && system == peers.Storm:
		return errors.New("--peers: Storm has no workloads of Nexmark; flink has them, and jet some")
	case (nexmark || system == peers.Jet) && (s.Fault.Kind != "" || s.Rate > 0):
		return fmt.Errorf("--peers: %s has %s with --rate max and --fault none only", system, s.Workload)
	case s.Parallel > 64:
		return fmt.Errorf("--parallel %d: the peers are measured with 64 tasks at most", s.Parallel)
	case s.Fault.Kind != "" && s.Fault.Kind != bench.KillTask:
		return fmt.Errorf("--peers: Storm and Flink can be compared with --fault none or task@%v, not %v", s.Fault.At, s.Fault)
	}
	return nil
}

// peerSpec returns how a peer is measured beside us.
func peerSpec(s *bench.Spec, system, mode, input string) peers.Spec {
	spec := peers.Spec{
		System: system, Mode: mode, Workload: s.Workload, Input: input, Parallel: s.Parallel, Duration: s.Duration,
		Warmup: max(s.Warmup, peerWarmup[system]), Sample: 100 * time.Millisecond, Rate: s.Rate, Seed: int64(s.Seed), KillAt: s.Fault.At,
	}
	if system == peers.Storm {
		best := stormBest[s.Workload]
		spec.Spouts, spec.Ackers, spec.MaxPending, spec.Batch = 1, 1, best.pending, best.batch
	}
	if system != peers.Flink || s.Workload == "wordcount" { // Flink's relay and keyed were faster with G1, the default
		spec.JVM = []string{"-XX:+UseParallelGC"}
	}
	if system != peers.Storm { // a fixed heap that is not touched beforehand has page faults long after the start
		spec.JVM = append(spec.JVM, "-Xms4g", "-XX:+AlwaysPreTouch")
		if runtime.GOOS == "linux" { // a warning that there are no huge pages must not get among the figures
			spec.JVM = append(spec.JVM, "-XX:+UseTransparentHugePages", "-XX:+DisplayVMOutputToStderr", "-Xlog:disable")
		}
	}
	return spec
}

// stormBest are the settings with which Storm was fastest on two cores, acknowledged.
var stormBest = map[string]struct{ pending, batch int }{
	"wordcount": {pending: 2000, batch: 100},
	"keyed":     {pending: 2000, batch: 100},
	"relay":     {pending: 5000, batch: 1000},
}

// peerWarmup is how long a peer's throughput rises on two cores, while Java compiles the code that runs often.
var peerWarmup = map[string]time.Duration{peers.Storm: 18 * time.Second, peers.Flink: 10 * time.Second, peers.Jet: 10 * time.Second}

// inputFile writes the text that our own word count reads, or the recording that our own sources play, to a file.
func inputFile(s *bench.Spec) (name string, err error) {
	var input io.WriterTo
	if s.Workload == "wordcount" {
		input, err = bench.GoSource(s.TextLimit)
	} else {
		input, err = bench.NexmarkRecording()
	}
	if err != nil {
		return "", err
	}
	file, err := os.CreateTemp("", "askback-bench-*")
	if err != nil {
		return "", err
	}
	_, err = input.WriteTo(file)
	return file.Name(), errors.Join(err, file.Close())
}

// shortest is the shortest time, in seconds, over which a rate is meaningful.
const shortest = 0.05

// measure runs the peer once.
func (r *rival) measure(ctx context.Context, repeat int) *report.Run {
	run := &report.Run{System: r.system, Name: r.mode, Repeat: repeat}
	r.progress.start(run.Key(), repeat)
	var last peers.Sample
	got, err := peers.Run(ctx, r.spec, func(s peers.Sample) {
		tuples, was := s.Tuples-s.Reprocessed, last.Tuples-last.Reprocessed
		if r.spec.KillAt == 0 || s.T < r.spec.KillAt.Seconds() {
			run.Seconds, run.Results = s.T, tuples
		}
		if took := s.T - last.T; took > shortest { // a pause of Java's brings samples in a bunch
			rate := max(0, float64(tuples-was)/took)
			run.Series = append(run.Series, report.Point{At: (s.T + last.T) / 2, Rate: rate})
			r.progress.sample(time.Duration(s.T*float64(time.Second)), rate)
			last = s
		}
	})
	if err != nil {
		run.Error, run.Cut = err.Error(), ctx.Err() != nil
		return run
	}
	run.System, run.Guarantee = got.System+" "+got.Version, got.Guarantee
	run.Throughput, run.CPU, run.Memory = got.TuplesPerSecond, got.CPUNanos, got.RSSBytes
	if r.spec.KillAt > 0 && run.Seconds > 0 { // as ours: before the fault
		run.Throughput = float64(run.Results) / run.Seconds
	} else {
		run.Seconds, run.Results = got.Seconds, got.Tuples
	}
	ms := func(us *float64) float64 {
		if us == nil {
			return 0
		}
		return *us / 1000
	}
	if got.P50 != nil && r.spec.KillAt == 0 { // it includes the time after a fault
		run.Latency = &report.Latency{P50: ms(got.P50), P99: ms(got.P99), P999: ms(got.P999), Max: ms(got.Max)}
	}
	if rec := got.Recovery; rec != nil {
		number := func(n *int64) uint64 {
			if n == nil {
				return 0
			}
			return uint64(max(0, *n))
		}
		run.Recovery = &report.Recovery{
			At: r.spec.KillAt.Seconds(), Detected: rec.Detect, Resumed: rec.Resume, Regained: rec.RateBack, Cleared: rec.BacklogGone,
			Replayed: number(rec.Replayed), Reprocessed: number(rec.Reprocessed),
		}
	}
	return run
}
