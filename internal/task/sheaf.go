package task

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// A bolt with many channels writes their items to one transport.Sheaf, and deals them out when a frame is due
// (docs/design/flow-control.md). The frames are the same as without it. An open frame then consists of the items in
// its builder, followed by those in the sheaf. A spout has none: it runs long enough for its builders to stay in the
// processor's cache.

// A LendEnv is an Env that can pass a frame to a task of the same process without a copy.
type LendEnv interface {
	// Lend is Send on channel.Data, for a frame whose bytes will never change.
	Lend(to msgid.Alias, frame []byte)
}

// isWide reports whether a task has so many channels that a sheaf pays.
func (cfg *Config) isWide(t *topology.Task) bool {
	return len(t.Out) >= cfg.Wide && t.Operator.Spout == nil
}

// lends reports whether a task lends a frame. Those of a sheaf wait for their targets by the thousand. They are never
// recycled, and the strategies that are exactly once publish no buffers of their own.
func (cfg *Config) lends(sender *topology.Task, frame []byte) bool {
	return cfg.isWide(sender) && cfg.Plan.Strategy.ExactlyOnce && !transport.Pooled(frame)
}

// publish sends a frame, or lends it.
func (l *loop) publish(to msgid.Alias, frame []byte) {
	if env, ok := l.env.(LendEnv); ok && l.outputs.sheaf != nil && l.cfg.lends(l.cfg.Task, frame) {
		env.Lend(to, frame)
		return
	}
	l.env.Send(channel.Data, to, frame)
}

// owned returns a received frame, or a copy if it may be lent: an operator may change the bytes of its tuples.
func (l *loop) owned(frame []byte) []byte {
	ch := l.cfg.Plan.Channel(transport.ChannelOf(frame))
	if ch != nil && l.cfg.lends(ch.Source, frame) {
		return transport.Copy(frame)
	}
	return frame
}

// useSheaf gives the outputs a sheaf, unless the output of a call may have to be taken back.
func (o *outputs) useSheaf() {
	if o.undo || len(o.channels) > transport.SheafChannels {
		return
	}
	o.sheaf = transport.NewSheaf(len(o.channels))
	for i := range o.channels {
		o.builders = append(o.builders, &o.channels[i].builder)
	}
}

// putInSheaf is put, if the item belongs into the sheaf. Otherwise it leaves all items of the channel in its builder,
// and reports false.
func (o *outputs) putInSheaf(ch *outputChannel, item []byte) bool {
	if ch.busy {
		return false
	}
	number := int(ch.number)
	if !ch.builder.Fits(o.sheaf.Len(number)+len(item)) || len(item) > transport.SheafItem {
		ch.busy = true
		if o.sheaf.Items(number) > 0 {
			o.deal()
		}
		return false
	}
	if o.empty(ch) {
		ch.openedAt = o.now
		ch.builder.SetBirth(o.birth)
	}
	o.sheaf.Append(number, item)
	o.sheaf.Allow(number, ch.builder.Free())
	if !ch.opened {
		o.list(ch)
	}
	return true
}

// deal moves the items of the sheaf to their builders.
func (o *outputs) deal() {
	if o.sheaf != nil {
		o.sheaf.Deal(o.builders)
	}
}

// next returns the sequence number that the next item of a channel will get.
func (o *outputs) next(ch *outputChannel) msgid.Seq {
	if o.sheaf == nil {
		return ch.builder.Next()
	}
	return ch.builder.Next() + msgid.Seq(o.sheaf.Items(int(ch.number)))
}

// empty reports whether the open frame of a channel has no items.
func (o *outputs) empty(ch *outputChannel) bool {
	return ch.builder.Empty() && (o.sheaf == nil || o.sheaf.Items(int(ch.number)) == 0)
}

// shorten makes the open frame of a channel full at about so many items.
func (o *outputs) shorten(ch *outputChannel, items int) {
	ch.builder.Shorten(items)
	o.recheck(ch)
}

// recheck has the next item of a channel go through put.
func (o *outputs) recheck(ch *outputChannel) {
	if o.sheaf != nil {
		o.sheaf.Allow(int(ch.number), 0)
	}
}
