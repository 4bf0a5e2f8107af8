package sink

import (
	"testing"

	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// A notingTask has one input, and a log that loses nothing.
type notingTask struct {
	gather.Remote
	notes    [][]byte
	consumed msgid.ID
}

func (t *notingTask) Note(note []byte)    { t.notes = append(t.notes, note) }
func (t *notingTask) TakeNotes() [][]byte { return t.notes }

func (t *notingTask) Consumed() map[msgid.Channel]msgid.Seq {
	return map[msgid.Channel]msgid.Seq{t.consumed.Channel: t.consumed.Seq}
}

func newNotingTask() *notingTask {
	first := must.Get(msgid.ParseID("in.0>out.0#1"))
	return &notingTask{Remote: gather.Adopt(nil, "out", nil).Remote, consumed: msgid.ID{Channel: first.Channel}}
}

// start returns the sink of a new incarnation.
func (t *notingTask) start(test *testing.T, snapshot []byte) *Idempotent {
	s := &Idempotent{Remote: t, keyed: true}
	s.move = gather.Move{
		Here:   func() gather.Check { return gather.Check{} },
		Outage: new(gather.Outage),
	}
	s.name(1)
	must.Do(test, s.beginSent())
	if snapshot != nil {
		must.Do(test, s.Recover(snapshot))
	}
	return s
}

// send sends every other item, as if watermarks were between the values.
func (t *notingTask) send(s *Idempotent, first, last msgid.Seq, record string) error {
	for id := (msgid.ID{Channel: t.consumed.Channel, Seq: first}); id.Seq <= last; id.Seq += 2 {
		if err := s.Sending(id, s.Key(id, []byte(record))); err != nil {
			return err
		}
	}
	s.LogSent()
	return nil
}

func TestSnapshotKeepsWhatWasSentAhead(t *testing.T) {
	task := newNotingTask()
	s := task.start(t, nil)
	must.Do(t, task.send(s, 1, 99, "a"))
	task.consumed.Seq = 50
	snapshot := must.Get(s.Checkpoint())
	task.notes = nil
	must.Do(t, task.send(s, 101, 3*perNote+1, "a"))
	for _, seq := range []msgid.Seq{51, 99, 101, perNote + 101, 3*perNote + 1} {
		s = task.start(t, snapshot)
		must.Do(t, task.send(s, 51, 3*perNote+1, "a"))
		if task.send(s, seq, seq, "b") == nil {
			t.Errorf("value %d is sent with another record", seq)
		}
	}
}

func TestMoveBeforeThePointOfACrashIsRefused(t *testing.T) {
	task := newNotingTask()
	must.Do(t, task.send(task.start(t, nil), 1, 99, "a"))
	s := task.start(t, nil)
	if sent := must.Get(s.SentIDs(t.Context())); sent.Of(task.consumed.Channel).Last() != 99 {
		t.Errorf("a drain must reach %v, want value 99", sent)
	}
	for _, consumed := range []msgid.Seq{98, 99} {
		task.consumed.Seq = consumed
		var left Saved
		must.Get(s.Save(&left))
		heir := newNotingTask().start(t, nil)
		heir.Pending, heir.move.Exact = new(Terms), true
		if err := heir.Load([]Saved{left}); (err != nil) != (consumed < 99) {
			t.Errorf("after value %d: error %v", consumed, err)
		}
	}
}
