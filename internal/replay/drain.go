package replay

import (
	"math"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

// A drain stands for a task that does not run: it takes all that its sources send, and reports it as stable, so that none of them waits
// for it or retains anything.
type drain struct {
	endpoint channel.Endpoint
	ready    chan struct{} // closed when endpoint is set
}

// newDrain has a drain join under the alias of a task.
func newDrain(t channel.Transport, alias msgid.Alias) error {
	d := &drain{ready: make(chan struct{})}
	var err error
	d.endpoint, err = t.Join(alias, d.take)
	close(d.ready)
	return err
}

// incarnation is above any that the sources have known.
const incarnation = msgid.Incarnation(math.MaxUint32)

func (d *drain) take(m channel.Message) {
	<-d.ready
	if d.endpoint == nil {
		return
	}
	if !channel.IsSignal(m.Payload) {
		if f, err := channel.Decode(m.Payload); err == nil {
			d.answer(m.From, channel.Ack, f.Plan, f.Channel, f.Last())
		}
		return
	}
	s, err := channel.DecodeSignal(m.Payload)
	if err != nil || s.Kind != channel.Mark {
		return
	}
	if s.Flags&channel.Greet != 0 { // an ACK would be compared with what the source emits, and a drain knows no checksum
		d.answer(m.From, channel.Hello, s.Plan, s.Channel, s.Seq)
	}
	d.answer(m.From, channel.Ack, s.Plan, s.Channel, s.Seq)
}

func (d *drain) answer(source msgid.Alias, kind channel.SignalKind, plan uint64, number uint32, at msgid.Seq) {
	s := channel.Signal{Kind: kind, Plan: plan, Channel: number, Incarnation: incarnation, Seq: at, Have: at, Consumed: at}
	_ = d.endpoint.Send(channel.Control, source, s.AppendBinary(nil)) // it fails only when the replay is over
}
