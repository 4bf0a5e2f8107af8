package metrics

import (
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
)

// A Run is the state of a topology that runs in this process.
type Run struct {
	Topology string // "": none runs
	Began    time.Time
	Ready    bool
	Tasks    []status.Task
	Backup   cluster.Backup
	Log      cluster.LogUse // zero: unknown
}

// Local returns the metrics of a local run. The label worker of its tasks is empty.
func Local(state func() Run) prometheus.Collector {
	var counts taskCollector
	return collector{[]describer{processes, tasks, standbys, taskLogs, backups}, func(to chan<- prometheus.Metric) {
		r := state()
		process{r.Ready, nil}.collect(to)
		backups.collect(to, backup{r.Backup, r.Began}, r.Topology)
		taskLogs.collect(to, r.Log, r.Topology)
		p := taskProcess{topology: r.Topology, instance: r.Began.String(), pid: os.Getpid(), reported: r.Tasks}
		var kept []status.Standby
		for i := range r.Tasks {
			p.tasks = append(p.tasks, r.Tasks[i].Alias)
			if s := r.Tasks[i].Standby; s != nil {
				kept = append(kept, *s)
			}
		}
		p.collectStandbys(to, p.tasks, kept)
		counts.collect(to, []taskProcess{p})
	}}
}
