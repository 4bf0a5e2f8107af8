package bundlechan

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
)

// Config holds the two ways of messages. Neither may deliver what this process has sent.
type Config struct {
	// Network carries single messages.
	Network channel.Transport
	// Gate joins a second network with the same limits, which carries bundles.
	Gate func(self msgid.Alias, deliver func(channel.Message)) (channel.Endpoint, error)
	// Alone reports whether the messages from one task to another must not be bundled now.
	Alone func(from, to msgid.Alias) bool
	// Clock is the package's only source of time and of goroutines. Default: the system's.
	Clock Clock
}

// A Clock is as package time.
type Clock interface {
	Now() time.Duration // since any fixed moment in the past
	AfterFunc(d time.Duration, f func()) Timer
}

// A Timer is as a *time.Timer.
type Timer interface {
	Reset(time.Duration) bool
	Stop() bool
}

type systemClock struct{ began time.Time }

func (c systemClock) Now() time.Duration                      { return time.Since(c.began) }
func (systemClock) AfterFunc(d time.Duration, f func()) Timer { return time.AfterFunc(d, f) }

// A Transport carries the messages of one worker. It bundles none before Place. Its methods may be
// called from several goroutines.
type Transport struct {
	cfg    Config
	limit  int                       // of a message, in bytes
	placed atomic.Pointer[placement] // nil: none
	gates  sync.Map                  // of *placement, by gateID: those whose gate is open

	mu      sync.RWMutex
	members map[msgid.Alias][]*endpoint // the lists are never changed
}

// New returns a transport that closes cfg.Network when it is closed.
func New(cfg Config) *Transport {
	if cfg.Clock == nil {
		cfg.Clock = systemClock{time.Now()}
	}
	return &Transport{cfg: cfg, limit: cfg.Network.MaxPayload(), members: map[msgid.Alias][]*endpoint{}}
}

// Place sets the tasks of all workers, in any order, and those of this one.
// Calls of Place and Close must not overlap.
func (t *Transport) Place(workers [][]msgid.Alias, own []msgid.Alias) {
	old, p := t.placed.Load(), newPlacement(t, workers, own)
	if old != nil && p != nil && old.id() == p.id() {
		return
	}
	if t.placed.Store(p); old != nil {
		old.close()
	}
}

// Join implements channel.Transport.
func (t *Transport) Join(self msgid.Alias, deliver func(channel.Message)) (_ channel.Endpoint, err error) {
	e := &endpoint{t: t, self: self, deliver: deliver}
	if e.network, err = t.cfg.Network.Join(self, e.takeSingle); err != nil {
		return nil, err
	}
	if p := t.placed.Load(); p != nil {
		p.open() // others may not have noticed that this is a new process, and answer in bundles
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.members[self] = append(slices.Clip(t.members[self]), e)
	return e, nil
}

// MaxPayload implements channel.Transport.
func (t *Transport) MaxPayload() int { return t.cfg.Network.MaxPayload() }

// Close implements channel.Transport.
func (t *Transport) Close() error {
	t.Place(nil, nil)
	return t.cfg.Network.Close()
}

// deliver gives each endpoint of a task its own copy of a message.
func (t *Transport) deliver(kind channel.Kind, from, to msgid.Alias, payload []byte) {
	t.mu.RLock()
	all := t.members[to]
	t.mu.RUnlock()
	for _, e := range all {
		e.take(channel.Message{Kind: kind, From: from, Payload: transport.Copy(payload)})
	}
}

// An endpoint is a task's place.
type endpoint struct {
	t       *Transport
	self    msgid.Alias
	network channel.Endpoint
	left    atomic.Bool

	delivering sync.Mutex // the two ways take turns
	deliver    func(channel.Message)
}

// Send implements channel.Endpoint.
func (e *endpoint) Send(kind channel.Kind, to msgid.Alias, payload []byte) error {
	p := e.t.placed.Load()
	if p != nil && (kind == channel.Data || kind == channel.Control) && !e.left.Load() && p.send(kind, e.self, to, payload) {
		return nil
	}
	return e.network.Send(kind, to, payload)
}

func (e *endpoint) takeSingle(m channel.Message) {
	if p := e.t.placed.Load(); p != nil && p.seats[m.From].worker == p.own {
		p.doubt.extend(p.now() + lease)
	}
	e.take(m)
}

func (e *endpoint) take(m channel.Message) {
	e.delivering.Lock()
	defer e.delivering.Unlock()
	if !e.left.Load() {
		e.deliver(m)
	}
}

// Leave implements channel.Endpoint.
func (e *endpoint) Leave() error {
	e.t.mu.Lock()
	e.t.members[e.self] = slices.DeleteFunc(slices.Clone(e.t.members[e.self]), func(other *endpoint) bool { return other == e })
	e.t.mu.Unlock()
	e.delivering.Lock()
	e.left.Store(true)
	e.delivering.Unlock()
	return e.network.Leave()
}
