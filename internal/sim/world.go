package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/strategies"
	"github.com/askback/askback/internal/sim/seeds"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/transport/memchan"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// A World is one simulated topology: its tasks, its network, its log and its time. All of it runs on the goroutine that
// calls run, in an order that its random source decides.
type World struct {
	scenario Scenario
	strategy *strategies.Implementation
	shape    *Shape
	stage    // see handover.go
	kit      *kit
	parts    *partitioned // nil unless the shape is
	running  *instance    // whose core was called last

	rand *rand.Rand // the schedule
	luck *rand.Rand // of operators

	places *rand.Rand
	now    uint64 // ms
	skew   int64  // ms by which the wall clock is wrong
	step   uint64

	net       *memchan.Transport
	processes [workers]*process  // nil without Settings.Memory
	bundling  *bundling          // nil without Settings.Bundles
	alive     []*instance        // every instance that is not dead, zombies too
	suspended map[*instance]bool // those, and dead ones, whose run is
	faulty    bool
	depth     int // of steps that happen while another waits for the log
	power     int // how many times it has failed
	writer    uint64

	fullUntil uint64
	kinds     []Faults // those that the schedule decides

	crashAt uint64 // a step at which one task crashes, for tests

	damaged bool   // a destructive fault has happened
	againAt uint64 // the step of another one
	deploy  deploy
	trace   trace
	result  *Result
	outside

	coordinator coordinator
	readers     readers
}

// A slot is the world's record of a task alias, in all its incarnations.
type slot struct {
	task      *topology.Task
	current   *instance // nil while there is none
	restartAt uint64
	opening   bool
	last      msgid.Incarnation
	position  []byte  // of a spout without a log
	program   program // that its next incarnation runs
	host      *host   // in which it does
	saved     bool    // its log has a snapshot
	commits   int     // of snapshots
	standbys  [2]*standby
	drained   *standing // where a drain has left it, until it is restored
}

// outside is the state of the operators beyond the runtime.
type outside struct {
	highest  map[msgid.Alias]uint64 // how many roots a spout has ever emitted
	released map[msgid.Alias]uint64 // how many it need not emit again; see spout.Releaser
	resting  map[msgid.Alias]uint64 // until when a spout has no input, ms
	verdicts map[msgid.ID]bool      // whether a tuple has been processed once
	dead     map[msgid.ID]bool      // given up at least once
	calls    int                    // that have failed for poison, in typed shapes
	reasons  map[msgid.ID][]string  // the errors with which the calls for a tuple have failed
	panicked map[[2]string]bool     // by operator and root
	recorded map[msgid.ID]string    // the reason for which a tuple was given up, as the task log has it
	arrived  map[string]int         // how often a root reached a sink, over all incarnations
	effects  map[msgid.Alias]map[uint64]history
	files    []*stagedFile // of all transactional sinks, by id
	staged   map[msgid.Alias][]*stagedFile
}

// newWorld makes the world of a scenario.
func newWorld(s Scenario) (*World, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	chosen, err := strategies.Named(s.Strategy)
	if err != nil {
		return nil, fmt.Errorf("sim: %w", err)
	}
	shape, err := ShapeNamed(s.Shape)
	if err != nil {
		return nil, err
	}
	w := &World{
		scenario: s, strategy: chosen, shape: shape,
		rand: rand.New(rand.NewPCG(s.Seed, 3)), luck: rand.New(rand.NewPCG(s.Seed, 4)),
		places: rand.New(rand.NewPCG(s.Seed, 7)), readers: newReaders(s.Seed),
		result: &Result{Scenario: s}, suspended: map[*instance]bool{},
		outside: outside{
			highest: map[msgid.Alias]uint64{}, released: map[msgid.Alias]uint64{}, resting: map[msgid.Alias]uint64{}, verdicts: map[msgid.ID]bool{}, dead: map[msgid.ID]bool{},
			reasons: map[msgid.ID][]string{}, panicked: map[[2]string]bool{}, recorded: map[msgid.ID]string{},
			arrived: map[string]int{}, effects: map[msgid.Alias]map[uint64]history{},
			staged: map[msgid.Alias][]*stagedFile{},
		},
	}
	if err := w.build(); err != nil {
		return nil, fmt.Errorf("sim: shape %s: %w", s.Shape, err)
	}
	w.kinds = seeds.Members(s.Faults & scheduled)
	w.stage = w.stageOf(w.plan)
	w.trace.plan = w.plan
	w.connect()
	return w, nil
}

