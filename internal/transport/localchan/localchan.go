package localchan

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
)

// A Transport carries the messages of one topology, all of whose tasks are in this process. Make it with New. Its methods may be
// called from several goroutines.
type Transport struct {
	maxPayload int
	meter      transport.Meter

	// Those who have joined. Senders read it without a lock, so it is replaced, and never changed.
	members atomic.Pointer[map[msgid.Alias][]*endpoint]
	mu      sync.Mutex // of those who replace it
	closed  bool
}

// New returns a transport that carries messages of at most maxPayload bytes.
func New(maxPayload int) *Transport {
	t := &Transport{maxPayload: maxPayload}
	t.members.Store(&map[msgid.Alias][]*endpoint{})
	return t
}

// Join implements channel.Transport.
func (t *Transport) Join(self msgid.Alias, deliver func(channel.Message)) (channel.Endpoint, error) {
	if err := transport.CheckAddress(self); err != nil {
		return nil, fmt.Errorf("join: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, fmt.Errorf("join %s: %w", self, channel.ErrClosed)
	}
	e := &endpoint{t: t, self: self, deliver: deliver}
	t.change(self, func(all []*endpoint) []*endpoint { return append(all, e) })
	return e, nil
}

// change replaces the endpoints of an alias.
func (t *Transport) change(alias msgid.Alias, to func([]*endpoint) []*endpoint) {
	members := maps.Clone(*t.members.Load())
	members[alias] = to(slices.Clone(members[alias]))
	t.members.Store(&members)
}

// MaxPayload implements channel.Transport.
func (t *Transport) MaxPayload() int { return t.maxPayload }

// Traffic returns what was sent and delivered so far, by channel.Kind.
func (t *Transport) Traffic() [channel.Kinds]transport.Traffic { return t.meter.Traffic() }

// Close implements channel.Transport.
func (t *Transport) Close() error {
	t.mu.Lock()
	t.closed = true
	members := *t.members.Swap(&map[msgid.Alias][]*endpoint{})
	t.mu.Unlock()
	for _, endpoints := range members {
		for _, e := range endpoints {
			e.end()
		}
	}
	return nil
}

// An endpoint is a task's place.
type endpoint struct {
	t       *Transport
	self    msgid.Alias
	deliver func(channel.Message)

	mu   sync.Mutex // held while delivering: so one message comes at a time, and end can wait for it
	left atomic.Bool
}

// Send implements channel.Endpoint.
func (e *endpoint) Send(kind channel.Kind, to msgid.Alias, payload []byte) error {
	return e.send(kind, to, payload, false)
}

// Lend implements transport.Lender.
func (e *endpoint) Lend(kind channel.Kind, to msgid.Alias, payload []byte) error {
	return e.send(kind, to, payload, true)
}

func (e *endpoint) send(kind channel.Kind, to msgid.Alias, payload []byte, lent bool) error {
	targets := (*e.t.members.Load())[to]
	if err := transport.CheckMessage(e.left.Load(), kind, payload, e.t.maxPayload); err != nil {
		return fmt.Errorf("send %s %s>%s: %w", kind, e.self, to, err)
	}
	if len(targets) == 0 { // lost, if anybody could ever have that alias
		return transport.CheckAddress(to)
	}
	e.t.meter.Sent(kind, len(payload))
	for _, target := range targets {
		m := channel.Message{Kind: kind, From: e.self, Payload: payload}
		if !lent {
			m.Payload = transport.Copy(payload)
		}
		target.take(m)
	}
	return nil
}

func (e *endpoint) take(m channel.Message) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.left.Load() {
		return
	}
	e.t.meter.Received(m.Kind, len(m.Payload))
	e.deliver(m)
}

// Leave implements channel.Endpoint.
func (e *endpoint) Leave() error {
	e.t.mu.Lock()
	if !e.t.closed {
		e.t.change(e.self, func(all []*endpoint) []*endpoint {
			return slices.DeleteFunc(all, func(other *endpoint) bool { return other == e })
		})
	}
	e.t.mu.Unlock()
	e.end()
	return nil
}

// end returns when deliver is not called any more.
func (e *endpoint) end() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.left.Store(true)
}
