package web

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/msgid"
)

// The rate of a task begins with its first real counts, after its worker has started and its log is read.
func TestRateAfterStart(t *testing.T) {
	task, began := msgid.Alias{Operator: "count"}, time.Now()
	var w watch
	for i, c := range []struct {
		state    string
		consumed uint64
		want     rate
	}{{"unknown", 0, rate{}}, {"restoring", 0, rate{}}, {"running", 1_000_000, rate{}}, {"running", 1_000_500, rate{known: true, consumed: 500}}} {
		m := &moment{at: began.Add(time.Duration(i) * time.Second), Description: &view.Description{Tasks: []view.Task{{Task: task, State: c.state, Consumed: c.consumed}}}}
		if c.state != "unknown" {
			m.Workers = []view.Worker{{LastHeartbeatAt: m.at}}
		}
		if w.measure(m); m.rates[task] != c.want {
			t.Errorf("second %d: %+v, want %+v", i, m.rates[task], c.want)
		}
	}
}

// Watermarks are no part of a rate, also when a restored task has forgotten earlier ones.
func TestRateWithoutMarks(t *testing.T) {
	task, began := msgid.Alias{Operator: "count"}, time.Now()
	var w watch
	for i, c := range []struct {
		consumed, marks uint64
		want            rate
	}{{1000, 900, rate{}}, {1050, 940, rate{known: true, consumed: 10}}, {1100, 40, rate{}}, {1150, 80, rate{known: true, consumed: 10}}} {
		at, its := began.Add(time.Duration(i)*time.Second), view.Task{Task: task, State: "running", Consumed: c.consumed}
		its.ConsumedMarks = c.marks
		m := &moment{at: at, Description: &view.Description{Tasks: []view.Task{its}, Workers: []view.Worker{{LastHeartbeatAt: at}}}}
		if w.measure(m); m.rates[task] != c.want {
			t.Errorf("second %d: %+v, want %+v", i, m.rates[task], c.want)
		}
	}
}

// A task that has read its log has a rate while it still recovers.
func TestRateWhileRestoring(t *testing.T) {
	task, began := msgid.Alias{Operator: "count"}, time.Now()
	var w watch
	for i, want := range []rate{{}, {known: true, consumed: 500}} {
		at := began.Add(time.Duration(i) * time.Second)
		m := &moment{at: at, Description: &view.Description{
			Tasks:   []view.Task{{Task: task, State: "restoring", Consumed: 1000 + 500*uint64(i)}},
			Workers: []view.Worker{{LastHeartbeatAt: at}},
		}}
		if w.measure(m); m.rates[task] != want {
			t.Errorf("second %d: %+v, want %+v", i, m.rates[task], want)
		}
	}
}