// clock returns the time of the machines.
func (w *World) clock() time.Time { return time.UnixMilli(1e12 + int64(w.now) + w.skew) }

// build builds the shape.
func (w *World) build() (err error) {
	w.kit = &kit{w: w, b: w.builder(), logics: map[string]*logic{}}
	x, s := broken(w.strategy.Extension, w.scenario.Bug), w.strategy.Described()
	if w.shape.partitioned != nil {
		w.plan, err = w.buildPartitioned().Builder().BuildWith(x, s)
		return err
	}
	if !w.typed() {
		w.shape.build(w.kit)
		w.plan, err = w.kit.b.BuildWith(x, s)
		return err
	}
	k := newTyped(w)
	w.shape.typed(k)
	if w.plan, err = k.t.Builder().BuildWith(x, s); err != nil {
		return err
	}
	if w.kit.grouped, err = k.resolve(w.plan); err != nil {
		return err
	}
	k.record(w.plan)
	return nil
}

// typed reports whether the shape is one of package stream.
func (w *World) typed() bool { return w.scenario.Form != Rows }

// connect makes a new network; messages on their way in the old one are lost.
func (w *World) connect() {
	w.net = memchan.New(memchan.Config{Rand: rand.New(rand.NewPCG(w.scenario.Seed, 5+uint64(w.power)))})
	if w.scenario.Settings.Memory {
		w.bundling = newBundling(w)
		for i := range w.processes {
			w.processes[i] = newProcess(w.net, i+1, w.bundling)
		}
	}
	if w.faulty {
		w.net.SetFaults(w.networkFaults())
	}
}

func (w *World) networkFaults() (f memchan.Faults) {
	set := func(kind Faults, p *float64, v float64) {
		if w.has(kind) {
			*p = v
		}
	}
	set(Drop, &f.Drop, 0.08)
	set(Duplicate, &f.Duplicate, 0.08)
	set(Corrupt, &f.Corrupt, 0.03)
	set(Late, &f.Late, 0.05)
	return f
}

func (w *World) has(f Faults) bool { return w.scenario.Faults&f != 0 }

// chance is true once in n times.
func (w *World) chance(n int) bool { return w.rand.IntN(n) == 0 }

func (w *World) log(l line) {
	l.step, l.now = w.step, w.now
	w.trace.add(l)
}

func (w *World) event(what string, who msgid.Alias, inc msgid.Incarnation, note string) {
	w.log(line{what: what, who: who, inc: inc, note: note})
}

// open begins the next incarnation of a task. It reports whether that could be tried.
func (w *World) open(s *slot) bool {
	if s.current != nil || s.opening || w.now < s.restartAt {
		return false
	}
	s.opening = true
	power, losses := w.power, w.result.Losses
	in, err := w.incarnate(s)
	s.opening = false
	var back *recovery.RollbackError
	switch {
	case w.power != power || w.result.over():
		return true // the power failed meanwhile
	case errors.Is(err, checkpoint.ErrFull), errors.Is(err, checkpoint.ErrGone), errors.Is(err, checkpoint.ErrUnknown), errors.Is(err, checkpoint.ErrFenced), errors.As(err, &back),
		errors.Is(err, errOutage), errors.Is(err, checkpoint.ErrWentBack) && w.result.Losses > losses:
		s.restartAt = w.now + 1 + uint64(w.rand.IntN(20))
	case err != nil:
		w.permanent(s.task, err)
	default:
		w.result.Starts++
		w.event("start", in.task.Alias, in.inc, "")
		in.do(in.core.Start)
	}
	return true
}

