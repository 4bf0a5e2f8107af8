package sim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport/bundlechan"
	"github.com/askback/askback/msgid"
)

// WithBundles returns the scenario with workers that bundle their messages, if its strategy is the
// one under which those of a cluster do.
func (s Scenario) WithBundles() Scenario {
	if s.Strategy == "backtrack" {
		s.Settings.Memory = true
		s.Settings.Bundles = []int{1, 10, 30, 100}[rand.New(rand.NewPCG(s.Seed, 131)).IntN(4)]
	}
	return s
}

// A bundling is what package bundlechan needs around it: a clock, and someone who tells each worker
// where the tasks are. It ends with its network. Without bundles it is nil, and draws no chance.
type bundling struct {
	w        *World
	workers  []*bundlechan.Transport
	timeouts []*timeout                       // that are set
	arrives  func(*instance, channel.Message) // sees each message before its task does, for tests
}

func newBundling(w *World) *bundling {
	if w.scenario.Settings.Bundles == 0 {
		return nil
	}
	for i := range w.place {
		w.place[i] = w.places.IntN(workers)
	}
	return &bundling{w: w}
}

// over returns the transport of the next worker.
func (b *bundling) over(network, gates channel.Transport) channel.Transport {
	t := bundlechan.New(bundlechan.Config{
		Network: network, Clock: b,
		Gate: func(self msgid.Alias, deliver func(channel.Message)) (channel.Endpoint, error) {
			return gates.Join(self, func(m channel.Message) {
				if m.Kind == channel.Data {
					b.w.result.Bundles++
				}
				b.w.log(line{what: "bundle " + m.Kind.String(), who: self, to: m.From, a: uint64(len(m.Payload))})
				deliver(m)
			})
		},
		// A tap comes and goes.
		Alone: func(_, _ msgid.Alias) bool { return b.w.faulty && b.w.has(Reorder) && b.w.chance(20) },
	})
	b.workers = append(b.workers, t)
	b.tell(len(b.workers) - 1)
	return t
}

// tell gives a worker the present placement.
func (b *bundling) tell(worker int) {
	tasks := make([][]msgid.Alias, workers)
	for number, at := range b.w.place {
		tasks[at] = append(tasks[at], b.w.plan.Tasks[number].Alias)
	}
	b.workers[worker].Place(tasks, tasks[worker])
}

// assign returns the worker of a new incarnation: the one that chance has drawn, or the task's last.
// Some must stay, since each move ends bundling for a while. So must one that has stalled until it
// was superseded: a placement follows the newest incarnation.
func (b *bundling) assign(in *instance, drawn int) int {
	if b == nil {
		return drawn
	}
	w, t := b.w, in.task
	if last := w.slots[t.Number].last; last <= w.above+1 || in.inc < last || w.places.IntN(3) == 0 {
		return w.place[t.Number]
	}
	w.place[t.Number] = drawn
	b.tell(drawn)
	for worker := range b.workers {
		b.AfterFunc(time.Duration(w.places.IntN(30))*b.tick(), func() { b.tell(worker) })
	}
	return drawn
}

// step fires the timeouts that are due, and has tasks take their messages. It reports whether there
// were any. Messages wait in an inbox, as in production: a task may be paused while its worker's
// gate is not, and one that fails must not leave the transport from within a delivery.
func (b *bundling) step() (some bool) {
	if b == nil {
		return false
	}
	for _, a := range slices.Clone(b.timeouts) {
		if a.at <= b.w.now && a.Stop() {
			a.f()
			some = true
		}
	}
	for _, in := range b.w.alive {
		for len(in.inbox) > 0 && !in.paused && !in.dead {
			m := in.inbox[0]
			if in.inbox, some = in.inbox[1:], true; b.arrives != nil {
				b.arrives(in, m)
			}
			in.receive(m)
		}
	}
	return some
}

// wake returns when the next timeout is due; 0: never.
func (b *bundling) wake() uint64 {
	if b == nil || len(b.timeouts) == 0 {
		return 0
	}
	return max(1, slices.MinFunc(b.timeouts, func(x, y *timeout) int { return cmp.Compare(x.at, y.at) }).at)
}

// tick returns how long a millisecond of the world is on the clock.
func (b *bundling) tick() time.Duration {
	return time.Duration(b.w.scenario.Settings.Bundles) * time.Millisecond
}

// Now implements bundlechan.Clock.
func (b *bundling) Now() time.Duration { return time.Duration(b.w.now) * b.tick() }

// AfterFunc implements bundlechan.Clock.
func (b *bundling) AfterFunc(d time.Duration, f func()) bundlechan.Timer {
	a := &timeout{of: b, f: f}
	a.Reset(d)
	return a
}

// A timeout is a bundlechan.Timer.
type timeout struct {
	of *bundling
	at uint64 // ms of the world's time
	f  func()
}

func (a *timeout) Reset(d time.Duration) bool {
	b, was := a.of, a.Stop()
	a.at, b.timeouts = b.w.now+uint64((d+b.tick()-1)/b.tick()), append(b.timeouts, a)
	return was
}

func (a *timeout) Stop() bool {
	i := slices.Index(a.of.timeouts, a)
	if i >= 0 {
		a.of.timeouts = slices.Delete(a.of.timeouts, i, i+1)
	}
	return i >= 0
}
