package metrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// standbys are the metrics of a standby. The worker is the standby's own.
var standbys = newSet([]string{"topology", "operator", "task", "worker"},
	is("askback_standby_ready", "1 while it can take over.",
		func(s *status.Standby) bool { return s.Ready }),
	gauge("askback_standby_lag_seconds", "Time since it last had all that the task's log had; while it loads, since its start.",
		func(s *status.Standby) float64 { return s.Lag.Seconds() }),
	gauge("askback_standby_behind_bytes", "Bytes that it has yet to read.",
		func(s *status.Standby) int64 { return s.Behind }),
	gauge("askback_standby_state_bytes", "Memory that its state takes.",
		func(s *status.Standby) int { return s.StateBytes }),
	counter("askback_standby_loads_total", "How often it has read the whole state.",
		func(s *status.Standby) int { return s.Loads }),
)

// collectStandbys sends the metrics of the standbys that a process is to keep, each once.
func (p *taskProcess) collectStandbys(to chan<- prometheus.Metric, kept []msgid.Alias, reported []status.Standby) {
	for _, alias := range kept {
		if i := slices.IndexFunc(reported, func(s status.Standby) bool { return s.Alias == alias }); i >= 0 {
			standbys.collect(to, &reported[i], p.topology, alias.Operator, alias.String(), p.worker)
		}
	}
}
