package executor

import (
	"testing"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/task/linger"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

func TestGauge(t *testing.T) {
	g := gauge{linger: linger.New()}
	expect := func(when string, want task.Load) {
		t.Helper()
		if got := g.load(0); got != want {
			t.Errorf("%s: %+v, want %+v", when, got, want)
		}
	}
	appends := func(n int, took time.Duration) {
		for range n {
			g.appended(took)
		}
	}
	appends(40, 250*time.Microsecond)
	expect("a log that is slow from the start", task.Load{Append: 10})
	appends(200, 50*time.Microsecond)
	appends(100, time.Millisecond)
	appends(3, time.Second)
	expect("a quick log that has stalled", task.Load{})
	appends(1000, 250*time.Microsecond)
	expect("a log that has become slower", task.Load{Append: 10})
	appends(1, 150*time.Microsecond)
	appends(100, time.Millisecond)
	expect("a slow log with one quick append", task.Load{Append: 25})
	g.most = time.Millisecond
	expect("with MaxLinger", task.Load{Append: 1})
	g.most = 0
	appends(1, 50*time.Microsecond)
	g.look(period)
	expect("no time to spare", task.Load{Append: 25, Pressed: true})
	g.spare = period / 2
	g.look(2 * period)
	expect("half of the time", task.Load{})
}

// Tasks of one operator append at the same moments, whenever they began. The next operator follows soon.
func TestCommonMoments(t *testing.T) {
	first := time.Unix(1_700_000_000, 0)
	next := func(began time.Duration, depth int64) time.Duration {
		g := gauge{linger: linger.New(), pressed: true, depth: depth}
		zero, load := g.begin(first.Add(began)), g.load(0)
		now := recovery.Tick(first.Add(time.Minute).Sub(zero).Milliseconds())
		at := recovery.Pace{Append: load.Append, Phase: load.Phase}.After(now)
		return zero.Add(time.Duration(at)*time.Millisecond).Sub(first) - time.Minute
	}
	for _, began := range []time.Duration{0, 1, 999 * time.Microsecond, 7300 * time.Microsecond, 41*time.Second + 13*time.Millisecond} {
		for depth, want := range []time.Duration{25, 6, 12, 18, 24, 5} {
			if got := next(began, int64(depth)); got != want*time.Millisecond {
				t.Errorf("begun at %v, at depth %d: the moment is in %v, want %d ms", began, depth, got, want)
			}
		}
	}
}

func TestDepth(t *testing.T) {
	source, system := &topology.Operator{Spout: spout.Func(nil)}, &topology.Operator{System: true}
	step := &topology.Operator{Inputs: []*topology.Edge{{From: system}, {From: source}}}
	join := &topology.Operator{Inputs: []*topology.Edge{{From: source}, {From: step}}}
	source.Inputs, system.Inputs = []*topology.Edge{{From: system}}, []*topology.Edge{{From: join}}
	for want, o := range []*topology.Operator{source, step, join, system} {
		if got := depth(o, map[*topology.Operator]int64{}); got != int64(want) {
			t.Errorf("depth %d, want %d", got, want)
		}
	}
}

// Spouts that fall asleep at different times wake together.
func TestBriskPause(t *testing.T) {
	moment := time.Unix(1_700_000_000, 0)
	for _, before := range []time.Duration{1, briskEvery / 3, briskEvery} {
		if got := briskPause(moment.Add(-before)); got != before {
			t.Errorf("%v before a moment, the pause is %v", before, got)
		}
	}
}

// Nothing that a recovery or the log waits for lies in a dozing inbox.
func TestDoze(t *testing.T) {
	signal := func(kind channel.SignalKind) letter {
		return letter{message: channel.Message{Kind: channel.Control, Payload: (&channel.Signal{Kind: kind}).AppendBinary(nil)}}
	}
	frame := func(kind channel.Kind, size int) letter {
		return letter{message: channel.Message{Kind: kind, Payload: make([]byte, size)}}
	}
	for name, urgent := range map[string]letter{
		"ASK": signal(channel.Ask), "hello": signal(channel.Hello), "replay": frame(channel.Replay, 100),
		"much input": frame(channel.Data, dozeBytes), "answer": {call: (*task.Core).Err},
	} {
		b := newInbox()
		b.doze()
		b.deliver(frame(channel.Data, 100).message)
		if b.deliver(signal(channel.Ack).message); len(b.notify) > 0 {
			t.Fatal("a frame and an ACK wake the task")
		}
		if urgent.call != nil {
			b.post(urgent.call)
		} else {
			b.deliver(urgent.message)
		}
		if len(b.notify) == 0 || len(b.take(nil)) != 3 {
			t.Errorf("%s does not wake the task with all three letters", name)
		}
	}
}
