package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/zap"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/worker/core"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/recovery/strategies"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/task/linger"
	"github.com/askback/askback/internal/transport/bundlechan"
	"github.com/askback/askback/internal/transport/localchan"
	"github.com/askback/askback/internal/transport/localkey"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/internal/transport/workerchan"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// Run reads a launch and runs the worker until it is ordered to stop, or cannot go on. It returns the exit status of
// the process, and the reason for any but ExitDone. See package cluster for the statuses.
func Run(ctx context.Context, b *topology.Builder, launch io.Reader) (exit int, err error) {
	l, err := readLaunch(launch)
	if err != nil {
		return exitStatus(err), err
	}
	w, err := newWorker(b, l)
	if err == nil {
		err = w.run(ctx)
	}
	return exitStatus(err), err
}

// tasks is a set of them.
type tasks map[msgid.Alias]bool

// exitStatus returns the exit status of an error.
func exitStatus(err error) int {
	switch {
	case err == nil:
		return cluster.ExitDone
	case errors.Is(err, ErrRefused):
		return cluster.ExitRefused
	case errors.Is(err, checkpoint.ErrFenced):
		return cluster.ExitFenced
	}
	return cluster.ExitError
}

// A worker is one run of Run. The loop owns every field that is not marked as another goroutine's.
type worker struct {
	launch   *cluster.Launch
	builder  *topology.Builder
	before   *topology.Plan // of launch.From; nil: there is none
	plan     *topology.Plan
	strategy *strategies.Implementation
	linger   *linger.Linger
	user     *natscluster.User
	conn     *natscluster.Connection
	subjects natscluster.Subjects
	log      *logger
	started  time.Time

	nc        *nats.Conn
	events    *natscluster.EventQueue
	network   *natschan.Transport
	bundles   *bundlechan.Transport // over the network
	transport *workerchan.Transport // memory, and the network
	mirrors   mirrors
	tasklog   checkpoint.Log
	logLimit  int64          // of its bytes; 0: none
	origin    checkpoint.Log // of launch.From

	core         *core.Core
	starting     context.Context                    // of members
	inbox        atomic.Pointer[cluster.Assignment] // the newest that has come
	wake         chan struct{}                      // there is mail, or a member has ended; one is enough
	abandon      chan error                         // the worker is to end, since a killed task does not
	opened       chan error                         // the transport and the log are there, or cannot be
	ready        bool                               // they are
	placed       bool                               // the transport knows the assignment
	reconnectDue bool                               // the transport may have connected with a JWT that has been replaced

	active       atomic.Bool                      // spouts emit
	orders       atomic.Pointer[lifecycle.Orders] // of the assignment
	skips        atomic.Pointer[[]string]         // of the assignment
	level        atomic.Pointer[cluster.Level]    // of the log
	local        atomic.Pointer[tasks]            // that are to run here
	revision     atomic.Uint64                    // of the last order that has been followed to its end
	heartbeatNow chan struct{}                    // something is worth a heartbeat at once; one is enough
	denials      atomic.Uint64                    // by the server's permissions
	memory       atomic.Int64                     // see cluster.Assignment.Memory
	room         logRoom
	warnings     warnings
	profiles     profile.Taker
	export       atomic.Pointer[export] // that the assignment asks for; nil: none
	importer     *importer              // of the launch's Start; nil: there is none

	mu       sync.Mutex // the loop changes members, others look
	members  map[msgid.Alias]*member
	standbys map[msgid.Alias]*standby
	crashed  map[msgid.Alias]string // the nonce of the last request that has ended a task
	group    sync.WaitGroup         // of all goroutines
}

func newWorker(b *topology.Builder, l *cluster.Launch) (*worker, error) {
	plan, chosen, err := planOf(b, l)
	if err != nil {
		return nil, err
	}
	w := &worker{
		launch: l, builder: b, plan: plan, strategy: chosen, started: time.Now(), log: newLogger(os.Stderr), linger: linger.New(),
		conn:         &natscluster.Connection{Servers: l.Servers, Prefix: l.Prefix, CAPEM: l.CA, Login: l.Login},
		wake:         make(chan struct{}, 1),
		heartbeatNow: make(chan struct{}, 1),
		opened:       make(chan error, 1),
		abandon:      make(chan error, 1),
		members:      map[msgid.Alias]*member{},
		standbys:     map[msgid.Alias]*standby{},
		crashed:      map[msgid.Alias]string{},
	}
	w.conn.LocalKey = localkey.Key(l.LocalKey)
	if _, err := natscluster.ReadAuthority(l.CAFile); err == nil {
		w.conn.CA = l.CAFile
	}
	plan.Name = string(l.Slot.Instance) // to the outside, such as sinks, two submissions of one program are two topologies
	if l.From != nil {
		if w.before, err = versionOf(b.Override(l.From.Parallel), chosen, l.From.Plan, l.From.Written); err != nil {
			return nil, err
		}
	}
	w.orders.Store(ordersOf(&l.Assignment))
	w.skips.Store(new(l.Assignment.Skips))
	w.subjects = w.conn.Subjects()
	if w.user, err = w.conn.User(); err != nil {
		return nil, err
	}
	for _, o := range plan.Operators {
		if o.Spout != nil {
			o.Spout = spout.Gate(o.Spout, func(_ spout.Spout, task int) bool { return w.inactive(o.Tasks[task].Alias) })
		}
	}
	if l.Assignment.Start != nil {
		w.importer = newImporter(w.onProbation, env{w}.Heartbeat)
	}
	w.core = core.New(env{w}, w.stopWait())
	_, err = w.core.Assign(&l.Assignment)
	return w, err
}

