package workerchan

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
)

// Config holds the two ways of messages.
type Config struct {
	// Memory carries messages between the tasks of this process.
	Memory channel.Transport
	// Network carries messages to and from other processes. It must not deliver those that were sent through it.
	Network channel.Transport
	// Mirror reports whether frames from one task of this process to another are published as well. It is called for each such frame, on
	// the sender's goroutine. Nil: never.
	Mirror func(from, to msgid.Alias) bool
}

// Stats counts the frames from task to task of this process.
type Stats struct {
	Local     uint64 // all
	Contested uint64 // those that were published as well, since their target had a rival
}

// A Transport carries the messages of one topology in one process. Make it with New. Its methods may be called from several goroutines.
type Transport struct {
	cfg              Config
	local, contested atomic.Uint64

	mu      sync.RWMutex
	members map[msgid.Alias][]*endpoint // in the order in which they have joined
}

// New returns a transport over the two of cfg, which it closes when it is closed.
func New(cfg Config) *Transport {
	return &Transport{cfg: cfg, members: map[msgid.Alias][]*endpoint{}}
}

// Join implements channel.Transport.
func (t *Transport) Join(self msgid.Alias, deliver func(channel.Message)) (_ channel.Endpoint, err error) {
	e := &endpoint{t: t, self: self, deliver: deliver}
	if e.network, err = t.cfg.Network.Join(self, e.takeRemote); err != nil {
		return nil, err
	}
	if e.memory, err = t.cfg.Memory.Join(self, e.take); err != nil {
		return nil, errors.Join(err, e.network.Leave())
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.members[self] = append(t.members[self], e)
	return e, nil
}

// MaxPayload implements channel.Transport.
func (t *Transport) MaxPayload() int {
	return min(t.cfg.Memory.MaxPayload(), t.cfg.Network.MaxPayload())
}

// Stats returns the counters so far.
func (t *Transport) Stats() Stats { return Stats{t.local.Load(), t.contested.Load()} }

// Close implements channel.Transport.
func (t *Transport) Close() error { return errors.Join(t.cfg.Network.Close(), t.cfg.Memory.Close()) }

// member returns the newest endpoint of an alias in this process, or nil.
func (t *Transport) member(alias msgid.Alias) *endpoint {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if all := t.members[alias]; len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// An endpoint is a task's place in both transports.
type endpoint struct {
	t               *Transport
	self            msgid.Alias
	memory, network channel.Endpoint
	own, elsewhere  incarnation // in the signals that it has sent, and in those of its alias that came over the network

	delivering [channel.Kinds]sync.Mutex // the two transports take turns
	deliver    func(channel.Message)
}

// Send implements channel.Endpoint.
func (e *endpoint) Send(kind channel.Kind, to msgid.Alias, payload []byte) error {
	return e.send(channel.Endpoint.Send, kind, to, payload)
}

// Lend implements transport.Lender.
func (e *endpoint) Lend(kind channel.Kind, to msgid.Alias, payload []byte) error {
	return e.send(transport.Lend, kind, to, payload)
}

// A way passes a message to an endpoint.
type way func(channel.Endpoint, channel.Kind, msgid.Alias, []byte) error

func (e *endpoint) send(local way, kind channel.Kind, to msgid.Alias, payload []byte) error {
	if e.own.Load() == 0 {
		e.own.learn(payload)
	}
	if target := e.t.member(to); target != nil {
		if err := local(e.memory, kind, to, payload); err != nil {
			return err
		}
		if channel.IsFrame(payload) && !e.publishes(target) {
			return nil
		}
	}
	return e.network.Send(kind, to, payload)
}

// publishes counts a frame for a task of this process, and reports whether the network must carry it too (M3, M4).
func (e *endpoint) publishes(target *endpoint) bool {
	e.t.local.Add(1)
	if rival := target.elsewhere.Load(); rival != 0 && rival >= target.own.Load() {
		e.t.contested.Add(1)
		return true
	}
	return e.t.cfg.Mirror != nil && e.t.cfg.Mirror(e.self, target.self)
}

// takeRemote notes a rival before the task sees its signal, so that the answer reaches the rival.
func (e *endpoint) takeRemote(m channel.Message) {
	if twin := e.t.member(m.From); twin != nil {
		twin.elsewhere.learn(m.Payload)
	}
	e.take(m)
}

func (e *endpoint) take(m channel.Message) {
	e.delivering[m.Kind].Lock()
	defer e.delivering[m.Kind].Unlock()
	e.deliver(m)
}

// Leave implements channel.Endpoint.
func (e *endpoint) Leave() error {
	e.t.mu.Lock()
	e.t.members[e.self] = slices.DeleteFunc(e.t.members[e.self], func(other *endpoint) bool { return other == e })
	e.t.mu.Unlock()
	return errors.Join(e.network.Leave(), e.memory.Leave())
}

// An incarnation is the highest one that some signals have named as their sender; 0 before the first.
type incarnation struct{ atomic.Uint64 }

// learn reads a message, which may be anything.
func (i *incarnation) learn(payload []byte) {
	if !channel.IsSignal(payload) {
		return
	}
	s, err := channel.DecodeSignal(payload)
	if err != nil {
		return
	}
	for known := i.Load(); known < uint64(s.Incarnation); known = i.Load() {
		i.CompareAndSwap(known, uint64(s.Incarnation))
	}
}
