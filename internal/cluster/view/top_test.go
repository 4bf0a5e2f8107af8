package view_test

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/status"
)

// The counts that a task reads from its log are no part of its operator's rate.
func TestTopAfterRecovery(t *testing.T) {
	moment := func(tasks ...status.Task) map[string]*cluster.Description {
		d := &cluster.Description{}
		d.Record.Spec.Operators = []cluster.Operator{{Name: "count", Parallel: 3}}
		aliases := d.Record.Spec.Tasks()
		for i := range tasks {
			tasks[i].Alias = aliases[i]
		}
		d.Workers = []cluster.WorkerStatus{{Tasks: aliases, Heartbeat: &cluster.Heartbeat{Tasks: tasks}}}
		return map[string]*cluster.Description{"words": d}
	}
	at := func(n uint64) status.Task { return status.Task{State: "running", Consumed: n} }
	top := view.OfTop(moment(at(9000), status.Task{State: "restoring"}), moment(at(9500), at(9000), at(9000)), time.Second)
	if got := top.Operators[0].ConsumedPerSecond; got != 500 {
		t.Errorf("%d tuples a second, want 500", got)
	}
}
