package clustersim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
)

// A World is one simulated cluster: nimbuses, hosts with supervisors and workers, users, NATS with the bucket and the task
// logs, and time. All of it runs on the goroutine that calls run; the loop of a leading nimbus is a coroutine of it.
type World struct {
	scenario Scenario
	rand     *rand.Rand
	now      time.Duration // since the world began
	events   []event       // the next one last
	links    map[[2]*node]time.Duration

	bucket   *bucket
	frozen   freeze        // the last one
	stalled  time.Duration // when a nimbus was last stopped, or had to wait for the bucket
	logs     map[cluster.Instance]*taskLog
	stores   map[core.Store]*store
	nimbuses []*nimbus
	hosts    []*host
	users    []*user
	clients  *node // of users
	pids     int
	names    int // of instances and programs, so that none is given twice

	faulty bool // faults happen
	trace  trace
	result *Result
	oracle oracle
}

// An event is something that happens at a moment.
type event struct {
	at time.Duration
	do func()
}

// newWorld makes the world of a scenario.
func newWorld(s Scenario) (*World, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	w := &World{
		scenario: s, rand: rand.New(rand.NewPCG(s.Seed, 1)), links: map[[2]*node]time.Duration{},
		logs: map[cluster.Instance]*taskLog{}, result: &Result{Scenario: s}, clients: &node{name: "users"}, pids: 100,
		stores: map[core.Store]*store{},
	}
	w.bucket = newBucket(w)
	w.oracle.init(w)
	for i := range s.Nimbuses {
		w.nimbuses = append(w.nimbuses, newNimbus(w, fmt.Sprintf("nimbus-%d", i)))
	}
	for i := range s.Hosts {
		w.hosts = append(w.hosts, newHost(w, fmt.Sprintf("host-%d", i)))
	}
	for i := range s.Users {
		w.users = append(w.users, &user{proc: proc{w: w, name: fmt.Sprintf("user-%d", i), node: w.clients}})
	}
	return w, nil
}

// at has something happen after a while, and after all that was planned for the same moment. Most
// events are due soon, so few others move: that costs less than a heap.
func (w *World) at(after time.Duration, do func()) {
	e := event{w.now + max(after, 0), do}
	i := sort.Search(len(w.events), func(i int) bool { return w.events[i].at <= e.at })
	w.events = slices.Insert(w.events, i, e)
}

// until lets events happen up to a moment, or until the run is over.
func (w *World) until(end time.Duration) {
	for len(w.events) > 0 && w.events[len(w.events)-1].at <= end && !w.result.over() {
		e := w.events[len(w.events)-1]
		w.events = w.events[:len(w.events)-1]
		w.now = e.at
		w.result.Steps++
		e.do()
	}
	if !w.result.over() {
		w.now = end
	}
}

func (w *World) has(f Faults) bool { return w.scenario.Faults&f != 0 }

// bug reports whether a bug is planted.
func (w *World) bug(b Bug) bool { return w.scenario.Bug == b }

// chance is true once in n times.
func (w *World) chance(n int) bool { return w.rand.IntN(n) == 0 }

// between returns a random duration.
func (w *World) between(least, most time.Duration) time.Duration {
	return least + time.Duration(w.rand.Int64N(int64(most-least)+1))
}

func (w *World) log(who, format string, args ...any) { w.trace.add(w.now, who, format, args...) }

// A node is one connection to NATS, or a host whose connections all go through one link.
type node struct {
	name  string
	below *node // the host
	out   cut   // what it sends
	in    cut   // what it receives

	starved starvation
}

// A starvation has the processes of a host run late for a while: by up to a quarter of the time since it began, and at most by
// mostLate.
type starvation struct{ began, until time.Duration }

const mostLate = 800 * time.Millisecond

// late returns how late a process runs that is due now.
func (w *World) late(n *node) time.Duration {
	for ; n != nil; n = n.below {
		if s := n.starved; w.now < s.until {
			most := min(mostLate, (w.now-s.began)/4)
			return w.between(most/2, most)
		}
	}
	return 0
}

// A cut of a link. A short one is not noticed: the messages arrive late. In a long one they are lost, and the connection is
// made anew at its end.
type cut struct {
	until time.Duration
	lost  bool
}

// blocked returns until when a cut holds what is sent now, and whether it is lost.
func (n *node) blocked(now time.Duration, of func(*node) cut) (until time.Duration, lost bool) {
	for ; n != nil; n = n.below {
		if c := of(n); now < c.until {
			until, lost = max(until, c.until), lost || c.lost
		}
	}
	return until, lost
}

func outOf(n *node) cut { return n.out }
func inOf(n *node) cut  { return n.in }

// connected reports whether nothing cuts a node off.
func (n *node) connected(now time.Duration) bool {
	out, _ := n.blocked(now, outOf)
	in, _ := n.blocked(now, inOf)
	return out == 0 && in == 0
}

// latency of one message.
func (w *World) latency() time.Duration {
	if w.faulty && w.has(Late) && w.chance(60) {
		return w.between(5*time.Millisecond, 1500*time.Millisecond)
	}
	return w.between(200*time.Microsecond, 3*time.Millisecond)
}

