package executor

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status/activity"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// An incarnation is one life of a task: its core, its goroutine, its inbox, and its logger's goroutine. It is the Env of
// its core.
type incarnation struct {
	task     *topology.Task
	core     *task.Core
	inbox    *inbox
	log      *logger // nil without a log
	endpoint channel.Endpoint
	refusal  *refusal // why the log takes nothing
	activity *activity.Account
	gauge    gauge
	timer    *time.Timer
	alarm    alarm

	stuckAfter time.Duration // see Options.StuckAfter

	began     time.Time
	now       time.Duration // since then, as of the last look at the clock
	letters   []letter      // to use again
	visits    []letter      // that were put off, since a run was suspended
	heard     bool          // letters have come since the last sleep
	ticked    recovery.Tick
	turn      atomic.Int64        // when its present turn began, Unix ns; 0 while it sleeps
	publish   func(*incarnation)  // copies the state for other goroutines
	appended  func(time.Duration) // counts an append to the log
	published time.Time
	waiting   stall               // what it waits for, as it was published
	restoring bool                // likewise
	restored  []recovery.Position // its positions at the beginning

	sync  func(context.Context, checkpoint.Pos) error // see Options.Sync
	syncs chan struct{}                               // has a signal when the core wants one

	// end ends the context of the operator's calls, with the reason: the incarnation was killed, or superseded.
	end     context.CancelCauseFunc
	over    <-chan struct{} // is closed then
	killed  atomic.Bool
	loggers sync.WaitGroup
	cancel  context.CancelFunc
}

// start joins the transport and begins the logger. From then on messages gather in the inbox.
func (in *incarnation) start(ctx context.Context, t channel.Transport, w *checkpoint.Writer) (err error) {
	in.endpoint, err = t.Join(in.task.Alias, in.inbox.deliver)
	if err != nil {
		return fmt.Errorf("%w: %w", errJoin, err)
	}
	ctx, in.cancel = context.WithCancel(ctx)
	if w != nil {
		in.log = newLogger(w, in.inbox, in.refusal, in.end, func(took time.Duration) {
			in.gauge.appended(took)
			in.appended(took)
		})
		in.loggers.Go(func() { in.log.run(ctx) })
	}
	if in.core.MayBlock() {
		in.loggers.Go(func() { in.watchSpout(ctx) })
	}
	if in.sync != nil {
		in.loggers.Go(func() { in.serveSyncs(ctx) })
	}
	return nil
}

// kill makes run return at its next turn, and ends the context of the operator's call.
func (in *incarnation) kill(cause error) {
	in.killed.Store(true)
	in.core.Stop()
	in.end(cause)
	in.inbox.wake()
}

// stop ends the goroutines that start began and waits for them. Letters in the inbox are dropped.
func (in *incarnation) stop() {
	if in.cancel != nil {
		in.cancel()
	}
	in.loggers.Wait()
	if in.endpoint != nil {
		_ = in.endpoint.Leave() // it fails only if the transport is closed, which also ends delivery
	}
}

// run is the task's goroutine: messages first, then work, and when there is none of either, sleep. It returns when ctx
// ends, with the cause (nil if there is no other than the end of the run), or when the task cannot continue.
func (in *incarnation) run(ctx context.Context) error {
	c := in.core
	in.began, in.restored = in.gauge.begin(time.Now()), in.positions()
	c.Start()
	in.timer = time.NewTimer(time.Hour)
	defer in.timer.Stop()
	defer in.alarm.close()
	var scheduled time.Duration // when its turn on the processor began
	for {
		busy, err := in.work(ctx)
		if ctx.Err() != nil { // an operator that returns for its context has failed for no other reason
			return ended(ctx)
		}
		if err != nil {
			return err
		}
		if !busy {
			if in.rest(ctx) {
				scheduled = in.now
			}
		} else if in.now-scheduled >= in.quantum() {
			runtime.Gosched()
			scheduled = time.Since(in.began)
		}
	}
}

// wait implements task.Config.Wait. It is run, from within the operator's call.
func (in *incarnation) wait(ctx context.Context) error {
	in.now = time.Since(in.began)
	for {
		if _, err := in.work(ctx); err != nil || !in.core.Held() {
			return err
		}
		in.rest(ctx)
	}
}

// work passes the letters and the time to the core, and has it work once.
func (in *incarnation) work(ctx context.Context) (busy bool, err error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	in.turn.Store(in.began.Add(in.now).UnixNano())
	in.letters = in.inbox.take(in.letters)
	if len(in.visits) > 0 && !in.core.Suspended() {
		in.letters, in.visits = append(in.visits, in.letters...), nil
	}
	in.heard = in.heard || len(in.letters) > 0
	for i := range in.letters {
		if rest := in.letters[i:]; i%fetchAtOnce == 0 && len(rest) >= fetchFrom {
			in.fetch(rest[:min(len(rest), fetchAtOnce)])
		}
		if err := in.open(&in.letters[i]); err != nil {
			return false, err
		}
		in.letters[i] = letter{}
	}
	in.now = in.tick()
	return in.core.Work(), in.core.Err()
}

