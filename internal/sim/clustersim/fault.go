package clustersim

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/sim/seeds"
)

// Faults is a set of kinds of fault.
type Faults uint32

// The kinds of fault.
const (
	NimbusCrash     Faults = 1 << iota // a nimbus dies
	NimbusPause                        // a nimbus is stopped, perhaps for longer than its lease
	NimbusCut                          // a nimbus is cut off, one way or both
	WorkerCrash                        // a worker is killed
	WorkerPause                        // a worker is stopped
	WorkerCut                          // a worker's connection is cut off, one way or both
	SupervisorCrash                    // a supervisor dies, its workers live on
	SupervisorPause                    // a supervisor is stopped
	SupervisorCut                      // a supervisor's connection is cut off
	HostCrash                          // a host is lost, and comes back
	HostCut                            // a host is cut off, one way or both
	Loss                               // messages are lost
	Duplicate                          // messages arrive twice
	Reorder                            // messages overtake each other
	Late                               // messages arrive late
	SlowBucket                         // the bucket takes long for each request
	NoBucket                           // no server leads the bucket
	LostAnswer                         // a request is carried out, and its answer is lost
	LaggingWatch                       // replicas lack the newest records
	ClockJump                          // a wall clock jumps
	Stubborn                           // workers ignore the signal to end
	StartError                         // a process cannot be started
	FullBucket                         // the bucket has no room
	LostLog                            // a task log is gone while its tasks live
	PowerCut                           // the power fails: NATS loses its newest writes, and all processes start again
	Starvation                         // the processes of a host run late, and later and later
	ServerFreeze                       // one NATS server of three stands still, with its connections open
	AllFaults       Faults = 1<<iota - 1
)

var faultNames = seeds.Names{"nimbus_crash", "nimbus_pause", "nimbus_cut", "worker_crash", "worker_pause", "worker_cut", "supervisor_crash",
	"supervisor_pause", "supervisor_cut", "host_crash", "host_cut", "loss", "duplicate", "reorder", "late", "slow_bucket", "no_bucket", "lost_answer",
	"lagging_watch", "clock_jump", "stubborn", "start_error", "full_bucket", "lost_log", "power_cut", "starvation", "server_freeze"}

// scheduled faults happen at random moments; the others befall single messages, requests or starts.
const scheduled = NimbusCrash | NimbusPause | NimbusCut | WorkerCrash | WorkerPause | WorkerCut | SupervisorCrash | SupervisorPause | SupervisorCut |
	HostCrash | HostCut | SlowBucket | NoBucket | FullBucket | ClockJump | LostLog | PowerCut | Starvation | ServerFreeze

// gentle faults hurt no worker: under them none may be given up or started again.
const gentle = NimbusCrash | NimbusPause | NimbusCut | SupervisorCrash | SlowBucket | NoBucket | LostAnswer | LaggingWatch | ClockJump | Starvation |
	ServerFreeze

// String returns the names of the faults, "host_crash,loss", or "none".
func (f Faults) String() string { return faultNames.Text(uint64(f)) }

