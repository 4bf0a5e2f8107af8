package nimbus

import (
	"slices"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/cluster"
)

func TestServersOfStreams(t *testing.T) {
	stream := func(leader string, peers ...*jetstream.PeerInfo) *jetstream.StreamInfo {
		return &jetstream.StreamInfo{State: jetstream.StreamState{Bytes: 10}, Cluster: &jetstream.ClusterInfo{Leader: leader, Replicas: peers}}
	}
	got := servers([]*jetstream.StreamInfo{
		stream("a", &jetstream.PeerInfo{Name: "b"}, &jetstream.PeerInfo{Name: "c", Offline: true}),
		stream("", &jetstream.PeerInfo{Name: "a"}, &jetstream.PeerInfo{Name: "c"}),
		{},
	}, "a", map[string][]string{"b": {"log"}, "c": {"log"}})
	want := []cluster.Server{
		{Name: "a", State: "up", Streams: 3, Leads: 2, Bytes: 20}, {Name: "b", State: "behind", Streams: 1, Bytes: 10}, {Name: "c", State: "down", Streams: 2, Bytes: 20},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
