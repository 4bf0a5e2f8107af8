package natslog

import (
	"cmp"
	"fmt"
	"time"

	"github.com/askback/askback/msgid"
)

// Options of Open.
type Options struct {
	// Prefix begins the names of the stream and of its subjects; default "askback". Same rule as a topology's name.
	Prefix string
	// Topology is the topology's name.
	Topology string
	// Domain is the JetStream domain of the stream; default: the JetStream of the connection's server.
	Domain string
	// Probe makes Open ask, before it makes the stream, whether one in another domain has its subjects. That takes the
	// permission to append.
	Probe bool
	// Plan is the version of the topology's plan, which the stream keeps. A stream of another plan is rejected. Default: none.
	Plan uint64
	// AnyPlan opens a stream of another plan too. No task may write to it: see Log.OtherPlan.
	AnyPlan bool
	// PlanOf returns the version that the plan had in an earlier stored format. Default: Plan.
	PlanOf func(format int) uint64
	// Layout and Program go into the Label of a stream that is made.
	Layout  uint64
	Program string
	// Durability is the guarantee of the server's disk settings; default Process. It does not change them.
	Durability Durability
	// SyncInterval is the server's sync_interval; default: that with which the stream was made, else 2 minutes, which is
	// the server's default. It matters under Process only: an entry counts as safe from a power cut after twice that time.
	SyncInterval time.Duration
	// OnDisk returns a position up to which the caller has synced the stream. Default: only the server syncs.
	OnDisk func() uint64
	// RefuseShortened makes Audit fail with ErrShortened where it would report a shortened log.
	RefuseShortened bool
	// Replicas of the stream; default 1. One that exists with fewer gets more.
	Replicas int
	// MaxBytes limits the stream when it is made; default: no limit. An append without room fails with ErrFull; no entry is
	// dropped to make room.
	MaxBytes int64
	// Metadata are added to those of the stream when it is made.
	Metadata map[string]string
	// BeforeMetadata is called before each change of the stream's metadata. Its error prevents the change.
	BeforeMetadata func() error
	// OnMetadata is called after each change of the stream's metadata, before the change is relied on.
	OnMetadata func()
	// Attach leaves the making of the stream to another party: Open and Reopen fail with checkpoint.ErrGone while there is
	// none.
	Attach bool
	// Timeout limits each operation whose context has no deadline; default 5 s.
	Timeout time.Duration
}

// A Durability is the set of failures that an acknowledged entry survives. It is a property of the server's configuration
// (jetstream.sync_interval), which a client can neither set nor read, so natslog trusts its caller.
type Durability string

const (
	// Process survives any crash of processes, kill -9 of the server included. A power cut or a crash of the
	// machine takes the newest entries, up to sync_interval (2 minutes by default) of them.
	Process Durability = "process"
	// Power survives a power cut too. It needs "sync_interval: always" in the server's jetstream block; an append
	// then takes some 300 µs instead of some 20.
	Power Durability = "power"
)

func (o *Options) check() error {
	o.Prefix = cmp.Or(o.Prefix, DefaultPrefix)
	o.Durability = cmp.Or(o.Durability, Process)
	if o.Timeout <= 0 {
		o.Timeout = defaultTimeout
	}
	o.Replicas = max(o.Replicas, 1)
	switch {
	case !msgid.ValidName(o.Prefix):
		return fmt.Errorf("prefix %.80q: want 1 to %d of A-Z a-z 0-9 _ -", o.Prefix, msgid.MaxName)
	case !msgid.ValidName(o.Topology):
		return fmt.Errorf("topology %.80q: want 1 to %d of A-Z a-z 0-9 _ -", o.Topology, msgid.MaxName)
	case o.Durability != Process && o.Durability != Power:
		return fmt.Errorf("durability %.80q: want %q or %q", o.Durability, Process, Power)
	}
	return nil
}

// DefaultPrefix begins the names of streams and subjects unless Options set another one.
const DefaultPrefix = "askback"

// StreamName returns the name of a topology's stream.
func StreamName(prefix, topology string) string { return prefix + "-" + topology }