// Bounds of the time that tasks have to end. It is shorter than the supervisor's, so that the worker can report which task
// has not ended before it is killed.
const (
	defaultStopWait = 5 * time.Second
	reportTime      = 500 * time.Millisecond
)

// stopWait is how long tasks have to end.
func (w *worker) stopWait() time.Duration {
	all := cmp.Or(w.launch.StopWait, defaultStopWait)
	return max(all-reportTime, all/2)
}

// run connects, follows orders until there is an end, and lets go of everything.
func (w *worker) run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if err := w.openControl(ctx); err != nil || w.nc == nil {
		return err
	}
	events := routine.Start(context.Background(), w.events.Run) // they outlast the tasks
	w.group.Go(func() { w.opened <- w.open(ctx) })
	w.group.Go(func() { w.sendHeartbeats(ctx) })
	w.group.Go(func() { w.renewOwn(ctx) })
	l := w.core.Assignment()
	w.log.Info("worker begins", zap.Stringer("slot", w.launch.Slot), zap.Int("tasks", len(l.Tasks)), zap.Uint64("revision", l.Revision))
	err := w.loop(ctx)
	stop()
	w.closeStandbys()
	w.profiles.Close()
	err = errors.Join(err, w.wait())
	events()
	w.close()
	w.log.Info("worker ends", zap.Error(err))
	return err
}

// wait waits until all goroutines of the worker have ended, or returns an error that names the tasks that have not.
func (w *worker) wait() error {
	if routine.Within(w.stopWait(), routine.Done(&w.group)) {
		return nil
	}
	var stuck []string
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.plan.Tasks {
		if m := w.members[t.Alias]; m != nil && !m.over() {
			stuck = append(stuck, m.stuckText())
			w.publish(cluster.Event{Kind: cluster.TaskStuck, Task: t.Alias.String(), Text: "ordered to stop, " + m.stuckText()})
		}
	}
	if len(stuck) == 0 {
		return nil
	}
	return fmt.Errorf("ordered to stop, %s: an operator must return when its context ends", strings.Join(stuck, "; "))
}

func (w *worker) close() {
	if w.transport != nil {
		_ = w.transport.Close()
	}
	natscheck.Close(w.nc)
}

// openControl connects for orders, requests, heartbeats and events. It returns nil without a line if ctx ends first.
func (w *worker) openControl(ctx context.Context) error {
	return w.retry(ctx, "connect", func() (err error) {
		nc, err := w.conn.Connect("askback "+w.launch.Slot.String(), w.user,
			nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { w.asyncError(err) }),
			nats.DisconnectErrHandler(func(_ *nats.Conn, err error) { w.log.Warn("line broken", zap.Error(err)) }),
			nats.ReconnectHandler(func(*nats.Conn) { w.log.Info("line restored") }),
		)
		if err != nil {
			return err
		}
		w.nc, w.events = nc, natscluster.NewEventQueue(nc, w.subjects)
		if err = w.listen(); err != nil {
			natscheck.Close(nc)
			w.nc = nil
		}
		return err
	})
}

// open connects for tuples and opens the log.
func (w *worker) open(ctx context.Context) error {
	options, err := w.conn.Options(w.user)
	if err != nil {
		return err
	}
	instance := string(w.launch.Slot.Instance)
	err = w.retry(ctx, "connect for tuples", func() (err error) {
		w.network, err = natschan.Dial(natschan.Config{
			URL: w.launch.Servers, Prefix: string(w.subjects), Topology: instance, Together: len(w.plan.Tasks) <= cluster.FewTasks,
			Name: "askback " + w.launch.Slot.String(), Options: append(options, nats.NoEcho()), OnEvent: w.onEvent,
		})
		return err
	})
	if err != nil || w.network == nil {
		return err
	}
	w.bundles = bundlechan.New(bundlechan.Config{Network: w.network, Gate: w.network.Gate, Alone: w.mirrors.wanted})
	w.transport = workerchan.New(workerchan.Config{Memory: localchan.New(w.network.MaxPayload()), Network: w.bundles, Mirror: w.mirrors.wanted})
	w.group.Go(func() { w.watchRoom(ctx) })
	if w.launch.From != nil {
		if w.origin, err = w.openLog(ctx, string(w.launch.From.Instance)); err != nil {
			return err
		}
	}
	if w.tasklog, err = w.openLog(ctx, instance); err != nil || w.importer == nil {
		return err
	}
	return w.openStart(ctx)
}

// openLog opens the log of an instance. It returns nil if ctx ends first.
func (w *worker) openLog(ctx context.Context, instance string) (log checkpoint.Log, err error) {
	err = w.retry(ctx, "open the log", func() error {
		opened, err := natslog.Open(ctx, w.network.Control(), natslog.Options{
			Prefix: string(w.subjects), Topology: instance, Durability: natslog.Durability(w.launch.Durability), Attach: true,
		})
		if err == nil {
			log, w.logLimit = opened, opened.Limit()
		}
		return err
	})
	return log, err
}

// retry tries until it is done, ctx has ended (it returns nil), or trying again would not help.
func (w *worker) retry(ctx context.Context, what string, do func() error) error {
	permanent := func(err error) bool {
		return errors.Is(err, natscluster.ErrInsecure) || errors.Is(err, natscluster.ErrCredentials) || errors.Is(err, channel.ErrAddress) || errors.As(err, new(*natslog.ConfigError)) ||
			errors.Is(err, stored.ErrNewer)
	}
	err := retry.Do(ctx, retry.Policy{
		Min: 50 * time.Millisecond, Max: 2 * time.Second,
		Again:  func(err error) bool { return !permanent(err) },
		Failed: func(err error) { w.log.Warn("cannot "+what+" yet", zap.Error(err)) },
	}, do)
	if err == nil || ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("%s: %w", what, err)
}
