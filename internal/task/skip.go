package task

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task/inflight"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// A failure names its tuple (bolt.TupleError.Skip), and a task gives up the tuples whose names the
// user has listed (Config.Skips). A name ends in a hash of all that tells its tuple from any other,
// so nobody has to note that it was used:
//
//	count.1:42:HASH   a tuple of a channel    instance, message id, bytes
//	parse:HASH        a value of a record     partition, place, bytes
//	parse:HASH        of any other source     instance, task, items emitted and given up so far, bytes
//
// The instance changes whenever message ids begin again. A tuple of a channel is not executed, and
// is recorded like any that is given up. A step that is fused with a source keeps no state, so its
// value ends where it fails, also in each replay. A tuple that a savepoint holds in flight keeps its name,
// and is left out when the next plan imports it.

var skipForm = regexp.MustCompile(`^\S.*:[0-9a-f]{12}$`)

// CheckSkip returns an error if a text cannot be the name of a tuple.
func CheckSkip(name string) error {
	if !skipForm.MatchString(name) {
		return fmt.Errorf("%.80q does not name a tuple: copy the name from the failure, such as count.1:42:9f3a1c07b2e4", name)
	}
	return nil
}

// skipName returns "" where the tuple would not come again under that name.
func (l *loop) skipName(prefix string, identity ...any) string {
	if !l.cfg.Plan.Strategy.KeepsIDs() {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendln(nil, identity...))
	return fmt.Sprintf("%s:%x", prefix, sum[:6])
}

// offer returns a name for an error. A failure on probation ends the instance, and its names with it.
func (l *loop) offer(name string) string {
	if l.phase.mayRollBack() {
		return ""
	}
	return name
}

// nameOf returns the name of an item of the delivered frame; "" if it is no tuple.
func (c *consumer) nameOf(seq msgid.Seq) string {
	ch, f := c.cfg.Task.In[c.work.Input], &c.work.Frame
	var cur tuple.Cursor
	cur.Reset(f.Payload(), ch.Origin(f.First))
	for item, err := cur.Next(); err == nil && item != tuple.None; item, err = cur.Next() {
		if item == tuple.Data && cur.Seq() == seq {
			return c.tupleName(c.cfg.Instance, msgid.ID{Channel: ch.ID, Seq: seq}, cur.Tuple())
		}
	}
	return ""
}

// tupleName returns the name of a channel's tuple in an instance.
func (l *loop) tupleName(instance string, id msgid.ID, t tuple.Tuple) string {
	return l.skipName(fmt.Sprint(id.Channel.Target, ":", id.Seq), instance, id.Channel, id.Seq, tuple.Hash(t.Encoded()))
}

// skipListed takes the listed tuples out of those in flight. Each task does, so that all agree on the
// numbers of the others. The first task of their next reader counts them as it would a source's records,
// since they have no message id in this plan.
func (l *landing) skipListed(was *savepoint.Manifest, routes []*inflight.Route) error {
	names := l.cfg.Skips()
	if len(names) == 0 {
		return nil
	}
	for _, r := range routes {
		reader := r.Sender
		if r.Edge != nil {
			reader = r.Edge.To
		}
		listed := func(id msgid.ID, t tuple.Tuple) bool {
			name := l.tupleName(was.Topology, id, t)
			if !slices.Contains(names, name) {
				return false
			}
			if reader.Tasks[0] == l.cfg.Task {
				l.logSkip(name)
				l.snapshots.source.GiveUp([]byte(t.Summary(maxTupleText)), errSkipped, false)
			}
			return true
		}
		for i := range r.Flights {
			if err := l.cargo.Remove(&r.Flights[i], listed); err != nil {
				return err
			}
		}
	}
	return nil
}

var errSkipped = errors.New("skipped by the user")

// blame returns the name for the error of a tuple, if the task could go on without that.
func (c *consumer) blame(e *bolt.TupleError) string {
	if bolt.IsPermanent(e.Err) || c.givenUp(e.ID.Seq) || c.op.typed != nil && (c.op.typed.Advancing() || c.op.typed.OfTable()) {
		return ""
	}
	if c.outputs.volume.left { // its targets may have a part of its output
		return ""
	}
	return c.offer(c.nameOf(e.ID.Seq))
}

// markSkips adds the listed tuples of the delivered frame to those that the record gives up.
func (c *consumer) markSkips() {
	for _, name := range c.cfg.Skips() {
		if seq, f := skippedSeq(name), &c.work.Frame; f.First <= seq && seq <= f.Last() && !c.givenUp(seq) && c.nameOf(seq) == name {
			c.work.GivenUp = append(c.work.GivenUp, recovery.GivenUp{Seq: seq, Reason: "skipped by the user as " + name})
			c.logSkip(name)
		}
	}
}

// skippedSeq returns the number in the name of a channel's tuple; 0 for any other name.
func skippedSeq(name string) msgid.Seq {
	_, rest, _ := strings.Cut(name, ":")
	number, _, ofChannel := strings.Cut(rest, ":")
	if !ofChannel {
		return 0
	}
	n, _ := strconv.ParseUint(number, 10, 64)
	return msgid.Seq(n)
}

// Skips implements reading.Task.
func (d *source) Skips(step, record string, value []byte) bool {
	if d.blamed != "" { // the call has failed at an earlier value
		return false
	}
	if record == "" {
		items := d.lost.Dropped
		if x := d.op.typed; x == nil || !x.MayHold(step) { // else what it has emitted depends on the list
			for o := range d.outputs.channels {
				items += uint64(d.emitted(o))
			}
		}
		record = fmt.Sprintln(d.cfg.Instance, d.cfg.Task.Alias, items)
	}
	if step == "" {
		step = d.cfg.Task.Operator.Name
	}
	name := d.skipName(step, record, tuple.Hash(value))
	if !slices.Contains(d.cfg.Skips(), name) {
		d.blamed = name
		return false
	}
	d.logSkip(name)
	return true
}

// MaySkip implements reading.Task.
func (d *source) MaySkip() bool { return len(d.cfg.Skips()) > 0 }

func (l *loop) logSkip(name string) { l.warn(l.cfg.Task.Operator.Name, "tuple "+name+" is skipped") }
