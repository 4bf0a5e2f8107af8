//go:build !format1 && !format2 && !format3 && !format4 && !format5

package scenario

import (
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

func init() {
	All = append(All, under(onDisk(folds), strategy.Backtrack, strategy.Barrier)...)
	for _, s := range []Scenario{windows, joins, large} {
		All = append(All, under(onDisk(s), strategy.Backtrack)...)
	}
	guarded := routes
	guarded.Strategy = strategy.Backtrack
	guarded.Build = func(e *Env) topology.Topology {
		return routes.Build(e).(*stream.Topology).OnDisk(disk.New(16 << 20)).Standby()
	}
	Unfixed["guarded"] = guarded
}

// onDisk returns a scenario with all its keyed state on disk, where timers and sessions have stored indexes.
func onDisk(s Scenario) Scenario {
	build := s.Build
	s.Build = func(e *Env) topology.Topology { return build(e).Builder().OnDisk(disk.New(16 << 20)) }
	s.Shape, s.OnDisk, s.Increments = s.Shape+"_on_disk", true, false
	return s
}
