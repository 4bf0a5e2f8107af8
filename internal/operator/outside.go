package operator

import "github.com/askback/askback/internal/operator/contract"

// FromSink returns a number that a step reads from a sink's output; 0 if sinks are not run. Each reading is logged.
func (h Host) FromSink(read func() uint64) uint64 {
	task := contract.TaskOf(h.x.task)
	if task.Muted() {
		return task.Record(0)
	}
	return task.Record(read())
}
