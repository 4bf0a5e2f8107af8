package metrics

import "github.com/askback/askback/internal/cluster"

var taskLogs = newSet([]string{"topology"},
	optional("askback_topology_log_bytes", "Size of the task log in the store of the NATS servers.",
		func(u cluster.LogUse) (int64, bool) { return u.Bytes, u != (cluster.LogUse{}) }),
	optional("askback_topology_log_limit_bytes", "Room of the task log; left out if it has no limit.",
		func(u cluster.LogUse) (int64, bool) { return u.Limit, u.Limit > 0 }),
)