// send carries a message from one node to another; nil is NATS itself.
func (w *World) send(from, to *node, arrive func()) {
	copies := 1
	if w.faulty && w.has(Loss) && w.chance(40) {
		w.result.Lost++
		return
	}
	if to != nil && w.faulty && w.has(Duplicate) && w.chance(40) { // requests to NATS are repeated by who sends them
		copies = 2
	}
	power := w.result.PowerCuts
	for copy := range copies {
		delay := w.latency()
		if copy > 0 {
			delay = w.between(0, 2*time.Second)
		}
		until, lost := from.blocked(w.now, outOf)
		if lost {
			return
		}
		at := max(w.now, until) + delay
		if copy == 0 && (!w.faulty || !w.has(Reorder) || !w.chance(20)) { // messages of one connection arrive in their order
			pair := [2]*node{from, to}
			at = max(at, w.links[pair]+1)
			w.links[pair] = at
		}
		w.at(at-w.now, func() {
			if w.result.PowerCuts == power { // else it was lost with the servers
				w.arrive(to, arrive)
			}
		})
	}
}

// arrive delivers a message unless its receiver's link is cut.
func (w *World) arrive(to *node, do func()) {
	until, lost := to.blocked(w.now, inOf)
	switch {
	case lost:
	case until > 0:
		w.at(until-w.now+time.Millisecond, func() { w.arrive(to, do) })
	default:
		do()
	}
}

// requestTimeout is how long one request to the bucket or a log may take.
const requestTimeout = time.Second

var errNoAnswer = fmt.Errorf("%w: %w", cluster.ErrUnknown, context.DeadlineExceeded)

// call makes a request to NATS: the server does something, and answers. Without an answer in time the outcome is
// cluster.ErrUnknown. Done is called once.
func call[A any](p *proc, deadline time.Duration, do func() (A, error), done func(A, error)) {
	ask(p, deadline, true, do, done)
}

// ask is call; a request that any replica may answer needs no leader of the stream.
func ask[A any](p *proc, deadline time.Duration, leader bool, do func() (A, error), done func(A, error)) {
	w, answered, life := p.w, false, p.life
	finish := func(a A, err error) {
		if !answered {
			answered = true
			done(a, err)
		}
	}
	limit := requestTimeout
	if deadline > 0 {
		limit = min(limit, deadline)
	}
	p.after(limit, func() {
		var none A
		finish(none, errNoAnswer)
	})
	w.send(p.node, nil, func() {
		if leader && w.bucket.away() {
			return // no server leads the stream
		}
		power := w.result.PowerCuts
		w.at(w.bucket.slowness(), func() {
			if leader && w.bucket.away() || w.result.PowerCuts != power {
				return
			}
			a, err := do()
			if w.faulty && w.has(LostAnswer) && w.chance(25) {
				w.result.LostAnswers++
				if slices.ContainsFunc(w.nimbuses, func(n *nimbus) bool { return n.node == p.node }) {
					w.stalled = max(w.stalled, w.now)
				}
				return
			}
			w.send(nil, p.node, p.entryOf(life, func() { finish(a, err) }))
		})
	})
}

// A proc is a process. Events reach it while it is alive; while it is paused they wait.
type proc struct {
	w       *World
	name    string
	node    *node
	alive   bool
	life    uint64 // how often it has been started
	paused  bool
	backlog []waiting
	skew    time.Duration // of its host's wall clock
}

// clock returns the reading of its clocks.
func (p *proc) clock() time.Time { return stamp(p.w.now, p.skew) }

// left is how long it takes until a moment of its clocks.
func (p *proc) left(t time.Time) time.Duration { return t.Sub(p.clock()) }

// begin makes it alive.
func (p *proc) begin() {
	p.alive, p.paused, p.backlog = true, false, nil
	p.life++
}

// die ends it: whatever was meant for it is lost.
func (p *proc) die() { p.alive, p.paused, p.backlog = false, false, nil }

// entry returns a function that has the process do something, if it is still the same life of it.
func (p *proc) entry(do func()) func() { return p.entryOf(p.life, do) }

// A waiting is what reaches a process while it is paused.
type waiting struct {
	enter func()
	timer bool // its own, not a message
}

func (p *proc) entryOf(life uint64, do func()) func() { return p.gate(life, false, do) }

func (p *proc) gate(life uint64, timer bool, do func()) func() {
	return func() {
		switch {
		case !p.alive || p.life != life:
		case p.paused:
			p.backlog = append(p.backlog, waiting{p.gate(life, timer, do), timer})
		default:
			do()
		}
	}
}

// after has the process do something after a while.
func (p *proc) after(d time.Duration, do func()) {
	p.w.at(d+p.w.late(p.node), p.gate(p.life, true, do))
}

// pause stops the process for a while.
func (p *proc) pause(d time.Duration) {
	if !p.alive || p.paused {
		return
	}
	p.paused = true
	life := p.life
	p.w.log(p.name, "is stopped for %v", d)
	p.w.at(d, func() {
		if p.alive && p.paused && p.life == life {
			p.resume()
		}
	})
}

// resume lets it go on with whatever has come meanwhile: messages in their order, and timers, which are other goroutines,
// between them or after them.
func (p *proc) resume() {
	p.w.log(p.name, "goes on")
	all := p.backlog
	p.paused, p.backlog = false, nil
	if p.w.chance(2) {
		slices.SortStableFunc(all, func(a, b waiting) int {
			switch {
			case a.timer == b.timer:
				return 0
			case a.timer:
				return 1
			}
			return -1
		})
	}
	for _, one := range all {
		one.enter()
	}
}

// timer is an event of a process that the next one of its kind replaces.
type timer struct{ set uint64 }

// reset has the process do something after a while, in place of what it was to do.
func (t *timer) reset(p *proc, d time.Duration, do func()) {
	t.set++
	set := t.set
	p.after(d, func() {
		if t.set == set {
			do()
		}
	})
}
