package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/filelock"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/supervisor/core"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/natscheck"
)

// A Supervisor runs the workers of one host. Make it with New.
type Supervisor struct {
	cfg      Config
	subjects natscluster.Subjects
	dir      dir
	owner    *owner
	limits   *limiter
	boot     string
	keys     keyFiles
	started  time.Time
	pulse    core.Pulse
	detects  atomic.Int64 // the detection time in ns
	probed   probed

	// Fields of one Run.
	user    *natscluster.User
	nc      *nats.Conn
	servers string
	cache   *artefact.Cache
	events  *natscluster.EventQueue
	joined  chan struct{} // closed when a nimbus has let it join
	rejoin  chan struct{} // it is connected again, or was late

	mu       sync.Mutex
	managers map[cluster.WorkerSlot]*workerManager // changed by the reconciler only
	work     sync.WaitGroup                        // the worker managers
	done     chan *workerManager                   // those that have ended
}

// New returns a supervisor, or an error that names the setting that cannot be.
func New(cfg Config) (*Supervisor, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	if err := checkSystem(); err != nil {
		return nil, err
	}
	who, err := ownerOf(cfg.RunAs, cfg.Connection.Creds != "")
	if err != nil {
		return nil, err
	}
	s := &Supervisor{
		cfg: cfg, subjects: cfg.Connection.Subjects(), dir: dir(cfg.Dir), owner: who, boot: bootID(),
		managers: map[cluster.WorkerSlot]*workerManager{},
	}
	if err := s.keys.open(&s.cfg); err != nil {
		return nil, err
	}
	s.detects.Store(int64(cmp.Or(cfg.Detection, cluster.MostDetection)))
	return s, nil
}

// Name returns the name of this supervisor.
func (s *Supervisor) Name() string { return s.cfg.Name }

// open reports whether the cluster has no users.
func (s *Supervisor) open() bool { return s.user.Key() == "" }

// Detection returns after how long without a heartbeat a worker is taken for hung.
func (s *Supervisor) Detection() time.Duration { return time.Duration(s.detects.Load()) }

// Run supervises until ctx ends. Workers live on, unless Config has them stopped. A Supervisor runs once.
func (s *Supervisor) Run(ctx context.Context) error {
	if err := stored.CheckDir(s.cfg.Dir); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	if err := s.dir.make(); err != nil {
		return err
	}
	lock, err := s.dir.lock(filelock.Take)
	if err != nil {
		return fmt.Errorf("start: %w", err)
	}
	defer func() { _ = lock.Close() }()
	if err := stored.StampDir(s.cfg.Dir); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	groups, err := openCgroups(s.cfg.Cgroup)
	if err != nil && s.cfg.Cgroup != "" && s.cfg.Cgroup != "none" {
		return err
	}
	if s.limits = (&limiter{groups: groups, owner: s.owner, processes: s.cfg.Processes, workers: s.cfg.Slots}); !s.limits.byCgroup() {
		if groups != nil {
			err = groups.unlimited
		}
		log := s.cfg.Log.Info
		if errors.Is(err, errNoWorkersUnit) {
			log = s.cfg.Log.Warn
		}
		log("limits are set by rlimit", zap.Bool("cgroups", groups != nil), zap.NamedError("because", err))
	}
	ctx, refuse := context.WithCancelCause(ctx)
	defer refuse(nil)
	if err := s.connect(refuse); err != nil {
		return err
	}
	defer natscheck.Close(s.nc)
	if s.cache, err = artefact.NewCache(s.dir.artefacts(), s.nc, s.subjects); err != nil {
		return err
	}
	s.started = time.Now().Round(0)
	s.done = make(chan *workerManager)
	err = s.supervise(ctx)
	if cause := context.Cause(ctx); errors.Is(cause, natscheck.ErrTooOld) {
		return cause
	}
	return err
}

// connect connects to NATS. A server need not be there: running workers are looked after. It calls refuse for a
// server that does not enforce permissions.
func (s *Supervisor) connect(refuse func(error)) (err error) {
	c := &s.cfg.Connection
	if s.user, err = c.User(); err != nil {
		return err
	}
	s.servers = cmp.Or(c.Servers, nats.DefaultURL)
	s.joined, s.rejoin = make(chan struct{}), make(chan struct{}, 1)
	again := func(nc *nats.Conn) {
		if err := natscheck.Version(nc); err != nil {
			s.cfg.Log.Error("NATS", zap.Error(err))
		}
		if err := natscheck.Bypass(nc); err != nil {
			refuse(err)
			return
		}
		s.registerAgain()
	}
	s.nc, err = c.Connect("supervisor "+s.cfg.Name, s.user, nats.RetryOnFailedConnect(true),
		nats.ConnectHandler(again), nats.ReconnectHandler(again),
		nats.ReconnectErrHandler(func(_ *nats.Conn, err error) { s.probed.dial.Store(&err) }),
		nats.DisconnectErrHandler(func(_ *nats.Conn, err error) {
			s.cfg.Log.Warn("NATS is away", zap.Error(err))
		}),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			s.cfg.Log.Warn("NATS", zap.Error(err))
		}))
	if err == nil {
		s.probed.nc.Store(s.nc)
	}
	return err
}

// registerAgain has the host join once more, soon.
func (s *Supervisor) registerAgain() { routine.Wake(s.rejoin) }

// supervise begins everything, and waits until all has ended.
func (s *Supervisor) supervise(ctx context.Context) error {
	s.events = natscluster.NewEventQueue(s.nc, s.subjects)
	helpers := context.WithoutCancel(ctx) // they end after the worker managers
	defer routine.Start(helpers, s.events.Run, s.sendHeartbeats, s.sendKeepalives, s.join)()

	life, leave := context.WithCancel(context.WithoutCancel(ctx))
	defer s.work.Wait()
	defer leave()
	if err := s.adopt(life); err != nil {
		return err
	}
	if _, err := s.nc.Subscribe(s.subjects.WorkerHeartbeats(s.cfg.Name), s.onHeartbeat); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	logs, err := s.serveLogs(helpers)
	if err != nil {
		return err
	}
	defer logs()
	return s.reconcile(ctx, life)
}

// adopt takes over the workers of an earlier run.
func (s *Supervisor) adopt(life context.Context) error {
	var failed []error
	for _, slot := range s.dir.slots(s.cfg.Name) {
		m := s.newManager(slot)
		if err := m.adopt(time.Now()); err != nil {
			failed = append(failed, err)
			continue
		}
		s.launch(life, m)
	}
	return errors.Join(failed...)
}

// launch starts a worker manager.
func (s *Supervisor) launch(life context.Context, m *workerManager) {
	m.publishStatus() // first: workers reads that of each manager
	s.mu.Lock()
	s.managers[m.slot] = m
	s.mu.Unlock()
	s.work.Go(func() {
		m.manage(life)
		_ = routine.Send(life, s.done, m)
	})
}

// manager returns that of a slot, or nil.
func (s *Supervisor) manager(slot cluster.WorkerSlot) *workerManager {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.managers[slot]
}

// all returns the worker managers.
func (s *Supervisor) all() []*workerManager {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.managers))
}

// oneLine makes an error fit for a line.
func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
