package task

import (
	"errors"

	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/recovery"
)

// owingAfter is how long a restored spout may have nothing while others wait for it, in milliseconds.
const owingAfter = 3000

var errOwing = errors.New("the source has nothing to read, and other tasks wait for what it had emitted before it was restored: " +
	"if that input is gone, " + reading.Restore)

// An owing is a series of calls that had nothing to emit.
type owing struct {
	items uint64        // emitted before it
	at    recovery.Tick // when it is reported; 0: the last call had a record
}

// checkOwing follows a call that had nothing to emit. A source that passes over lost input, or cannot
// notice it, would wait for ever without a word. It is no failure, since the input may yet come.
func (d *source) checkOwing() {
	if d.unhurried {
		return
	}
	// Only the time counts in which the source was asked in vain.
	if n := d.sent(); d.owing.at == 0 || n != d.owing.items || d.cfg.Inactive != nil && d.cfg.Inactive() {
		d.owing = owing{items: n, at: d.now + owingAfter}
	}
	told := d.outage != nil || d.away != nil && d.away != errOwing
	if told || d.now < d.owing.at {
		return
	}
	if s := d.machine.Status(); s.Behind || s.ReplayDebt && d.phase.trial != 0 {
		d.Away(errOwing)
	}
}
