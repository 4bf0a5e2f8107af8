package task

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/recovery"
)

// A share is the room in the log of a spout that logs ahead. All its output passes through the log,
// and stays until the servers have synced it. Without a bound a backlog would fill the log, and no
// other task could store a snapshot or begin an incarnation. A spout that has used its share stops
// reading, and not storing, so a drain never waits for room.
type share struct {
	frames []int // bytes in each snapshot that the log still has, oldest first
	bytes  int64 // their sum
	next   int   // of the snapshot on its way
	used   bool  // up, at the last poll

	purgeAt recovery.Tick // while it is used up
}

// The log is purged after a snapshot, and only a poll leads to one. So a spout is polled at this
// interval, in milliseconds, while the log has more than so many bytes of its frames.
const (
	purgePoll   = 100
	purgedAbove = 1 << 20
)

// assumedRoom is that of a log whose limit is unknown, in bytes. A full server stops all its streams.
const assumedRoom = 1 << 30

const moreShare = "raise the log's limit (askback task-log; in a local run the free disk, or max_bytes of its stream)"

// captured notes the machine's part of a snapshot. One without frames does not count, or those of a
// spout that waits could keep it waiting.
func (d *source) captured(machine []byte) {
	if d.share.next = 0; d.cfg.Task.Operator.LogAhead {
		d.share.next = min(len(machine), d.machine.Status().Retained)
	}
}

// stored notes that this snapshot is durable. Kept is that of Answer.
func (s *share) stored(kept int) {
	if s.next == 0 && s.bytes == 0 {
		return
	}
	s.frames, s.bytes = append(s.frames, s.next), s.bytes+int64(s.next)
	if gone := len(s.frames) - kept; kept > 0 && gone > 0 {
		for _, n := range s.frames[:gone] {
			s.bytes -= int64(n)
		}
		s.frames = slices.Delete(s.frames, 0, gone)
	}
}

// lacksRoom ends a poll before the spout is called, if its share is used up. The tasks that log
// ahead have a third of the log together.
func (d *source) lacksRoom() bool {
	if d.cfg.LogRoom == nil || d.share.bytes == 0 && !d.share.used {
		return false
	}
	tasks := 0
	for _, o := range d.cfg.Plan.Operators {
		if o.LogAhead {
			tasks += o.Parallel
		}
	}
	room, was := cmp.Or(d.cfg.LogRoom(), assumedRoom)/int64(3*max(1, tasks)), d.share.used
	if d.share.used = d.share.bytes > room && !d.repeating(); !d.share.used {
		if was {
			d.Away(nil)
		}
		return false
	}
	d.Away(fmt.Errorf("the source logs ahead, has used its %d KiB of the task log, and reads on when the servers have synced them: "+
		"to read faster, "+moreShare+", or declare LogAhead(false)", room>>10))
	if d.now >= d.share.purgeAt { // the interval of snapshots may be long
		d.share.purgeAt = d.now + 10*purgePoll
		d.handle(recovery.Event{Kind: recovery.Anchor})
	}
	d.rest = purgePoll
	d.pause(false)
	d.consumed()
	return true
}
