package natscluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/lease"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/msgid"
)

// LeaseTTL is how long a lease lasts unless it is renewed.
const LeaseTTL = 2 * time.Second

// LeaseChanged is the subject on which each write of the lease is announced.
func (p Subjects) LeaseChanged() string { return p.Changed(leaseKey) }

// A Candidate is a nimbus that wants to lead. It remembers from term to term which NATS servers were slow.
type Candidate struct {
	nc       *nats.Conn
	subjects Subjects
	name     string
	ttl      time.Duration
	pace     *pace
}

// NewCandidate returns a candidate for a lease that lasts for a TTL; 0 is LeaseTTL. It ends with its connection.
func NewCandidate(nc *nats.Conn, p Subjects, name string, ttl time.Duration) *Candidate {
	ttl = cmp.Or(ttl, LeaseTTL)
	return &Candidate{nc: nc, subjects: p, name: name, ttl: ttl, pace: newPace(OpenReader(nc, p), ttl)}
}

// Campaign waits until it holds the lease, then takes over: it writes the next epoch, and returns the Leadership of it.
// It goes on through losses of the connection until ctx ends. It ends with ErrNotSetUp if there is no bucket, or not any
// more: call Setup and try again; with cluster.ErrFull if the store has no room for the lease; and with ErrNoLeader.
// Close a Leadership before the next Campaign. Package lease decides.
func (n *Candidate) Campaign(ctx context.Context) (*Leadership, error) {
	nc, p, name, ttl, pace := n.nc, n.subjects, n.name, n.ttl, n.pace
	if err := cluster.CheckName("nimbus", name, msgid.MaxName); err != nil {
		return nil, err
	}
	if ttl < lease.MinTTL || ttl > lease.MaxTTL {
		return nil, fmt.Errorf("lease of %v: want %v to %v", ttl, lease.MinTTL, lease.MaxTTL)
	}
	wake := make(chan struct{}, 1)
	sub, err := nc.Subscribe(p.LeaseChanged(), func(*nats.Msg) { routine.Wake(wake) })
	if err != nil {
		return nil, fmt.Errorf("campaign: %w", err)
	}
	defer func() { _ = sub.Unsubscribe() }()
	b := OpenReader(nc, p)
	b.patience = max(tryTimeout, ttl/2)
	began := time.Now()
	c := lease.NewCandidate(lease.Claim{Name: name, Nonce: rand.Text(), TTL: ttl})
	var unwritten time.Time // since when no write has been answered: a stream that has met a write error answers reads only
	for {
		switch s := c.Next(time.Now()); s.Request {
		case lease.Over:
			l := newLeadership(b, c.Holder())
			l.start(pace)
			return l, nil
		case lease.Wait:
			if err == nil { // another candidate holds the lease, so it can be written
				unwritten = time.Time{}
			}
			wait(ctx, s.At, wake)
		default:
			sent := time.Now()
			err = b.campaign(ctx, c, s)
			if s.Request == lease.WriteLease || s.Request == lease.WriteEpoch {
				pace.noteVacancy()
				pace.noteWrite(sent, err)
				switch {
				case !errors.Is(err, cluster.ErrUnknown):
					unwritten = time.Time{}
				case unwritten.IsZero():
					unwritten = sent
				}
			} else {
				pace.noteRead(sent, err)
			}
		}
		if routine.Ready(wake) {
			c.Wake()
		}
		silent := min(pace.silent(), time.Since(began))
		switch {
		case jsapi.Closed(err), errors.Is(err, ErrNotSetUp), errors.Is(err, cluster.ErrFull):
			return nil, fmt.Errorf("campaign: %w", err)
		case max(silent, since(unwritten)) > max(silentFor, 4*ttl) && errors.Is(err, cluster.ErrUnknown):
			return nil, fmt.Errorf("campaign: %w: %w", ErrNoLeader, err)
		case ctx.Err() != nil:
			return nil, fmt.Errorf("campaign: %w", context.Cause(ctx))
		}
	}
}