// incarnate restores a task from its log and joins it to the network.
func (w *World) incarnate(s *slot) (*instance, error) {
	in := &instance{w: w, task: s.task, host: s.host, edit: s.program.editOf(s.task.Operator)}
	history := &checkpoint.History{Incarnation: s.last + 1}
	if w.strategy.Keeps(s.task.Operator) {
		w.writer++
		power := w.power
		writer, h, err := w.begin(s, in, checkpoint.Options{
			AtLeast: max(s.last, w.above) + 1, MaxRecord: w.scenario.Settings.MaxRecord, ID: w.writer,
			Pause: func(context.Context, int) error {
				if w.power != power || in.dead || w.result.over() {
					return errGone
				}
				w.meanwhile()
				return nil
			},
		})
		if err != nil {
			return nil, err
		}
		if w.scenario.Bug == TimidRestore && w.result.Losses > 0 {
			return nil, &checkpoint.DamagedError{Alias: s.task.Alias, What: "some record was lost"}
		}
		history, in.writer, in.log, in.begin = h, task.NewLogWriter(writer), writer, writer.Last()
		w.sync()
		w.restored(s.task, h.Incarnation)
	}
	in.inc, s.last = history.Incarnation, history.Incarnation
	w.event("open", s.task.Alias, in.inc, fmt.Sprintf("chain %d orders %d damaged %d", len(history.Chain), len(history.Determinants), history.Damaged))
	if w.faulty && w.has(Restoring) && w.chance(8) {
		w.event("dies", s.task.Alias, in.inc, "while it is restored")
		w.result.Crashes++
		return nil, checkpoint.ErrUnknown
	}
	if w.parts != nil && w.parts.stall(in, func() error { return w.restore(s, in, history) }) {
		return nil, checkpoint.ErrUnknown
	}
	if err := w.restore(s, in, history); err != nil {
		return nil, err
	}
	w.resumed(in)
	s.current = in
	return in, nil
}

// restore gives an instance its core, and joins it to the network.
func (w *World) restore(s *slot, in *instance, history *checkpoint.History) error {
	set := w.scenario.Settings
	cfg := task.Config{
		Plan: w.plan, Task: s.task, Strategy: w.readable(in), Settings: set.machine(), FrameSize: set.FrameSize, SmallState: w.smallState(),
		Now: w.clock, Instance: w.name, Job: w.plan.Name, Start: w.from,
		LargeState: set.LargeState, FileSize: set.FileSize,
		Rand: w.luck.Uint64, Panics: &in.host.panics,
		Recycle: func(raw []byte) { clear(raw) }, // whatever still refers to a consumed frame goes wrong
		Load:    func(int) task.Load { return set.load(recovery.Tick(w.now), s.task) },
		OnLost: func(d task.GivenUp) {
			w.outside.dead[d.ID] = true
		},
	}
	cfg.Stopwatch = w.stopwatch(in)
	if w.scenario.Seed%2 == 0 { // its frames are the same, so the schedule is too
		cfg.Wide = 1
	}
	in.allowPortions(&cfg)
	in.allowSyncs(&cfg)
	warm := false
	if b := in.standby; b != nil {
		defer b.Close()
		cfg.Standby = b.Standby
		warm, _ = b.Warm()
	}
	w.move(in, &cfg)
	w.declareAhead(&cfg)
	w.readPrinted(&cfg)
	cfg.Orders = func() *lifecycle.Orders { return in.host.orders }
	if w.scenario.Bug == LostForgotten {
		forgetLost(history)
	}
	w.changeTime(s.task, history)
	w.deploy.making, w.running = in.edit, in
	core, err := task.NewCore(context.Background(), cfg, history, in)
	if err != nil {
		if task.Outdated(context.Background(), w.store, s.task.Alias, w.strategy.Base, history, checkpoint.Options{}) {
			err = &recovery.RollbackError{Alias: s.task.Alias, To: "the newest checkpoint", Stale: true}
		}
		return err
	}
	if in.core = core; warm && core.Promoted() {
		w.result.Standbys.Warm++
	}
	if s.position != nil {
		if err := seekerOf(in).Seek(s.position); err != nil {
			return err
		}
	}
	if err := w.join(in); err != nil {
		return err
	}
	in.began = w.now
	w.alive = append(w.alive, in)
	return nil
}

// seekerOf returns what has the position of an instance; nil if it is no spout.
func seekerOf(in *instance) spout.Spout {
	if src := sourceOf(in); src != nil {
		return src
	}
	if in.reads != nil {
		return in.core.Operator().(spout.Spout)
	}
	return nil
}

