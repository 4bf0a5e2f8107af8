package bench

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	workloads "github.com/askback/askback/bench"
	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/report"
)

// peerSystems are the values of --peers.
var peerSystems = []string{peers.Storm, peers.Flink, peers.Jet}

// peerModes are the modes in which each peer is measured.
var peerModes = map[string][]string{
	peers.Storm: {"acked", "unacked"},
	peers.Flink: {"unchained", "chained"},
	peers.Jet:   {"fused"},
}

// jetWorkloads are the workloads that are written for Jet.
var jetWorkloads = []string{"wordcount", "nexmark-q5", "nexmark-q7", "nexmark-q8"}

// checkPeer refuses a measurement that a peer's program cannot make.
func checkPeer(s *workloads.Spec, system string) error {
	nexmark := strings.HasPrefix(s.Workload, "nexmark-")
	switch {
	case !slices.Contains(peerSystems, system):
		return fmt.Errorf("--peers %s: there are storm, flink and jet", system)
	case system == peers.Jet && !slices.Contains(jetWorkloads, s.Workload):
		return fmt.Errorf("--peers: Jet has the workloads %s, not %s", strings.Join(jetWorkloads, ", "), s.Workload)
	case !nexmark && !slices.Contains([]string{"relay", "wordcount", "keyed"}, s.Workload):
		return fmt.Errorf("--peers: Storm and Flink have the workloads relay, wordcount and keyed, and Flink those of Nexmark, not %s", s.Workload)
	case nexmark && system == peers.Storm:
		return errors.New("--peers: Storm has no workloads of Nexmark; flink has them, and jet some")
	case (nexmark || system == peers.Jet) && (s.Fault.Kind != "" || s.Rate > 0):
		return fmt.Errorf("--peers: %s has %s with --rate max and --fault none only", system, s.Workload)
	case s.Parallel > 64 && (system != peers.Flink || s.Parallel > 250):
		return fmt.Errorf("--parallel %d: the peers are measured with 64 tasks at most, and Flink with 250", s.Parallel)
	case s.Fault.Kind != "" && s.Fault.Kind != workloads.KillTask:
		return fmt.Errorf("--peers: Storm and Flink can be compared with --fault none or task@%v, not %v", s.Fault.At, s.Fault)
	}
	return nil
}

// peerSpec returns how a peer is measured beside us.
func peerSpec(s *workloads.Spec, system, mode string) peers.Spec {
	spec := peers.Spec{
		System: system, Mode: mode, Workload: s.Workload, Parallel: s.Parallel, Duration: s.Duration,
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

// inputFile returns a file with the text that our own word count reads, or with the recording that
// our own sources play; "" if the workload needs none.
func (t *trial) inputFile(workload string) string {
	kind, _, _ := strings.Cut(workload, "-")
	read := map[string]func() (io.WriterTo, error){
		"wordcount": func() (io.WriterTo, error) { return workloads.GoSource(0) },
		"nexmark":   func() (io.WriterTo, error) { return workloads.NexmarkRecording() },
	}[kind]
	if read == nil {
		return ""
	}
	return t.shared("the input of "+kind, func(dir string) string {
		input, err := read()
		t.check(err)
		file, err := os.Create(filepath.Join(dir, kind))
		t.check(err)
		_, err = input.WriteTo(file)
		t.check(errors.Join(err, file.Chmod(0o644), file.Close())) // workers may be of another user
		return file.Name()
	})
}

// shortest is the shortest time, in seconds, over which a rate is meaningful.
const shortest = 0.05

// measurePeer runs a peer once, and fills in the figures of a run.
func (t *trial) measurePeer(spec peers.Spec, run *report.Run, shown *ticker) {
	spec.Input = t.inputFile(spec.Workload)
	shown.start(run.Key(), run.Repeat)
	var last peers.Sample
	got, err := peers.Run(t.ctx, spec, func(s peers.Sample) {
		tuples, was := s.Tuples-s.Reprocessed, last.Tuples-last.Reprocessed
		if spec.KillAt == 0 || s.T < spec.KillAt.Seconds() {
			run.Seconds, run.Results = s.T, tuples
		}
		if took := s.T - last.T; took > shortest { // a pause of Java's brings samples in a bunch
			rate := max(0, float64(tuples-was)/took)
			run.Series = append(run.Series, report.Point{At: (s.T + last.T) / 2, Rate: rate})
			shown.sample(time.Duration(s.T*float64(time.Second)), rate)
			last = s
		}
	})
	t.check(err)
	run.System, run.Guarantee = got.System+" "+got.Version, got.Guarantee
	run.Throughput, run.CPU, run.Memory = got.TuplesPerSecond, got.CPUNanos, got.RSSBytes
	if spec.KillAt > 0 && run.Seconds > 0 { // as ours: before the fault
		run.Throughput = float64(run.Results) / run.Seconds
	} else {
		run.Seconds, run.Results = got.Seconds, got.Tuples
	}
	if got.P50 != nil && spec.KillAt == 0 { // it includes the time after a fault
		run.Latency = &report.Latency{P50: *got.P50 / 1000, P99: orZero(got.P99) / 1000, P999: orZero(got.P999) / 1000, Max: orZero(got.Max) / 1000}
	}
	if rec := got.Recovery; rec != nil {
		run.Recovery = &report.Recovery{
			At: spec.KillAt.Seconds(), Detected: rec.Detect, Resumed: rec.Resume, Regained: rec.RateBack, Cleared: rec.BacklogGone,
			Replayed: uint64(orZero(rec.Replayed)), Reprocessed: uint64(orZero(rec.Reprocessed)),
		}
	}
}

// orZero returns 0 for a figure that a peer does not report.
func orZero[N int64 | float64](n *N) N { return max(0, *cmp.Or(n, new(N))) }