// MarshalText implements encoding.TextMarshaler.
func (f Faults) MarshalText() ([]byte, error) { return []byte(f.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (f *Faults) UnmarshalText(text []byte) (err error) {
	*f, err = ParseFaults(string(text))
	return err
}

// ParseFaults reads the result of String; "all" is all of them.
func ParseFaults(s string) (Faults, error) {
	set, err := faultNames.Parse(s)
	if err != nil {
		return 0, fmt.Errorf("clustersim: %w", err)
	}
	return Faults(set), nil
}

// faults has a fault happen now and again, for as long as the run is faulty.
func (w *World) faults() {
	w.faultWithin(20*time.Second/time.Duration(max(1, w.scenario.Rate)), w.faults)
}

// faultSoon may have one happen at once: a step of a handover is too short to be hit by chance.
func (w *World) faultSoon() {
	if w.chance(8) {
		w.faultWithin(some(w, []time.Duration{time.Millisecond, 300 * time.Millisecond}), func() {})
	}
}

// faultWithin has one of the scenario's faults happen, and then something else.
func (w *World) faultWithin(d time.Duration, then func()) {
	kinds := seeds.Members(w.scenario.Faults & scheduled)
	if len(kinds) == 0 || w.scenario.Rate == 0 {
		return
	}
	w.at(w.between(0, d), func() {
		if w.faulty {
			w.result.Faults++
			w.fault(some(w, kinds))
			then()
		}
	})
}

// some returns one of several things.
func some[T any](w *World, all []T) T { return all[w.rand.IntN(len(all))] }

// long is how long a fault lasts: often short, sometimes longer than any timeout.
func (w *World) long() time.Duration {
	if w.chance(2) {
		return w.between(20*time.Millisecond, 2500*time.Millisecond)
	}
	return w.between(time.Second, 9*time.Second)
}

func (w *World) fault(kind Faults) {
	n, h, d := some(w, w.nimbuses), some(w, w.hosts), w.long()
	switch kind {
	case NimbusCrash:
		w.nimbusCrashes(n, d/2)
	case NimbusPause:
		n.pause(d)
		w.stalled = max(w.stalled, w.now+d)
	case NimbusCut:
		w.cut(n.node, d)
	case SupervisorCrash:
		w.supervisorCrashes(h, d)
	case SupervisorPause:
		h.trouble(d)
		h.supervisor.pause(d)
	case SupervisorCut:
		h.trouble(d)
		w.cut(h.supervisor.node, d)
	case HostCrash:
		w.hostCrashes(h, d)
	case HostCut:
		h.trouble(d)
		w.cut(h.node, d)
	case SlowBucket:
		w.stalled = max(w.stalled, w.now+d)
		w.log("bucket", "is slow for %v", d)
		w.bucket.slow = w.now + d
	case NoBucket:
		w.log("bucket", "has no leader for %v", d)
		w.bucket.leader = w.now + d
	case FullBucket:
		w.log("bucket", "is full for %v", d)
		w.bucket.full = w.now + d
	case ClockJump:
		w.clockJumps(n, h)
	case LostLog:
		w.loseLog()
	case PowerCut:
		w.powerCut()
	case Starvation:
		w.log(h.name, "is starved for %v", 3*time.Second+d)
		h.node.starved = starvation{w.now, w.now + 3*time.Second + d}
	case ServerFreeze:
		w.serverFreezes(d)
	default:
		w.workerFault(kind, h, d)
	}
}

// workerFault hurts one worker of a host, if it has one.
func (w *World) workerFault(kind Faults, h *host, d time.Duration) {
	if len(h.workers) == 0 {
		return
	}
	wk := some(w, h.workers)
	h.trouble(d)
	switch kind {
	case WorkerCrash:
		w.result.Crashes++
		wk.exit(exitKilled)
	case WorkerPause:
		wk.pause(d)
	case WorkerCut:
		w.cut(wk.node, d)
	}
}

func (w *World) nimbusCrashes(n *nimbus, d time.Duration) {
	if !n.alive {
		return
	}
	w.result.Crashes++
	n.crash()
	w.at(d, func() {
		if !n.alive {
			n.start()
		}
	})
}

func (w *World) supervisorCrashes(h *host, d time.Duration) {
	if !h.supervisor.alive {
		return
	}
	w.result.Crashes++
	w.log(h.supervisor.name, "crashes")
	h.supervisor.die()
	h.unsupervised = w.now + d
	boot := h.boot
	w.at(d, func() {
		if h.up && h.boot == boot && !h.supervisor.alive {
			h.supervisor.start()
		}
	})
}

func (w *World) hostCrashes(h *host, d time.Duration) {
	if !h.up {
		return
	}
	w.result.Crashes++
	h.trouble(d)
	h.crash()
	w.at(d, func() {
		if !h.up {
			h.start()
		}
	})
}

// noticed is how long a connection may be silent before its client makes it anew.
const noticed = 3 * time.Second

// cut cuts a node off, one way or both. A long cut breaks the connection, and messages are lost.
func (w *World) cut(n *node, d time.Duration) {
	c := cut{until: w.now + d, lost: d >= noticed}
	way := w.rand.IntN(3)
	w.log(n.name, "is cut off for %v, way %d", d, way)
	if way != 1 {
		n.out = c
	}
	if way != 2 {
		n.in = c
	}
	if c.lost {
		w.at(d, func() { w.reconnected(n) })
	}
}

// reconnected tells the processes of a node that their connection was made anew.
func (w *World) reconnected(n *node) {
	for _, x := range w.nimbuses {
		if t := x.term; x.node == n && t != nil {
			x.entry(func() { t.heartbeat("connection", func(time.Time) { t.loop.RestartDetection() }) })()
		}
	}
	for _, h := range w.hosts {
		if s := h.supervisor; h.node == n || s.node == n {
			s.entry(s.reconnected)()
		}
	}
}

// clockJumps has the wall clock of a nimbus or a host jump, by up to an hour either way.
func (w *World) clockJumps(n *nimbus, h *host) {
	by := w.between(-time.Hour, time.Hour)
	if w.chance(2) {
		w.log(n.name, "wall clock jumps by %v", by)
		n.skew += by
		return
	}
	w.log(h.name, "wall clock jumps by %v", by)
	h.supervisor.skew += by
	for _, wk := range h.workers {
		wk.skew += by
	}
}

// loseLog takes a task log away.
func (w *World) loseLog() {
	for _, c := range w.bucket.records() {
		if w.logs[c.Record.Instance] != nil && c.Record.Status.Running() {
			w.log("log", "of %s is lost", c.Record.Instance)
			delete(w.logs, c.Record.Instance)
			return
		}
	}
}

// heal ends all faults: processes that are dead start, those that are stopped go on, and links are whole.
func (w *World) heal() {
	w.faulty = false
	w.log("world", "heals")
	w.bucket.slow, w.bucket.leader, w.bucket.full = 0, 0, 0
	for _, n := range w.nimbuses {
		w.mend(n.node)
		switch {
		case !n.alive:
			n.start()
		case n.paused:
			n.resume()
		}
	}
	for _, h := range w.hosts {
		h.node.starved = starvation{}
		w.mend(h.node)
		w.mend(h.supervisor.node)
		for _, wk := range slices.Clone(h.workers) {
			w.mend(wk.node)
			if wk.paused {
				wk.resume()
			}
		}
		switch s := h.supervisor; {
		case !h.up:
			h.start()
		case !s.alive:
			s.start()
		case s.paused:
			s.resume()
		}
	}
}

func (w *World) mend(n *node) {
	if c := max(n.in.until, n.out.until); c > w.now {
		n.in, n.out = cut{}, cut{}
		w.reconnected(n)
	}
}

// powerCut ends all processes; NATS loses its newest writes.
func (w *World) powerCut() {
	lost := w.rand.IntN(len(w.bucket.undo)/2 + 1)
	w.log("world", "the power fails, %d writes are lost", lost)
	w.result.PowerCuts++
	for _, n := range w.nimbuses {
		if n.alive {
			w.nimbusCrashes(n, w.between(100*time.Millisecond, 2*time.Second))
		}
	}
	for _, h := range w.hosts {
		w.hostCrashes(h, w.between(100*time.Millisecond, 2*time.Second))
	}
	w.bucket.forget(lost)
	w.oracle.wentBack()
}
