package task

import "github.com/askback/askback/internal/eventtime"

// EventTime returns how far event time has come in the task, for steps of package stream that do not store it.
func (t taskContext) EventTime() eventtime.Moment {
	if t.c.eventTime.known && t.c.eventTime.now >= overTime {
		return eventtime.End
	}
	return t.c.EventTime().Now
}

// Watermarks returns the least and the newest watermark of the task's inputs.
func (t taskContext) Watermarks() eventtime.Watermarks { return t.c.eventTime.watermarks() }
