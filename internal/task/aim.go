package task

import (
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/operator/contract"
)

// aimAtReaders lets the readers of the task's streams route its tuples, where they ask for that; see topology.Edge.Aim.
func (l *loop) aimAtReaders(task contract.Task) {
	t := l.cfg.Task
	for _, s := range t.Operator.Streams {
		for _, e := range s.Edges {
			aim := e.Aim(t.Alias, int(l.cfg.Rules))
			if aim == nil {
				continue
			}
			by := new(lane.Steering)
			by.Before = func(encoded []byte) { by.Key = lane.Key(aim(encoded)) }
			task.Steer(s.Name, e.To.Name, by)
		}
	}
}