// errGone ends the tries of a writer whose task is gone.
var errGone = errors.New("sim: the task is gone")

// machine makes a machine of the strategy, with a bug if one is planted in it or around it.
func (w *World) machine(cfg recovery.Config, h recovery.History) (recovery.Machine, error) {
	bug := w.scenario.Bug
	switch bug {
	case DriftDeadlock:
		return w.stubborn(cfg, h)
	case WideWindow:
		cfg.Window *= 2
	}
	m, err := recovery.Planted(w.strategy.New, bug)(cfg, h)
	switch {
	case bug == LocalUnrecorded:
		m = forgetful(m, func(d recovery.Determinant) bool { return d == recovery.DeterminantLocal })
	case bug == IdleUnrecorded:
		m = forgetful(m, func(d recovery.Determinant) bool { return d == recovery.DeterminantIdle })
	case bug == AnchorIgnored:
		m = &hooked{Machine: m, intercept: func(ev recovery.Event, _ *recovery.Actions) bool { return ev.Kind == recovery.Anchor }}
	case bug == TimerUnrecorded:
		m = careless(m)
	case bug == WatermarkEarly && h.Incarnation > 1:
		m = onDeliver(m, func(a *recovery.Action) { a.Frame.Raw = hastened(a.Frame) })
	}
	return m, err
}

// meanwhile performs other steps while a task waits for its log.
func (w *World) meanwhile() {
	if w.depth >= 2 {
		return
	}
	w.depth++
	defer func(in *instance, e edit) { w.running, w.deploy.making = in, e }(w.running, w.deploy.making) // a restore may wait
	for range w.rand.IntN(6) {
		if !w.result.over() {
			w.once()
		}
	}
	w.depth--
}

// bury makes an instance leave the network. Its slot does not change.
func (w *World) bury(in *instance) {
	if in.dead {
		return
	}
	if in.dead = true; in.core.Suspended() {
		w.result.Suspended.Killed++
	}
	_ = in.endpoint.Leave()
	s := w.slots[in.task.Number]
	w.result.count(in)
	w.alive = slices.DeleteFunc(slices.Clone(w.alive), func(a *instance) bool { return a == in })
	if src := seekerOf(in); src != nil && in.writer == nil {
		s.position = src.Position(nil)
	}
}

// kill ends a task's current instance, as a crash does.
func (w *World) kill(in *instance, why string) {
	w.event("dies", in.task.Alias, in.inc, why)
	w.bury(in)
	if s := w.slots[in.task.Number]; s.current == in {
		s.current = nil
		s.restartAt = w.now + uint64(w.rand.IntN(30))
	}
}

// ended records an instance that cannot continue.
func (w *World) ended(in *instance, err error) {
	var back *recovery.RollbackError
	var panicked *bolt.PanicError
	switch {
	case w.rejects(in, err), errors.Is(err, errGone), errors.As(err, &back):
		w.kill(in, err.Error())
	case errors.Is(err, checkpoint.ErrFenced):
		w.result.Fenced++
		if !in.zombie && !w.damaged {
			w.violate("I4", "%v/%d is fenced, but no other incarnation has begun: %v", in.task.Alias, in.inc, err)
		}
		w.kill(in, "fenced")
	case errors.Is(err, errPanic):
		w.result.Crashes++
		w.kill(in, err.Error())
	case errors.As(err, &panicked) && panicked.Value == errPoison:
		if in.host.panics.Ended(in.task.Operator, err) {
			w.violate("I1", "%v panics at a tuple that its policy includes: %v", in.task.Alias, err)
		}
		w.kill(in, panicked.Value.(error).Error())
	case errors.Is(err, task.ErrUndo):
		w.kill(in, err.Error())
	case errors.Is(err, errOutage):
		w.result.Outages++
		w.kill(in, err.Error())
	case errors.Is(err, checkpoint.ErrGone), errors.Is(err, checkpoint.ErrUnknown):
		w.kill(in, err.Error())
	default:
		// The successor of a zombie has removed what that had staged.
		if in.zombie && (w.damaged || errors.Is(err, errStagedLost) || errors.Is(err, errVisible)) {
			w.kill(in, err.Error())
			return
		}
		w.permanent(in.task, err)
	}
}

