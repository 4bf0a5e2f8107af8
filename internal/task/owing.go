package task

import (
	"errors"

	"github.com/askback/askback/internal/connector/source/reading"
)

// owingAfter is how long a restored spout may have nothing while others wait for it, in milliseconds.
const owingAfter = 3000

var errOwing = errors.New("the source has nothing to read, and other tasks wait for what it had emitted before it was restored: " +
	"if that input is gone, " + reading.Restore)

// checkOwing follows a call that had nothing to emit. A source that passes over lost input, or cannot
// notice it, would wait for ever without a word. It is no failure, since the input may yet come.
func (d *source) checkOwing() {
	if d.unhurried {
		return
	}
	// Only the time counts in which the source was asked in vain.
	if n := d.sent(); d.owingAt == 0 || n != d.owingItems || d.cfg.Inactive != nil && d.cfg.Inactive() {
		d.owingItems, d.owingAt = n, d.now+owingAfter
	}
	told := d.outage != nil || d.away != nil && d.away != errOwing
	if told || d.now < d.owingAt {
		return
	}
	if s := d.machine.Status(); s.Behind || s.ReplayDebt && d.phase.trial != 0 {
		d.Away(errOwing)
	}
}
