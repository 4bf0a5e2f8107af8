package sim

import (
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/topology"
)

// load returns that of a task at a moment. With a Pace its appends pause so long, and it is pressed, for two
// thirds of the time: each task at other times.
func (s *Settings) load(now recovery.Tick, t *topology.Task) task.Load {
	l := task.Load{Linger: recovery.Tick(s.Linger)}
	if pace := recovery.Tick(s.Pace); pace > 0 && (now/(20*pace)+recovery.Tick(t.Number))%3 != 0 {
		l.Append, l.Phase, l.Pressed = pace, recovery.Tick(t.Number)%pace, true
	}
	return l
}
