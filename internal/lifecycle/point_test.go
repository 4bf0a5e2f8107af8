package lifecycle

import (
	"testing"

	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/activity"
)

func TestRestorePointsArePaced(t *testing.T) {
	busy := status.Task{Consumed: 7, Activity: []activity.Use{{Kind: activity.Busy, Share: 1}}}
	quiet, marked := status.Task{Consumed: 7}, status.Task{Consumed: 9, Marks: status.Marks{ConsumedMarks: 2}}
	for name, c := range map[string]struct {
		Pace
		State
		task status.Task
		due  bool
	}{
		"cheap, early":    {Pace{Age: 59_000, Cost: 1}, State{}, busy, false},
		"cheap":           {Pace{Age: 60_000, Cost: 1}, State{}, busy, true},
		"costly, early":   {Pace{Age: 199_000, Cost: 1000}, State{}, busy, false},
		"costly":          {Pace{Age: 200_000, Cost: 1000}, State{}, busy, true},
		"quiet, early":    {Pace{Age: 200_000, Cost: 1000}, State{}, quiet, false},
		"quiet":           {Pace{Age: 900_000, Cost: 1000}, State{}, quiet, true},
		"by the user":     {Pace{Every: 10, Age: 10, Cost: 1000}, State{}, busy, true},
		"nothing changed": {Pace{Age: 60_000, Work: Reports{Tasks: []status.Task{quiet}}.Work()}, State{}, marked, false},
		"during a deploy": {Pace{Age: 60_000}, State{hold: true}, busy, false},
		"in trouble":      {Pace{Age: 60_000}, State{}, status.Task{State: status.Restarting}, false},
	} {
		if got := c.Due(c.State, Reports{Tasks: []status.Task{c.task}}); got != c.due {
			t.Errorf("%s: due %t", name, got)
		}
	}
}
