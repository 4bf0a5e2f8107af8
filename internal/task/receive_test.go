package task

import (
	"strings"
	"testing"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// A listener notes the messages that reach its machine.
type listener struct {
	recovery.Machine
	heard []recovery.Event
}

func (l *listener) Step(ev recovery.Event, do *recovery.Actions) {
	if ev.Kind == recovery.FrameReceived || ev.Kind == recovery.SignalReceived {
		l.heard = append(l.heard, ev)
	}
	l.Machine.Step(ev, do)
}

// A message reaches the machine only if it is whole, of this plan, and comes from the other end of a channel of the task; it is
// counted and dropped otherwise.
func TestReceive(t *testing.T) {
	b := topology.New("receive")
	b.Spout("a", spout.Slice("a")).Fields("text")
	b.Spout("b", spout.Slice("b")).Fields("text")
	b.Bolt("x", bolt.Func(nil)).Global("a").Global("b").Fields("text")
	b.Bolt("y", bolt.Func(nil)).Global("a").Global("x")
	plan, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	number := func(from, to string) uint32 {
		for _, c := range plan.Channels {
			if c.Source.Alias.Operator == from && c.Target.Alias.Operator == to {
				return c.Number
			}
		}
		t.Fatalf("there is no channel from %s to %s", from, to)
		return 0
	}
	frame := func(version uint64, ch uint32) []byte {
		f := transport.NewBuilder(version, ch, 1, 1, 0, 1<<10)
		f.Append([]byte{0x91, 0x01})
		return f.Seal().Raw
	}
	signal := func(version uint64, ch uint32, kind channel.SignalKind) []byte {
		s := channel.Signal{Plan: version, Channel: ch, Kind: kind, Incarnation: 1}
		return s.AppendBinary(nil)
	}
	damaged := func(raw []byte) []byte { raw[len(raw)-1] ^= 1; return raw }
	bx, xy, ay, v := number("b", "x"), number("x", "y"), number("a", "y"), plan.Version
	for name, m := range map[string]struct {
		kind    channel.Kind
		from    string
		payload []byte
		want    Counters
	}{
		"frame":                           {channel.Data, "b", frame(v, bx), Counters{}},
		"frame that is resent":            {channel.Replay, "b", frame(v, bx), Counters{}},
		"frame where signals come":        {channel.Control, "b", frame(v, bx), Counters{Foreign: 1}},
		"frame of another plan":           {channel.Data, "b", frame(v+1, bx), Counters{Foreign: 1}},
		"frame of no channel":             {channel.Data, "b", frame(v, 99), Counters{Foreign: 1}},
		"frame for another task":          {channel.Data, "a", frame(v, ay), Counters{Foreign: 1}},
		"frame under a false name":        {channel.Data, "a", frame(v, bx), Counters{Foreign: 1}},
		"frame that is damaged":           {channel.Data, "b", damaged(frame(v, bx)), Counters{Damaged: 1}},
		"mark":                            {channel.Data, "b", signal(v, bx, channel.Mark), Counters{}},
		"mark of another plan":            {channel.Data, "b", signal(v+1, bx, channel.Mark), Counters{Foreign: 1}},
		"mark of no channel":              {channel.Data, "b", signal(v, 99, channel.Mark), Counters{Foreign: 1}},
		"mark for another task":           {channel.Data, "a", signal(v, ay, channel.Mark), Counters{Foreign: 1}},
		"mark under a false name":         {channel.Data, "a", signal(v, bx, channel.Mark), Counters{Foreign: 1}},
		"mark from the target":            {channel.Data, "y", signal(v, xy, channel.Mark), Counters{Foreign: 1}},
		"acknowledgement":                 {channel.Control, "y", signal(v, xy, channel.Ack), Counters{}},
		"acknowledgement, false name":     {channel.Control, "a", signal(v, xy, channel.Ack), Counters{Foreign: 1}},
		"acknowledgement for another":     {channel.Control, "y", signal(v, ay, channel.Ack), Counters{Foreign: 1}},
		"acknowledgement from the source": {channel.Control, "b", signal(v, bx, channel.Ack), Counters{Foreign: 1}},
		"signal that is damaged":          {channel.Control, "y", damaged(signal(v, xy, channel.Ack)), Counters{Damaged: 1}},
	} {
		heard := &listener{}
		cfg := Config{Plan: plan, Task: plan.Operator("x").Tasks[0], Strategy: func(c recovery.Config, h recovery.History) (_ recovery.Machine, err error) {
			heard.Machine, err = backtrack.New(c, h)
			return heard, err
		}}
		c, err := NewCore(t.Context(), cfg, &checkpoint.History{Incarnation: 1}, &eras{})
		if err != nil {
			t.Fatal(err)
		}
		c.Start()
		c.Receive(channel.Message{Kind: m.kind, From: msgid.Alias{Operator: m.from}, Payload: m.payload})
		if got := c.Counters(); got != m.want {
			t.Errorf("%s: counted are %+v, want %+v", name, got, m.want)
		}
		if taken := len(heard.heard) == 1; taken != (m.want == Counters{}) {
			t.Errorf("%s: the machine received %+v", name, heard.heard)
		} else if taken {
			ev := heard.heard[0]
			if in := m.from == "b"; in && ev.Input != 1 || !in && ev.Output != 0 || ev.Replay != (m.kind == channel.Replay) || ev.InBand != (in && ev.Kind == recovery.SignalReceived) {
				t.Errorf("%s: the machine received %+v", name, ev)
			}
		}
	}
}

// The error of an operator that is not deterministic names the steps that were fused to it.
func TestDivergedSteps(t *testing.T) {
	same := bolt.Func(nil)
	b := topology.New("diverged")
	b.Spout("in", spout.Slice("a")).Fields("text")
	b.Bolt("chain", same).Note("fused: split, draw").Global("in").Fields("text")
	b.Bolt("plain", same).Note("a remark").Global("chain")
	plan, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	for operator, want := range map[string]string{"chain": `operator "chain" is not deterministic, in one of its steps (split, draw): `, "plain": `operator "plain" is not deterministic: `} {
		its := plan.Operator(operator)
		from := msgid.Channel{Source: msgid.Alias{Operator: operator}, Target: msgid.Alias{Operator: "plain"}}
		for _, err := range []error{&recovery.DivergedError{ID: msgid.ID{Channel: from, Seq: 7}}, &recovery.ReplayError{Alias: from.Source}} {
			c := assemble(Config{Plan: plan, Task: its.Tasks[0]})
			c.perform(&recovery.Action{Kind: recovery.Fail, Err: err})
			if c.Err() == nil || !strings.HasPrefix(c.Err().Error(), want) {
				t.Errorf("%v, want %s", c.Err(), want)
			}
		}
	}
}
