package hostsim

import (
	"context"
	"encoding/binary"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/strategies"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport/bundlechan"
	"github.com/askback/askback/internal/transport/localchan"
	"github.com/askback/askback/internal/transport/workerchan"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

const tasksPerHost = 10

// A world is one run of the job.
type world struct {
	clock
	tb    testing.TB
	plan  *topology.Plan
	tasks []*member
	rate  int64 // tuples a second, of each source

	network, log     volume
	emitted, arrived int64
}

// newWorld plans the job. Rate is that of all sources.
func newWorld(tb testing.TB, hosts, rate int) *world {
	width := hosts * tasksPerHost / 2
	w := &world{clock: clock{due: map[int64][]func(){}}, tb: tb, rate: int64(rate / width)}
	b := topology.New("hosts")
	b.Spout("source", spout.Func(func() spout.Spout { return &source{w: w} })).Parallel(width).Fields("key")
	b.Bolt("count", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
		w.arrived++
		return nil
	})).Parallel(width).GroupBy("source", "key")
	s := must.Get(strategies.Of(strategy.Backtrack))
	w.plan = must.Get(b.BuildWith(s.Extension, s.Described()))
	return w
}

// start deals the tasks out to the hosts, and starts them.
func (w *world) start() {
	placement := make([][]msgid.Alias, len(w.plan.Tasks)/tasksPerHost)
	for i, t := range w.plan.Tasks {
		placement[i%len(placement)] = append(placement[i%len(placement)], t.Alias)
	}
	singles := &network{&w.clock, &w.network, map[msgid.Alias]*endpoint{}}
	gates := &network{&w.clock, &w.network, map[msgid.Alias]*endpoint{}}
	machines := must.Get(strategies.Of(strategy.Backtrack)).New
	for host, own := range placement {
		bundles := bundlechan.New(bundlechan.Config{
			Network: port{singles, host}, Gate: port{gates, host}.Join, Clock: &w.clock,
			Alone: func(_, _ msgid.Alias) bool { return false },
		})
		bundles.Place(placement, own)
		worker := workerchan.New(workerchan.Config{Memory: localchan.New(bundles.MaxPayload()), Network: bundles})
		for _, alias := range own {
			m := &member{w: w, task: w.plan.Task(alias)}
			m.endpoint = must.Get(worker.Join(alias, func(got channel.Message) { m.inbox = append(m.inbox, got) }))
			cfg := task.Config{Plan: w.plan, Task: m.task, Strategy: machines}
			m.core = must.Get(task.NewCore(w.tb.Context(), cfg, &checkpoint.History{Incarnation: 1}, m))
			w.tasks = append(w.tasks, m)
		}
	}
	for _, m := range w.tasks {
		m.core.Start()
	}
}

// run lets so many milliseconds pass.
func (w *world) run(ms int) {
	for range ms {
		w.tick()
		for _, m := range w.tasks {
			m.turn()
		}
	}
}

// A member is a task, and its task.Env.
type member struct {
	w        *world
	task     *topology.Task
	core     *task.Core
	endpoint channel.Endpoint
	inbox    []channel.Message
	wake     int64 // 0: only a message wakes it
}

func (m *member) Send(kind channel.Kind, to msgid.Alias, payload []byte) {
	must.Do(m.w.tb, m.endpoint.Send(kind, to, payload))
}

func (m *member) Append(_ int, record []byte) { m.write(task.RecordAppended, record) }

func (m *member) Store(_ int, parts [][]byte, _ bool) { m.write(task.SnapshotStored, parts...) }

func (m *member) write(answer task.AnswerKind, parts ...[]byte) {
	m.w.log.messages++
	for _, part := range parts {
		m.w.log.bytes += len(part)
	}
	m.w.after(1, func() {
		m.core.Answered(task.Answer{Kind: answer})
		m.wake = m.w.now
	})
}

// turn lets the task do all that it has to do in this millisecond.
func (m *member) turn() {
	now := m.w.now
	s, isSource := m.core.Operator().(*source)
	if len(m.inbox) == 0 && (m.wake == 0 || m.wake > now) && !(isSource && s.due()) {
		return
	}
	inbox := m.inbox
	m.inbox = nil
	for _, got := range inbox {
		m.core.Receive(got)
	}
	for m.core.Turn(recovery.Tick(now)) {
	}
	must.Do(m.w.tb, m.core.Err())
	m.wake = int64(m.core.Status().Wake)
}

// A source emits at the world's rate. The sources are out of step.
type source struct {
	w           *world
	index, made int64
}

func (s *source) Open(ctx bolt.Context) error {
	s.index = int64(ctx.Task().Alias.Index)
	return nil
}

func (s *source) due() bool { return s.made < (s.w.now*s.w.rate+s.index*7919%1000)/1000 }

func (s *source) Next(_ context.Context, out spout.Emitter) error {
	if !s.due() {
		return spout.ErrIdle
	}
	s.made++
	s.w.emitted++
	return out.Row().Int(s.w.emitted).Emit()
}

func (s *source) Position(dst []byte) []byte { return binary.AppendVarint(dst, s.made) }

func (s *source) Seek(position []byte) error {
	s.made, _ = binary.Varint(position)
	return nil
}
