package spout_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/spout"
)

// A spout behind a shut gate emits no tuple, and continues at its position once the gate opens. The gate receives the index
// of its task.
func TestGate(t *testing.T) {
	shut, asked := true, -1
	s := spout.Gate(spout.Slice("a", "b", "c"), func(_ spout.Spout, task int) bool { asked = task; return shut }).New()
	if err := s.(spout.Opener).Open(bolttest.NewContext("letters", 1, 2)); err != nil {
		t.Fatal(err)
	}
	out := bolttest.NewEmitter("letter")
	if err := s.Next(context.Background(), out); !errors.Is(err, spout.ErrIdle) || len(out.Rows("")) > 0 {
		t.Errorf("it is shut: %v, %v", err, out.Rows(""))
	}
	shut = false
	if err := s.Next(context.Background(), out); err != nil || len(out.Rows("")) == 0 || asked != 1 {
		t.Errorf("it is open: %v, %v, asked of task %d", err, out.Rows(""), asked)
	}
	if done, total := s.(spout.Progresser).Progress(); done == 0 || total == 0 {
		t.Errorf("it hides the progress: %d of %d", done, total)
	}
}

// complete has all that a spout may have, and notes the calls.
type complete struct {
	spout.Spout
	calls []string
}

func (c *complete) note(format string, args ...any) {
	c.calls = append(c.calls, fmt.Sprintf(format, args...))
}

func (c *complete) Open(bolt.Context) error         { c.note("open"); return nil }
func (c *complete) Progress() (done, total int64)   { return 1, 2 }
func (c *complete) Hurry(on bool)                   { c.note("hurry %v", on) }
func (c *complete) Ack(n uint64)                    { c.note("ack %d", n) }
func (c *complete) Fail(n uint64)                   { c.note("fail %d", n) }
func (c *complete) Close() error                    { c.note("close"); return nil }
func (c *complete) Culprit() (step, tuple string)   { return "split", "a b" }
func (c *complete) Late() (all, dropped uint64)     { return 5, 3 }
func (c *complete) Assigned() *eventtime.Assigned   { return &eventtime.Assigned{Step: "clock"} }
func (c *complete) Unsaved(yield func(string, any)) { yield("split", c) }

// A gate, shut or not, and Repeat hide nothing from the runtime that concerns the spout within.
func TestWrappedSpouts(t *testing.T) {
	for name, wrap := range map[string]func(spout.Source) spout.Source{
		"gate":   func(s spout.Source) spout.Source { return spout.Gate(s, func(spout.Spout, int) bool { return true }) },
		"repeat": func(s spout.Source) spout.Source { return spout.Repeat(s, 2) },
	} {
		in := &complete{Spout: spout.Slice("a").New()}
		s := wrap(spout.Func(func() spout.Spout { return in })).New()
		if err := s.(spout.Opener).Open(bolttest.NewContext("letters", 0, 1)); err != nil {
			t.Fatal(err)
		}
		s.(spout.Pacer).Hurry(true)
		s.(spout.Acker).Ack(1)
		s.(spout.Acker).Fail(2)
		step, text := s.(interface{ Culprit() (step, tuple string) }).Culprit()
		s.(contract.Composed).Unsaved(func(step string, _ any) { in.note("unsaved %s", step) })
		done, total := s.(spout.Progresser).Progress()
		err := s.(io.Closer).Close()
		if got := fmt.Sprint(in.calls); err != nil || got != "[open hurry true ack 1 fail 2 unsaved split close]" {
			t.Errorf("%s: %v, %v", name, got, err)
		}
		if step != "split" || text != "a b" || done == 0 || total == 0 {
			t.Errorf("%s: step %q with %q has panicked, progress %d of %d", name, step, text, done, total)
		}

		if late, dropped := s.(bolt.LateCounter).Late(); late != 5 || dropped != 3 || s.(eventtime.Assigner).Assigned().Step != "clock" {
			t.Errorf("%s: %d late, %d dropped, event time %+v", name, late, dropped, s.(eventtime.Assigner).Assigned())
		}

		plain := wrap(spout.Func(func() spout.Spout { return only{spout.Slice("a").New()} })).New()
		plain.(spout.Pacer).Hurry(true)
		plain.(spout.Acker).Ack(1)
		plain.(spout.Acker).Fail(1)
		plain.(contract.Composed).Unsaved(func(string, any) { t.Errorf("%s: a spout without steps has one", name) })
		if late, _ := plain.(bolt.LateCounter).Late(); late != 0 || plain.(eventtime.Assigner).Assigned() != nil {
			t.Errorf("%s: a spout without event time has %d late tuples, or assigns one", name, late)
		}
		step, _ = plain.(interface{ Culprit() (step, tuple string) }).Culprit()
		if err := plain.(io.Closer).Close(); err != nil || step != "" {
			t.Errorf("%s: a spout with no other methods: %v, step %q", name, err, step)
		}
	}
}

// only is a spout without any other method.
type only struct{ spout.Spout }