// From fetchFrom letters on it pays to fetch what they need. That for fetchAtOnce of them stays in the cache.
const (
	fetchFrom   = 8
	fetchAtOnce = 64
)

// fetch brings the messages among the letters into the processor's cache, and what the core needs for them.
func (in *incarnation) fetch(letters []letter) {
	var payloads [fetchAtOnce][]byte
	for i := range letters {
		payloads[i] = letters[i].message.Payload
	}
	in.core.Fetch(payloads[:len(letters)])
}

// rest follows a turn without work. It reports whether the task has slept.
func (in *incarnation) rest(ctx context.Context) bool {
	c := in.core
	more := c.Idle()
	if in.publish(in); more || c.Err() != nil || c.Suspended() && !c.Held() {
		return false
	}
	in.now, in.heard = in.sleep(ctx, in.heard), false
	return true
}

// ended returns the cause by which an incarnation was ended from outside: nil if the whole run was ended.
func ended(ctx context.Context) error {
	if err := context.Cause(ctx); !errors.Is(err, ctx.Err()) {
		return err
	}
	return nil
}

// quantum is how long a busy task keeps its processor. Without it that would be 10 ms, while the goroutines that
// carry its frames and its neighbours' ACKs wait in line; after every single frame its state had to come back to
// the processor's cache each time, which costs a fifth of the throughput.
const quantum = 500 * time.Microsecond

// longQuantum is that of a bolt while frames wait as long. With hundreds of tasks to a processor, equal shares would
// let spouts fill every queue of a bolt that has more than the average to do.
const longQuantum = 10 * time.Millisecond

func (in *incarnation) quantum() time.Duration {
	if in.gauge.wait >= longQuantum && in.task.Operator.Spout == nil {
		return longQuantum
	}
	return quantum
}

// tick passes the time to the core about once a millisecond. It returns the time since the run began.
func (in *incarnation) tick() time.Duration {
	since := time.Since(in.began)
	if now := recovery.Tick(since / time.Millisecond); now > in.ticked {
		in.ticked = now
		in.gauge.look(since)
		in.core.Tick(now)
		if time.Since(in.published) > 5*time.Millisecond {
			in.publish(in)
			in.works(in.published)
		}
	}
	return since
}

// works notes that the task is awake.
func (in *incarnation) works(now time.Time) {
	kind := activity.Busy
	if in.restoring {
		kind = activity.Restoring
	}
	in.activity.Begin(now, kind, "")
}

// sleeps notes that the task falls asleep, just after it was published, and what it waits for.
func (in *incarnation) sleeps() {
	kind, of := activity.Kind(in.waiting.kind), ""
	switch {
	case in.restoring, in.waiting.kind == health.Order:
		kind = activity.Restoring
	case kind == activity.Credit, kind == activity.Retention:
		of = in.waiting.peer.Operator
	case in.waiting.kind == health.Call: // as if it waited within Execute
		kind = activity.Busy
	case kind == "":
		kind = activity.Idle
	}
	in.activity.Begin(in.published, kind, of)
}

// open passes one letter to the core.
func (in *incarnation) open(l *letter) error {
	if l.call == nil {
		in.core.Receive(l.message)
	} else if l.visits && in.core.Suspended() {
		in.visits = append(in.visits, *l)
	} else if err := l.call(in.core); err != nil {
		return err
	}
	return in.core.Err()
}

// Send implements task.Env. A message that cannot be sent is lost, like one lost on the way; the protocol repeats it.
func (in *incarnation) Send(kind channel.Kind, to msgid.Alias, payload []byte) {
	_ = in.endpoint.Send(kind, to, payload)
}

// Lend implements task.LendEnv.
func (in *incarnation) Lend(to msgid.Alias, frame []byte) {
	_ = transport.Lend(in.endpoint, channel.Data, to, frame)
}

// Append implements task.Env.
func (in *incarnation) Append(era int, data []byte) {
	in.log.writes <- func(w *task.LogWriter) { w.Append(era, data) }
}

// Store implements task.Env.
func (in *incarnation) Store(era int, parts [][]byte, full bool) {
	in.log.writes <- func(w *task.LogWriter) { w.Store(era, parts, full) }
}

// StoreFile implements task.FileEnv.
func (in *incarnation) StoreFile(era int, up changelog.Upload) {
	in.log.writes <- func(w *task.LogWriter) { w.StoreFile(era, up) }
}

// positions returns the consumed positions of the task, or, of a spout, the emitted ones.
func (in *incarnation) positions() []recovery.Position {
	st := in.core.Status()
	at := st.Inputs
	if in.task.Operator.Spout != nil {
		at = st.Outputs
	}
	return append([]recovery.Position(nil), at...)
}

// again returns how many tuples that an earlier incarnation had processed up to a position this one processes again.
func (in *incarnation) again(until []recovery.Position) (n uint64) {
	for i, p := range until {
		if p.Seq > in.restored[i].Seq {
			n += uint64(p.Seq - in.restored[i].Seq)
		}
	}
	return n
}

// closeOperator closes the operator, to release its outside resources. The operator may have panicked, and may again.
func (in *incarnation) closeOperator() {
	if in.core != nil {
		_ = guard.Call(in.task.Alias, in.core.Close)
	}
}