// permanent records an error that a restart cannot cure. Such an error is right when the log has lost records that the task
// needs, and when an operator is secretly nondeterministic; else it is a violation.
func (w *World) permanent(t *topology.Task, err error) {
	if w.refusesStart(err) {
		return
	}
	if w.justified(t, err) || w.shape.secret && diverges(err) || w.parts != nil && w.parts.justified(t, err) {
		w.result.refuse("%v: %v", t.Alias, err)
		return
	}
	w.violate("I8", "%v refuses to continue, without a reason: %v", t.Alias, err)
}

func (w *World) violate(invariant, format string, args ...any) {
	w.result.violate(invariant, fmt.Sprintf(format, args...))
}

// bounds checks that the memory of an instance is bounded.
func (w *World) bounds(in *instance) {
	if w.result.deploys.parked > 0 { // the audit still checks each window
		return
	}
	set := &w.scenario.Settings
	st := in.core.Status()
	if most := set.HardBound + w.slack(in); st.Retained > most && !st.ReplayDebt {
		w.violate("I9", "%v retains %d bytes, bound and slack are %d", in.task.Alias, st.Retained, most)
	}
	most := len(in.task.In) * (set.Window + max(set.FrameSize, 2048))
	in.borrows = in.zombie || st.Recovery.Restored && !st.Recovery.CaughtUp || in.borrows && st.Queued > 0
	if in.borrows {
		// It receives frames under the credit of another incarnation, or of the record, or may still have such frames.
		most = len(in.task.In) * (2*(set.HardBound+4*set.Window) + max(set.FrameSize, 2048))
	}
	if st.Queued > most {
		w.violate("I9", "%v has queued %d bytes, its windows and slack are %d", in.task.Alias, st.Queued, most)
	}
}

// slack is how much a task may retain above its bound: the output of one run of its operator.
func (w *World) slack(in *instance) int {
	return 4096 + 40*max(w.scenario.Settings.FrameSize, 2048)*max(1, len(in.task.Out))
}

// The following are called by operators.

// limit returns how many roots a spout may emit now, and whether its input ends there.
func (w *World) limit(alias msgid.Alias) (n uint64, ended bool) {
	n = uint64(w.scenario.Tuples)
	if !w.shape.endless {
		return n, true
	}
	if w.faulty {
		return 10 * n, false
	}
	return w.highest[alias], false
}

func (w *World) emitted(alias msgid.Alias, n uint64) { w.highest[alias] = max(w.highest[alias], n) }

// readFrom checks where an incarnation of a spout begins to read: not before a position that was released, unless the log has lost what it had
// acknowledged as safe (I11). A zombie may begin to read only after its successor has released more.
func (w *World) readFrom(alias msgid.Alias, n uint64) {
	if in := w.running; in != nil && in.zombie && in.inc < w.slots[in.task.Number].last {
		return
	}
	if released := w.released[alias]; n < released && !w.damaged && !w.memory[w.plan.Task(alias).Number].damaged {
		w.violate("I11", "%v reads its input from %d on, which was released up to %d", alias, n, released)
	}
}

// effect makes a batch of a transactional sink visible outside.
func (w *World) effect(alias msgid.Alias, batch uint64, items history) {
	if w.effects[alias] == nil {
		w.effects[alias] = map[uint64]history{}
	}
	old, again := w.effects[alias][batch]
	if again && !w.cutsExcuse() && !w.damaged && !slices.EqualFunc(old, items, same) {
		w.violate("I1", "%v commits batch %d with other contents than before", alias, batch)
	}
	w.effects[alias][batch] = append(history(nil), items...)
}

func same(a, b moment) bool {
	return a.port == b.port && a.seq == b.seq && a.value == b.value && string(a.data) == string(b.data)
}

// storeFault decides the fault of an operation of the log.
func (w *World) storeFault(op memlog.Op) memlog.Fault {
	if !w.faulty {
		return memlog.None
	}
	if op.Kind == memlog.Append && w.now < w.fullUntil {
		return memlog.Full
	}
	if w.has(LostAnswer) && w.chance(12) {
		return []memlog.Fault{memlog.Lost, memlog.Dropped, memlog.Late, memlog.Stray}[w.rand.IntN(4)]
	}
	return memlog.None
}
