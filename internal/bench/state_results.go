package bench

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// stateSettings are the options in which all measurements of one table agree.
type stateSettings struct {
	Rate   int   `json:"rate"`
	Budget int64 `json:"budget_bytes"`
}

// State is the results of one or more runs of askback bench state.
type State struct {
	Machine      report.Machine `json:"machine"`
	Settings     stateSettings  `json:"settings"`
	Measurements []stateRun     `json:"measurements"` // by series, then by size
	Rows         []row          `json:"rows"`         // the measures that have a target
}

// A stateRun has the figures of one series at one size, whose results were right.
type stateRun struct {
	Series  string `json:"series"`
	Keys    int    `json:"keys"`
	Commit  string `json:"commit,omitempty"`
	Skipped string `json:"skipped,omitempty"` // why there are no figures

	Duration   time.Duration `json:"duration_ns,omitempty"`
	Uniform    throughput    `json:"uniform,omitzero"`
	Zipf       throughput    `json:"zipf,omitzero"`
	Recoveries []recovery    `json:"recoveries,omitempty"`

	// Resident memory of the keyed task's process.
	Peak            int64 `json:"peak_bytes,omitempty"`
	PeakBeforeKills int64 `json:"peak_before_kills_bytes,omitempty"`
}

// A throughput is the speed of updates.
type throughput struct {
	PerSecond float64 `json:"per_second"`
	CPU       float64 `json:"cpu_ns_per_update"` // of all processes but the observer's and a standby's
}

// A recovery has the times from one kill.
type recovery struct {
	Resumed  float64 `json:"resumed_ms"` // until the first result of a later record
	CaughtUp float64 `json:"caught_up_ms"`
	Latency  float64 `json:"latency_ms"` // the median before the kill
}

func (m stateRun) bytes() float64 { return float64(int64(m.Keys) * entrySize) }

// recovery returns the median and the range of the times until the job had caught up, or zeros.
func (m stateRun) recovery() score {
	var all []float64
	for _, r := range m.Recoveries {
		all = append(all, r.CaughtUp)
	}
	return target{}.score(all)
}

// add adds a measurement. It replaces one of the same series and size, unless it was skipped.
func (r *State) add(m stateRun) {
	order := seriesNames()
	i, found := slices.BinarySearchFunc(r.Measurements, m, func(a, b stateRun) int {
		return cmp.Or(slices.Index(order, a.Series)-slices.Index(order, b.Series), a.Keys-b.Keys)
	})
	if !found {
		r.Measurements = slices.Insert(r.Measurements, i, m)
	} else if m.Skipped == "" || r.Measurements[i].Skipped != "" {
		r.Measurements[i] = m
	}
}

// figures has one round, but for the figure "kills", which has one for each kill.
func (r *State) figures() figures {
	f := figures{}
	for _, m := range r.Measurements {
		for name, v := range map[string]float64{
			"peak": float64(m.Peak) / (1 << 20), "overhead": float64(m.Peak) / m.bytes(), "recovery": m.recovery().Value,
			"Zipf": m.Zipf.PerSecond, "uniform": m.Uniform.PerSecond, "Zipf CPU": m.Zipf.CPU, "uniform CPU": m.Uniform.CPU,
		} {
			if v > 0 { // a missing figure is 0
				f.put(sized(m.Series, m.Keys), name, 0, v)
			}
		}
		for i, kill := range m.Recoveries {
			f.put(sized(m.Series, m.Keys), "kills", i, kill.CaughtUp)
		}
	}
	return f
}

func (r *State) scores() []score {
	const small, medium, large = 1_000_000, 10_000_000, 50_000_000
	var all []target
	add := func(what, figure string, must, goal float64, needs ...string) {
		all = append(all, target{what: what, figure: figure, must: must, goal: goal, needs: needs})
	}
	add("memory, 10 M keys: peak memory ÷ keys and values", "overhead", 3.5, 2, sized(inMemory, medium))
	for _, name := range []string{diskWorker, diskStandby} {
		add(name+", 50 M keys: peak memory of the worker in MiB", "peak", 1024, 512, sized(name, large))
	}
	for _, name := range []string{onDisk, diskWorker} {
		add(name+" ÷ flink-rocksdb, 50 M keys: Zipf updates a second", "Zipf", 2, 5, sized(name, large), sized(flinkRocksDB, large))
		add(name+" ÷ flink-rocksdb, 50 M keys: uniform updates a second", "uniform", 1, 2, sized(name, large), sized(flinkRocksDB, large))
	}
	add("memory-standby, 10 M keys: SIGKILL until caught up, in ms", "kills", 300, 50, sized(memoryStandby, medium))
	add("disk-standby, 10 M keys: SIGKILL until caught up, in ms", "kills", 300, 50, sized(diskStandby, medium))
	add("disk-standby: SIGKILL until caught up, 50 M keys ÷ 1 M", "recovery", 3, 1.2, sized(diskStandby, large), sized(diskStandby, small))
	add("memory, 1 M keys: kill of the task until caught up, in ms", "kills", 400, 150, sized(inMemory, small))

	// These targets hold at any size.
	baseline := map[string]string{diskCached: inMemory, memoryStandby: memoryWorker, diskStandby: diskWorker}
	for _, m := range r.Measurements {
		of, by := sized(m.Series, m.Keys), sized(baseline[m.Series], m.Keys)
		for _, keys := range []string{"Zipf", "uniform"} {
			if what := fmt.Sprintf("%s ÷ %s: %s updates", m.Series, by, keys); m.Series == diskCached {
				add(what+" a second", keys, 0.6, 0.9, of, by)
			} else {
				add(what+" a CPU second", keys+" CPU", 0.9, 0.98, by, of)
			}
		}
	}
	return r.figures().scores(all)
}

func (r *State) encode(w io.Writer) error {
	r.Rows = rowsOf(r.scores())
	return rig.Encode(w, r)
}

// print adds the measurements, and then the rows.
func (r *State) print(p *rig.Page) {
	count := func(v float64) string {
		if v == 0 {
			return "–"
		}
		return report.Count(v)
	}
	var commits []string
	rows := [][]string{{"series", "size", "state", "uniform/s", "Zipf/s", "peak MiB", "caught up, ms"}}
	for _, m := range r.Measurements {
		took := "–"
		if k := m.recovery(); k.Rounds > 0 {
			took = fmt.Sprintf("%.0f (%.0f to %.0f)", k.Value, k.Low, k.High)
		} else if m.Skipped != "" {
			took = "skipped: " + m.Skipped
		}
		rows = append(rows, []string{m.Series, keysText(m.Keys), numeral.DecimalBytes(int64(m.bytes())),
			count(m.Uniform.PerSecond), count(m.Zipf.PerSecond), count(float64(m.Peak >> 20)), took})
		commits = append(commits, m.Commit)
	}
	p.Table(rows)
	printScores(p, r.scores())
	p.Line("%s", report.Origin(r.Machine, commits...))
}
