package bundlechan

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

const (
	lease   = time.Second // B1, B6
	renewal = lease / 4   // B2
)

// A placement is who runs which tasks, and what this worker knows of the others under it.
type placement struct {
	t       *Transport
	sum     uint64
	seats   map[msgid.Alias]seat
	tasks   []seat // by number
	workers []*worker
	own     *worker

	doubt   period // B6
	tried   period // the gate is not opened again
	opening sync.Mutex
	gate    atomic.Pointer[channel.Endpoint] // nil: it is not open
	closed  atomic.Bool
}

// A seat is a task's position in the placement.
type seat struct {
	alias  msgid.Alias
	number uint64
	worker *worker
}

type worker struct {
	gate    msgid.Alias
	heard   period // B1
	greeted period // B2
	bundles [channel.Kinds]bundle
}

// A period lasts until a time of the Clock. The zero period is over.
type period struct{ end atomic.Int64 }

func (p *period) lasts(now time.Duration) bool { return int64(now) < p.end.Load() }
func (p *period) extend(to time.Duration)      { p.end.Store(int64(to)) }

func (p *placement) now() time.Duration { return p.t.cfg.Clock.Now() }

// newPlacement returns nil if the own tasks are not among those of the workers.
func newPlacement(t *Transport, workers [][]msgid.Alias, own []msgid.Alias) *placement {
	order := func(a, b msgid.Alias) int { return cmp.Or(cmp.Compare(a.Operator, b.Operator), a.Index-b.Index) }
	var sorted [][]msgid.Alias
	for _, tasks := range workers {
		if len(tasks) > 0 {
			sorted = append(sorted, slices.SortedFunc(slices.Values(tasks), order))
		}
	}
	slices.SortFunc(sorted, func(a, b []msgid.Alias) int { return order(a[0], b[0]) })
	hash := fnv.New64a()
	fmt.Fprint(hash, sorted)
	p := &placement{t: t, sum: hash.Sum64(), seats: map[msgid.Alias]seat{}}
	for _, tasks := range sorted {
		w := &worker{gate: tasks[0]}
		for kind := range w.bundles {
			w.bundles[kind] = bundle{p: p, to: w, kind: channel.Kind(kind)}
		}
		p.workers = append(p.workers, w)
		for _, alias := range tasks {
			s := seat{alias, uint64(len(p.tasks)), w}
			p.seats[alias], p.tasks = s, append(p.tasks, s)
		}
	}
	if len(own) > 0 {
		p.own = p.seats[own[0]].worker
	}
	if p.own == nil {
		return nil
	}
	return p
}

// A gateID tells which bundles a gate takes.
type gateID struct {
	sum   uint64
	alias msgid.Alias
}

func (p *placement) id() gateID { return gateID{p.sum, p.own.gate} }

// open opens the gate. If that fails, messages travel alone, and send tries again later.
func (p *placement) open() {
	p.opening.Lock()
	defer p.opening.Unlock()
	if p.gate.Load() != nil || p.closed.Load() {
		return
	}
	if gate, err := p.t.cfg.Gate(p.own.gate, p.receive); err == nil {
		if p.gate.Store(&gate); p.closed.Load() {
			p.leave()
		} else if earlier, ok := p.t.gates.Swap(p.id(), p); ok && earlier != p {
			earlier.(*placement).leave() // or both would deliver each bundle
		}
	}
}

// close sends what waits, and a bundle without a checksum, which ends those of the others (B6). The
// gate stays open for those that are on their way.
func (p *placement) close() {
	p.closed.Store(true)
	for _, w := range p.workers {
		for kind := range w.bundles {
			w.bundles[kind].flush()
		}
		if w != p.own && w.heard.lasts(p.now()) {
			p.post(channel.Control, w, []byte{0})
		}
	}
	p.t.cfg.Clock.AfterFunc(2*lease, p.leave)
}

func (p *placement) leave() {
	p.t.gates.CompareAndDelete(p.id(), p)
	if gate := p.gate.Swap(nil); gate != nil {
		_ = (*gate).Leave()
	}
}

// send adds a message to a bundle, and reports whether it has.
func (p *placement) send(kind channel.Kind, from, to msgid.Alias, payload []byte) bool {
	source, target, now := p.seats[from], p.seats[to], p.now()
	w := target.worker
	switch {
	case source.worker != p.own || w == nil:
	case p.gate.Load() == nil:
		if !p.tried.lasts(now) {
			p.tried.extend(now + reopenAfter)
			p.t.cfg.Clock.AfterFunc(0, p.open) // it ends when the network is closed, at the latest
		}
	case w.heard.lasts(now) && !p.doubt.lasts(now) && overhead+len(payload) <= p.t.limit && !p.t.cfg.Alone(from, to):
		w.bundles[kind].add(now, source.number, target.number, payload)
		return true
	default:
		w.bundles[kind].flush() // earlier messages of the channel go first
		p.greet(w, now)
	}
	return false
}

// reopenAfter is longer than a network takes to refuse a gate.
const reopenAfter = 10 * time.Second

// greet sends an empty bundle, unless the worker has just had one (B2). Data must not wait for the
// connection of control, so that takes a goroutine.
func (p *placement) greet(w *worker, now time.Duration) {
	if w != p.own && !w.greeted.lasts(now) && !p.closed.Load() {
		w.greeted.extend(now + renewal)
		p.t.cfg.Clock.AfterFunc(0, func() { p.post(channel.Control, w, binary.BigEndian.AppendUint64(nil, p.sum)) })
	}
}

// post sends a bundle. One that cannot be sent is lost, like any message.
func (p *placement) post(kind channel.Kind, w *worker, bundle []byte) {
	if gate := p.gate.Load(); gate != nil {
		w.greeted.extend(p.now() + renewal)
		_ = (*gate).Send(kind, w.gate, bundle)
	}
}

// receive delivers the messages of a bundle, up to the first that is damaged or not its sender's (B4).
func (p *placement) receive(m channel.Message) {
	w, now := p.seats[m.From].worker, p.now()
	if w == nil || w.gate != m.From || len(m.Payload) < sumSize || binary.BigEndian.Uint64(m.Payload) != p.sum {
		p.doubt.extend(now + lease)
		return
	}
	w.heard.extend(now + lease)
	p.own.heard.extend(now + lease)
	rest := m.Payload[sumSize:]
	if len(rest) > 0 {
		p.greet(w, now)
	}
	for len(rest) > 0 {
		from, to, payload, ok := cut(&rest)
		if !ok || max(from, to) >= uint64(len(p.tasks)) || p.tasks[from].worker != w {
			return
		}
		p.t.deliver(m.Kind, p.tasks[from].alias, p.tasks[to].alias, payload)
	}
}
