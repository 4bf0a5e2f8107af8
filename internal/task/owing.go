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
	told := d.outage != nil || d.away != nil && d.away != errOwing
	if d.unhurried || told || d.now < d.quiet+owingAfter {
		return
	}
	if s := d.machine.Status(); s.Behind || s.ReplayDebt && d.phase.trial != 0 {
		d.Away(errOwing)
	}
}
