package natscluster

import (
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// Reads are stored apart from the other events, and leave those half of a reader's limit.
func TestReadsPushNoEventOut(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		nc := serveOne(t)
		queue := NewEventQueue(nc, prefix)
		stop := sending(t, queue)
		job, namesake, at := cluster.NewInstance("job"), cluster.NewInstance("job"), time.Now()
		publish := func(kind cluster.EventKind, of cluster.Instance, texts ...string) {
			for _, text := range texts {
				at = at.Add(time.Second)
				queue.Publish(cluster.Event{At: at, Kind: kind, Instance: of, Text: text})
			}
		}
		publish(cluster.DataRead, namesake, "of an earlier job")
		publish(cluster.Assigned, job, "a", "b")
		publish(cluster.DataRead, job, "1")
		publish(cluster.Assigned, job, "c")
		publish(cluster.DataRead, job, "2", "3", "4")
		stop()
		if others := must.Get(ReadEvents(limit(t), nc, prefix, string(job), 0)); len(others) != 3 {
			t.Errorf("the subject of the instance has %v", others)
		}
		for most, want := range map[int][]string{
			0: {"a", "b", "1", "c", "2", "3", "4"},
			4: {"b", "c", "3", "4"},
			1: {"c"},
		} {
			events := must.Get(ReadEvents(limit(t), nc, prefix, string(job), most))
			var got []string
			for _, e := range must.Get(WithReads(limit(t), nc, prefix, events, []cluster.Instance{job}, most)) {
				got = append(got, e.Text)
			}
			if !slices.Equal(got, want) {
				t.Errorf("with the limit %d: %v, want %v", most, got, want)
			}
		}
	})
}
