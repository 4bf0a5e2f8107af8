package bench

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bench/peers"
)

// A load is a measurement of the suite scores: one program with its input.
type load struct {
	Name     string // "relay flink chained"
	Workload string // of askback bench
	Strategy string // of askback; "" for a peer
	System   string // a peer; "" for ours
	Mode     string // of the peer
	Copies   bool   // Flink with object reuse off

	Parallel int           // tasks of each operator; 0: 2
	Warmup   time.Duration // if it needs more than others
	Duration time.Duration // likewise
	Rate     float64       // inputs a second; 0: as many as possible
	Share    float64       // Rate is this share of the throughput of Of in the same round
	Of       string
	Kills    int  // tasks that are killed one after another
	Workers  int  // on a cluster of its own; 0: it runs in one process
	Secured  bool // that cluster is securedLayout
}

// light is the workload whose figure is the CPU time of a cluster. Its Rate of 0 is no input.
const light = "light"

// loads lists all measurements, in the order in which a round makes them.
var loads = slices.Concat(
	ours("wordcount", "sequential", "by-hand", "backtrack", "none", "barrier"),
	ours("wordcount-fused", "backtrack"),
	ours("wordcount-typed", "backtrack"),
	ours("wordcount-combined", "backtrack"),
	flink("wordcount"), storm("wordcount"),
	ours("relay", "backtrack", "none", "barrier"),
	ours("relay-typed", "backtrack"),
	ours("relay-fused", "backtrack"),
	flink("relay"), storm("relay"),
	ours("keyed", "backtrack", "none", "barrier"),
	ours("keyed-typed", "backtrack"),
	flink("keyed"), storm("keyed"),
	ours("fanout", "backtrack", "none", "barrier"),
	ours("hops", "backtrack", "none", "barrier"),
	[]*load{
		{Name: "64 tasks", Workload: "wordcount", Strategy: "backtrack", Parallel: 64},
		{Name: "250 tasks", Workload: "wordcount", Strategy: "backtrack", Parallel: 250, Warmup: 5 * time.Second, Duration: 4 * time.Second},
		wideFlink(64, 15*time.Second), wideFlink(250, 40*time.Second),
		{Name: "250 tasks, 3 kills", Workload: "wordcount", Strategy: "backtrack", Parallel: 250, Warmup: 3 * time.Second, Duration: 5 * time.Second, Kills: 3},
		{Name: "relay at a tenth", Workload: "relay", Strategy: "backtrack", Share: 0.1, Of: "relay backtrack"},
		{Name: "relay at half", Workload: "relay", Strategy: "backtrack", Share: 0.5, Of: "relay backtrack"},
		// A pass over the text takes 8 s at this rate, a tenth of full load. Then the counts have all their keys.
		{Name: "kills", Workload: "wordcount", Strategy: "backtrack", Rate: 300_000, Warmup: 8 * time.Second, Duration: 12 * time.Second, Kills: 200},
		// The supervisor starts a spare worker when the others run. It reads the text, too, and must be done before the measurement.
		{Name: "1 worker", Workload: "wordcount", Workers: 1, Warmup: 4 * time.Second, Duration: 5 * time.Second},
		{Name: "2 workers", Workload: "wordcount", Workers: 2, Warmup: 4 * time.Second, Duration: 5 * time.Second},
		{Name: "2 workers, 64 tasks", Workload: "wordcount", Workers: 2, Parallel: 64, Warmup: 4 * time.Second, Duration: 5 * time.Second},
	},
	ours("visits", "backtrack"), ours("visits-timed", "backtrack"), ours("visits-tumbling", "backtrack"),
	[]*load{
		// After ten million events each window has all its slices.
		{Name: "visits-hopping backtrack", Workload: "visits-hopping", Strategy: "backtrack", Warmup: 2 * time.Second},
		{Name: "tumbling at a tenth", Workload: "visits-tumbling", Strategy: "backtrack", Share: 0.1, Of: "visits-tumbling backtrack"},
		// One task has all sessions, which are open after 3.4 s.
		{Name: "sessions, kills", Workload: "visits-sessions", Strategy: "backtrack", Parallel: 1, Rate: 300_000, Warmup: 5 * time.Second, Duration: 4 * time.Second, Kills: 3},
		// The warm-up lasts until the spare workers have read the text, and the third host has fetched the program.
		{Name: "2 workers, secured", Workload: "wordcount", Secured: true, Workers: 2, Warmup: 8 * time.Second, Duration: 5 * time.Second},
		{Name: "2 workers, secured, typed", Workload: "wordcount-typed", Secured: true, Workers: 2, Warmup: 8 * time.Second, Duration: 5 * time.Second},
		{Name: "idle cluster", Workload: light, Secured: true, Workers: 3, Warmup: 4 * time.Second, Duration: 5 * time.Second},
		{Name: "2,000 events a second", Workload: light, Secured: true, Workers: 3, Rate: 2000, Warmup: 4 * time.Second, Duration: 5 * time.Second},
	},
	nexmarkAndJet(),
)

func ours(workload string, strategies ...string) (all []*load) {
	for _, s := range strategies {
		all = append(all, &load{Name: workload + " " + s, Workload: workload, Strategy: s})
	}
	return all
}

func peer(system, mode, workload string, copies bool) *load {
	name := strings.Join([]string{workload, system, mode}, " ")
	if copies {
		name += copying
	}
	return &load{Name: name, Workload: workload, System: system, Mode: mode, Copies: copies}
}

// copying is added to the names of Flink's modes without object reuse.
const copying = " copying"

func flink(workload string) []*load {
	return []*load{
		peer(peers.Flink, "unchained", workload, false), peer(peers.Flink, "unchained", workload, true),
		peer(peers.Flink, "chained", workload, false), peer(peers.Flink, "chained", workload, true),
	}
}

// wideFlink is Flink's word count with many tasks a step.
func wideFlink(tasks int, warmup time.Duration) *load {
	l := peer(peers.Flink, "chained", "wordcount", false)
	l.Name, l.Parallel = fmt.Sprint(tasks, " tasks, flink"), tasks
	l.Warmup, l.Duration = warmup, 8*time.Second
	return l
}

func storm(workload string) []*load {
	m := peer(peers.Storm, "acked", workload, false)
	m.Parallel = 1 // with the spout and the acker Storm already has more threads than two cores can run
	return []*load{m}
}

// queries are those of Nexmark that the table is about.
var queries = []string{"q0", "q1", "q2", "q3", "q4", "q5", "q7", "q8", "q11"}

func nexmarkAndJet() (all []*load) {
	for _, q := range queries {
		all = append(all, ours("nexmark-"+q, "backtrack")...)
		all = append(all, peer(peers.Flink, "chained", "nexmark-"+q, false))
	}
	all = append(all, ours("nexmark-q0-apart", "backtrack")...)
	all = append(all, ours("nexmark-q0-fused", "backtrack")...)
	for _, workload := range jetWorkloads {
		all = append(all, peer(peers.Jet, "fused", workload, false))
	}
	return all
}
