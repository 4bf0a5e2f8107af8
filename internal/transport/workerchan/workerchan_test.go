package workerchan_test

import (
	"testing"

	"github.com/nats-io/nats.go"
	"go.uber.org/goleak"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/internal/transport/channeltest"
	"github.com/askback/askback/internal/transport/localchan"
	"github.com/askback/askback/internal/transport/memchan"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/internal/transport/workerchan"
	"github.com/askback/askback/msgid"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestConformance(t *testing.T) {
	channeltest.Run(t, func(t *testing.T) channeltest.Network {
		server, err := embed.Start(embed.Options{Listen: "127.0.0.1:0", MaxPayload: 1 << 19})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = server.Stop() })
		return channeltest.Network{Dial: func(prefix, topology string) (channel.Transport, error) {
			network, err := natschan.Dial(natschan.Config{Prefix: prefix, Topology: topology, URL: server.URL(), MaxMessage: 3 << 20, Options: []nats.Option{nats.NoEcho()}})
			if err != nil {
				return nil, err
			}
			return workerchan.New(workerchan.Config{Memory: localchan.New(network.MaxPayload()), Network: network}), nil
		}}
	})
}

var split, count = msgid.Alias{Operator: "split"}, msgid.Alias{Operator: "count"}

// A scene has split and count in one process, and another count elsewhere.
type scene struct {
	*testing.T
	net                 *memchan.Transport
	worker              *workerchan.Transport
	mirror              bool
	source, here, there channel.Endpoint
	gotHere, gotThere   int
	onSignal            func() // called when split receives something
}

func newScene(t *testing.T) *scene {
	s := &scene{T: t, net: memchan.New(memchan.Config{}), onSignal: func() {}}
	s.worker = workerchan.New(workerchan.Config{
		Memory: localchan.New(1 << 20), Network: s.net.Between(1),
		Mirror: func(from, to msgid.Alias) bool { return s.mirror && from == split && to == count },
	})
	s.source = s.join(s.worker, split, func() { s.onSignal() })
	s.here = s.join(s.worker, count, func() { s.gotHere++ })
	s.there = s.join(s.net.Between(2), count, func() { s.gotThere++ })
	return s
}

func (s *scene) join(t channel.Transport, self msgid.Alias, got func()) channel.Endpoint {
	e, err := t.Join(self, func(channel.Message) { got() })
	if err != nil {
		s.Fatal(err)
	}
	return e
}

func (s *scene) send(from channel.Endpoint, kind channel.Kind, to msgid.Alias, payload []byte) {
	if err := from.Send(kind, to, payload); err != nil {
		s.Fatal(err)
	}
	s.net.Drain()
}

func (s *scene) greet(from channel.Endpoint, i msgid.Incarnation) {
	s.send(from, channel.Control, split, (&channel.Signal{Kind: channel.Hello, Incarnation: i}).AppendBinary(nil))
}

// expect has split send a message, and checks how often each count gets it.
func (s *scene) expect(what string, payload []byte, here, there int) {
	s.Helper()
	s.gotHere, s.gotThere = 0, 0
	if s.send(s.source, channel.Data, count, payload); s.gotHere != here || s.gotThere != there {
		s.Errorf("%s arrived %d times in the process and %d times elsewhere, want %d and %d", what, s.gotHere, s.gotThere, here, there)
	}
}

func frame() []byte {
	b := transport.NewBuilder(1, 1, 1, 1, 0, 1<<10)
	b.Append([]byte{0x90})
	return b.Seal().Raw
}

func TestFramesStayInMemory(t *testing.T) {
	s := newScene(t)
	s.expect("a frame", frame(), 1, 0)
	s.expect("a mark", (&channel.Signal{Kind: channel.Mark, Incarnation: 1}).AppendBinary(nil), 1, 1)
	s.mirror = true
	s.expect("a mirrored frame", frame(), 1, 1)
	s.mirror = false
	s.expect("a frame after the mirror", frame(), 1, 0)
	if err := s.here.Leave(); err != nil {
		t.Fatal(err)
	}
	s.expect("a frame for a task that has moved", frame(), 0, 1)
	if got := s.worker.Stats(); got != (workerchan.Stats{Local: 3}) {
		t.Errorf("counted %+v", got)
	}
}

func TestRival(t *testing.T) {
	s := newScene(t)
	s.greet(s.here, 5)
	s.greet(s.there, 4)
	s.expect("a frame after a late signal of a predecessor", frame(), 1, 0)

	s.onSignal = func() { s.expect("the answer to a successor's greeting", frame(), 1, 1) }
	s.greet(s.there, 6)
	s.onSignal = func() {}
	s.greet(s.here, 5)
	s.greet(s.there, 4)
	s.expect("a frame after more signals of older incarnations", frame(), 1, 1)

	next := s.join(s.worker, count, func() { s.gotHere++ })
	s.greet(next, 7)
	s.greet(s.there, 6)
	s.expect("a frame for a task that has come back", frame(), 2, 0)
	s.greet(s.there, 7) // the log was lost, and has given a number twice
	s.expect("a frame for two equal incarnations", frame(), 2, 1)
	if got := s.worker.Stats(); got != (workerchan.Stats{Local: 5, Contested: 3}) {
		t.Errorf("counted %+v", got)
	}
}
