package nimbus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/natscheck"
)

// A Nimbus leads the cluster, or waits to.
type Nimbus struct {
	cfg      Config
	log      *zap.Logger
	subjects natscluster.Subjects
	verified verified

	nc      atomic.Pointer[nats.Conn] // of Run, as soon as it is connected
	leading atomic.Pointer[term]      // nil: it does not lead
	barred  atomic.Pointer[barred]    // why no nimbus could lead; nil: there was no reason yet
	probing sync.Mutex                // one Health at a time: a flood of them takes one place in the loop's queue

	expiries expiries

	editing sync.Mutex // held while the settings of a task log are read and written back
}

// New returns a nimbus. Run starts it.
func New(cfg Config) (*Nimbus, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	return &Nimbus{cfg: cfg, log: cfg.Log.With(zap.String("nimbus", cfg.Name)), subjects: cfg.Connection.Subjects()}, nil
}

// Name returns the name of this nimbus.
func (n *Nimbus) Name() string { return n.cfg.Name }

// Run leads whenever no other does, until ctx ends (it returns nil). All its goroutines have ended when it returns; running
// topologies continue. It waits for NATS for as long as it takes; invalid credentials are an error, and so are a
// store of another format (natscluster.OtherFormat) and a server that does not enforce permissions (natscheck.Bypass).
func (n *Nimbus) Run(ctx context.Context) error {
	user, err := n.cfg.Connection.User()
	if err != nil {
		return err
	}
	nc, err := n.connect(ctx, user)
	if nc == nil {
		return err
	}
	defer nc.Close()
	n.nc.Store(nc)
	js, err := jetstream.New(nc)
	if err != nil {
		return fmt.Errorf("JetStream: %w", err)
	}
	events := natscluster.NewEventQueue(nc, n.subjects)
	defer routine.Start(context.WithoutCancel(ctx), events.Run)()
	defer routine.Start(ctx, func(ctx context.Context) { n.watchCertificates(ctx, nc, user) })()
	var said complaint
	endRefusal := func() {}
	defer func() { endRefusal() }()
	candidate := natscluster.NewCandidate(nc, n.subjects, n.cfg.Name, n.cfg.Lease)
	awaitElection(ctx, js)
	for ctx.Err() == nil {
		if err := natscheck.Bypass(nc); err != nil {
			return err
		}
		err := n.lead(ctx, nc, js, candidate, events, endRefusal)
		if err == nil || ctx.Err() != nil {
			continue
		}
		if natscluster.OtherFormat(err) {
			return err
		}
		if !nc.IsConnected() {
			err = errNotConnected
		} else if reason := n.obstacle(ctx, js, err); reason != "" {
			endLast := endRefusal
			endRefusal = n.refuse(nc, reason)
			endLast()
			said.log(n.log, "cannot lead, will try again: "+reason, err)
			_, revision, _ := n.leader(ctx) // Health names an error of its own
			n.barred.Store(&barred{reason, revision})
			_ = retry.Sleep(ctx, refusePause)
			continue
		}
		endRefusal()
		said.log(n.log, "not leading, will try again", err)
		_ = retry.Sleep(ctx, 200*time.Millisecond)
	}
	return nil
}

// awaitElection gives servers that have just started two seconds to elect a leader. Until then they
// drop requests without an answer, and setUp would wait for all its time.
func awaitElection(ctx context.Context, js jetstream.JetStream) {
	for range 8 {
		brief, cancel := context.WithTimeout(ctx, 250*time.Millisecond)
		_, err := js.AccountInfo(brief)
		if cancel(); !errors.Is(err, context.DeadlineExceeded) {
			return
		}
	}
}

// setUpTimeout is how long the streams of the cluster may take to be made before the reason is logged. An election takes less.
const setUpTimeout = 4 * time.Second

func (n *Nimbus) setUp(ctx context.Context, nc *nats.Conn) error {
	limited, cancel := context.WithTimeout(ctx, setUpTimeout)
	defer cancel()
	err := natscluster.Setup(limited, nc, n.subjects, n.cfg.Replicas)
	if err != nil && ctx.Err() == nil && limited.Err() != nil {
		return fmt.Errorf("%w: %w", errNoStreams, err)
	}
	return err
}

// A complaint is a warning that may be repeated several times a second. It is logged when its reason changes, and otherwise
// once a minute.
type complaint struct {
	reason string
	at     time.Time
}

func (c *complaint) log(to *zap.Logger, what string, err error) {
	if reason := err.Error(); reason != c.reason || time.Since(c.at) >= time.Minute {
		c.reason, c.at = reason, time.Now()
		to.Warn(what, zap.Error(err))
	}
}

// connect connects as soon as there is a server. It returns nil without an error if ctx ends before.
func (n *Nimbus) connect(ctx context.Context, user *natscluster.User) (nc *nats.Conn, err error) {
	permanent := func(err error) bool {
		return errors.Is(err, natscluster.ErrInsecure) || errors.Is(err, natscluster.ErrCredentials) || errors.Is(err, natscluster.ErrAddress) ||
			errors.Is(err, cluster.ErrName) || errors.Is(err, nats.ErrAuthorization) && user.Key() != ""
	}
	var said complaint
	err = retry.Do(ctx, retry.Policy{
		Min:    250 * time.Millisecond,
		Again:  func(err error) bool { return !permanent(err) },
		Failed: func(err error) { said.log(n.log, "no NATS server that can be used yet, waiting", err) },
	}, func() (err error) {
		nc, err = n.cfg.Connection.Connect("nimbus "+n.cfg.Name, user, nats.ErrorHandler(n.onError))
		return err
	})
	if err != nil && !permanent(err) { // ctx has ended
		return nil, nil
	}
	return nc, err
}

// onError logs asynchronous errors of the connection, such as a denied publish.
func (n *Nimbus) onError(_ *nats.Conn, sub *nats.Subscription, err error) {
	on := ""
	if sub != nil {
		on = sub.Subject
	}
	n.log.Warn("NATS", zap.String("subject", on), zap.Error(err))
}

// checkStamp refuses a bucket that a later release has stamped while this nimbus stood by. A bucket
// that does not answer soon passes: the takeover must not wait, and newer records are refused too.
func (n *Nimbus) checkStamp(ctx context.Context, js jetstream.JetStream) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	bucket, err := js.Stream(ctx, "KV_"+n.subjects.Bucket())
	if err != nil {
		return nil
	}
	return stored.CheckStamp("the cluster's store", bucket.CachedInfo().Config.Metadata[stored.Key])
}

// lead waits for the lease, and leads until its term ends. It calls onLease when it has that.
func (n *Nimbus) lead(ctx context.Context, nc *nats.Conn, js jetstream.JetStream, candidate *natscluster.Candidate,
	events *natscluster.EventQueue, onLease func()) error {
	if err := n.setUp(ctx, nc); err != nil {
		return err
	}
	if leader, _, _ := n.leader(ctx); leader != "" && leader != n.cfg.Name { // lest one that only waits seem to hang
		n.log.Info("standing by: another nimbus leads, and this one takes over when that ends", zap.String("leader", leader))
	}
	won, err := candidate.Campaign(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = won.Close() }()
	onLease()
	if err := n.checkStamp(ctx, js); err != nil {
		return err
	}
	t := newTerm(n, nc, js, won, won.Full, events)
	n.leading.Store(t)
	defer n.leading.Store(nil)
	return t.run(ctx, won.Done(), won.Err)
}
