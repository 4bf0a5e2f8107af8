package sim

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport/memchan"
	"github.com/askback/askback/internal/transport/workerchan"
	"github.com/askback/askback/msgid"
)

// A process is the transport of one place, as a worker has it. Its memory is a part of the simulated network, so the schedule chooses when a
// task takes a message from its inbox, and faults hit that way too.
type process struct {
	*workerchan.Transport
	joined inlets // of the task that joins
}

func newProcess(net *memchan.Transport, number int, b *bundling) *process {
	p := &process{}
	var network channel.Transport = noted{net.Between(number), &p.joined}
	if b != nil {
		network = b.over(network, net.Gates(number))
	}
	p.Transport = workerchan.New(workerchan.Config{Memory: noted{net.Within(number), &p.joined}, Network: network})
	return p
}

// countFrames adds the frames of the processes to the result, when the processes end.
func (w *World) countFrames() {
	for _, p := range w.processes {
		if p != nil {
			frames := p.Stats()
			w.result.Local += frames.Local
			w.result.Contested += frames.Contested
		}
	}
}

// join attaches an incarnation to the network, in its place.
func (w *World) join(in *instance) (err error) {
	p := w.processes[w.place[in.task.Number]]
	if p == nil {
		in.endpoint, err = noted{w.net, &in.inlets}.Join(in.task.Alias, in.receive)
		return err
	}
	receive := in.receive
	if w.bundling != nil {
		receive = func(m channel.Message) { in.inbox = append(in.inbox, m) }
	}
	in.endpoint, err = p.Join(in.task.Alias, receive)
	in.inlets, p.joined = p.joined, nil
	return err
}

// inlets are the endpoints of an incarnation in the simulated network.
type inlets []*memchan.Endpoint

// pause stops an incarnation and its messages, or lets them go on.
func (in *instance) pause(on bool) {
	in.paused = on
	for _, e := range in.inlets {
		e.SetPaused(on)
	}
}

// noted is the simulated network, or a part of it, that notes who joins.
type noted struct {
	channel.Transport
	joined *inlets
}

func (n noted) Join(self msgid.Alias, deliver func(channel.Message)) (channel.Endpoint, error) {
	e, err := n.Transport.Join(self, deliver)
	if err == nil {
		*n.joined = append(*n.joined, e.(*memchan.Endpoint))
	}
	return e, err
}
