package metrics

import (
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback/internal/status"
)

// A Run is the state of a topology that runs in this process.
type Run struct {
	Topology string // "": none runs
	Began    time.Time
	Ready    bool
	Tasks    []status.Task
}

// Local returns the metrics of a local run. The label worker of its tasks is empty.
func Local(state func() Run) prometheus.Collector { return &local{state: state} }

type local struct {
	state func() Run
	tasks taskCollector
}

// Describe implements prometheus.Collector.
func (l *local) Describe(to chan<- *prometheus.Desc) {
	processes.describe(to)
	tasks.describe(to)
	standbys.describe(to)
}

// Collect implements prometheus.Collector.
func (l *local) Collect(to chan<- prometheus.Metric) {
	r := l.state()
	process{r.Ready, nil}.collect(to)
	p := taskProcess{topology: r.Topology, instance: r.Began.String(), pid: os.Getpid(), reported: r.Tasks}
	var kept []status.Standby
	for i := range r.Tasks {
		p.tasks = append(p.tasks, r.Tasks[i].Alias)
		if s := r.Tasks[i].Standby; s != nil {
			kept = append(kept, *s)
		}
	}
	p.collectStandbys(to, p.tasks, kept)
	l.tasks.collect(to, []taskProcess{p})
}
