package metrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// channels are the metrics of the ends of channels. They are gauges: a restored task is behind for a moment.
var channels = newSet([]string{"topology", "source", "stream", "target", "worker"},
	optional("askback_channel_emitted_tuples", "Position of the source in the channel: tuples and marks emitted, each once.",
		func(c *cluster.Channel) (uint64, bool) { return c.Items, c.Emitted }),
	optional("askback_channel_consumed_tuples", "Position of the target in the channel: tuples and marks consumed, each once.",
		func(c *cluster.Channel) (uint64, bool) { return c.Items, !c.Emitted }),
)

// Channels returns the metrics of the channels of workers. What a worker reports is written by a
// user's program: only ends at its own tasks are taken, each once.
func Channels(read func() []cluster.WorkerChannels) prometheus.Collector {
	return collector{[]describer{channels}, func(to chan<- prometheus.Metric) {
		for _, w := range read() {
			seen := map[cluster.Channel]bool{}
			for i := range w.Channels {
				of, end := w.Channels[i], w.Channels[i].Target
				if of.Emitted {
					end = of.Source
				}
				key := of
				key.Items = 0
				if seen[key] || !slices.Contains(w.Tasks, end) || of.Stream != "" && !msgid.ValidName(of.Stream) {
					continue
				}
				seen[key] = true
				channels.collect(to, &of, w.Topology, of.Source.String(), of.Stream, of.Target.String(), w.Worker)
			}
		}
	}}
}