// since returns the time since a moment, and 0 if there was none.
func since(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Since(t)
}

// ErrNoLeader occurs when the bucket's stream has answered no request, or no write, for long: it may have no leader, since less
// than a majority of its servers is up, or their stores or disks are full.
var ErrNoLeader = errors.New("the bucket does not answer")

// silentFor is the time without an answer that ends a campaign. NATS elects a leader within nine seconds.
const silentFor = 10 * time.Second

// wait waits until a moment, or until there is something in wake; it leaves it there.
func wait(ctx context.Context, until time.Time, wake chan struct{}) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Until(until)):
	case <-wake:
		routine.Wake(wake)
	}
}

// campaign makes the request of a candidate's step.
func (b *Bucket) campaign(ctx context.Context, c *lease.Candidate, s lease.Step) error {
	var v lease.Value
	var err error
	switch sent := time.Now(); s.Request {
	case lease.ReadLease:
		v, err = b.value(ctx, leaseKey)
		c.LeaseRead(time.Now(), v, err)
	case lease.WriteLease:
		v.Revision, err = b.writeLease(ctx, s)
		c.LeaseWritten(time.Now(), sent, v.Revision, err)
	case lease.ReadEpoch:
		v, err = b.value(ctx, epochKey)
		c.EpochRead(time.Now(), v, err)
	case lease.WriteEpoch:
		v.Revision, err = b.writeEpoch(ctx, s)
		c.EpochWritten(time.Now(), v.Revision, err)
	}
	return err
}

// value reads the lease or the epoch.
func (b *Bucket) value(ctx context.Context, key string) (lease.Value, error) {
	e, err := b.last(ctx, key)
	if err != nil {
		return lease.Value{}, err
	}
	return lease.Read(e.revision, e.gone, e.data), nil
}

// Leader returns the name of the nimbus that holds the lease, "" if none does, and the lease's revision, which grows with each renewal.
func (b *Bucket) Leader(ctx context.Context) (name string, revision uint64, err error) {
	v, err := b.value(ctx, leaseKey)
	if err != nil || v.Gone || v.Revision == 0 || v.Damaged != nil {
		return "", v.Revision, err
	}
	return v.Claim.Name, v.Revision, nil
}

// Headers of JetStream.
const (
	expectSequence = "Nats-Expected-Last-Subject-Sequence"
	expectSubject  = "Nats-Expected-Last-Subject-Sequence-Subject"
	ttlHeader      = "Nats-TTL"
	operation      = "KV-Operation"
	rollup         = "Nats-Rollup"
)

// writeLease writes the lease with a TTL: an update through the KV interface would clear it.
func (b *Bucket) writeLease(ctx context.Context, s lease.Step) (uint64, error) {
	m := b.conditional(leaseKey, s.Revision)
	m.Data, _ = json.Marshal(s.Claim)
	m.Header.Set(ttlHeader, strconv.Itoa(int((s.Claim.TTL+time.Second-1)/time.Second))) // whole seconds; at least 1
	return b.publish(ctx, m)
}

func (b *Bucket) writeEpoch(ctx context.Context, s lease.Step) (uint64, error) {
	m := b.conditional(epochKey, s.Revision)
	m.Data, _ = json.Marshal(s.Claim)
	return b.publish(ctx, m)
}

// releaseLease gives a lease up, if its revision is still that of its holder.
func (b *Bucket) releaseLease(ctx context.Context, revision uint64) error {
	m := b.conditional(leaseKey, revision)
	m.Header.Set(operation, "DEL")
	_, err := b.publish(ctx, m)
	if errors.Is(err, errConflict) {
		return nil
	}
	return err
}

// conditional returns a message that is stored if the key's revision is that one.
func (b *Bucket) conditional(key string, revision uint64) *nats.Msg {
	m := nats.NewMsg(b.subject(key))
	m.Header.Set(expectSequence, strconv.FormatUint(revision, 10))
	return m
}
