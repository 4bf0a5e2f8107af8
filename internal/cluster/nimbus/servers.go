package nimbus

import (
	"cmp"
	"maps"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/cluster"
)

// servers returns the NATS servers that hold copies of streams. A stream that is in no cluster is on
// the connected server. One is behind only if it had incomplete copies at the last sweep too.
func servers(all []*jetstream.StreamInfo, connected string, incomplete map[string][]string) (list []cluster.Server) {
	byName := map[string]*cluster.Server{}
	holds := func(name string, s *jetstream.StreamInfo) *cluster.Server {
		its := cmp.Or(byName[name], &cluster.Server{Name: name, State: "up"})
		its.Streams++
		its.Bytes += int64(s.State.Bytes)
		byName[name] = its
		return its
	}
	for _, s := range all {
		if s.Cluster == nil {
			holds(connected, s).Leads++
			continue
		}
		holds(s.Cluster.Leader, s).Leads++
		for _, peer := range s.Cluster.Replicas {
			switch its := holds(peer.Name, s); {
			case peer.Offline:
				its.State = "down"
			case !peer.Current && its.State == "up" && len(incomplete[peer.Name]) > 0:
				its.State = "behind"
			}
		}
	}
	delete(byName, "") // of a stream without a leader
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		list = append(list, *byName[name])
	}
	return list
}
