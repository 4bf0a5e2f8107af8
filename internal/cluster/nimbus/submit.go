package nimbus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/cluster/nimbus/loop"
)

// prepareTimeout limits the preparation of a submission: reading a gigabyte, and making a stream with replicas.
const prepareTimeout = time.Minute

// submit prepares a submission asynchronously, then writes it.
func (t *term) submit(_ context.Context, who sender, q *cluster.SubmitRequest, r reply) error {
	if signer := q.Artefact.Signer; !t.cfg.Trust.Open() && signer != "" && signer != who.key() {
		return t.denied(who.name(), fmt.Sprintf("%s submits %.80s with the signature of %.80q", who.name(), q.Spec.Name, signer))
	}
	if t.removing[q.Artefact.SHA256] {
		return loop.ErrBusy
	}
	q.By = who.name()
	t.Submit(q, func(record *cluster.Record, err error) { r.send(record, err) })
	return nil
}

// prepareAsync prepares a submission on a goroutine of its own, unless too many are under way.
func (t *term) prepareAsync(ctx context.Context, s *core.Submission) bool {
	return t.runAsync(func() {
		err := t.prepare(ctx, s)
		t.enqueueWait(ctx, func(ctx context.Context) { t.Submitted(ctx, s, s.Request.By, err) })
	}) == nil
}

// prepare verifies the program, and makes the log, or stamps the one that the topology has.
func (t *term) prepare(ctx context.Context, s *core.Submission) error {
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	if err := t.verifyArtefact(ctx, s.Request); err != nil {
		return err
	}
	if s.Request.Resume {
		return unavailable(t.stampLog(ctx, s.Instance))
	}
	if t.cfg.Unsynced {
		return cluster.CodeBadRequest.Errorf("a power cut would lose what the NATS servers have acknowledged: " +
			`set "sync_interval: always" in each server's configuration, restart them, and start nimbus with ` +
			"--durability power; or accept that loss with --durability process")
	}
	if t.full() { // the record would be refused, and each try would leave a log behind
		return unavailable(errors.New(t.fullStore(ctx, t.js)))
	}
	if err := t.makeLog(ctx, s.Instance, t.cfg.Durability, s.Request.TaskLogSize); err != nil {
		return unavailable(fmt.Errorf("no task log can be made for %s: %w", s.Instance.Name(), err))
	}
	return nil
}

// verifyArtefact refuses a program that is missing, damaged, or signed by an untrusted user.
func (t *term) verifyArtefact(ctx context.Context, q *cluster.SubmitRequest) error {
	trust := t.cfg.Trust
	trust.Now = time.Now()
	err := artefact.Verify(q.Artefact, artefact.Statement{Name: q.Spec.Name, Args: q.Args, Sealed: q.Sealed, Nonce: q.Nonce}, trust)
	if err == nil {
		err = t.verified.check(ctx, t.nc, t.subjects, q.Artefact)
	}
	if errors.Is(err, artefact.ErrMissing) { // the user uploads it again
		return &cluster.RequestError{Code: cluster.CodeNotFound, Text: err.Error()}
	}
	for _, theirs := range []error{artefact.ErrDigest, artefact.ErrMismatch, artefact.ErrSignature, artefact.ErrUntrusted} {
		if errors.Is(err, theirs) {
			return &cluster.RequestError{Code: cluster.CodeBadRequest, Text: err.Error()}
		}
	}
	return unavailable(err)
}

// unavailable makes an error a refusal after which the request may be repeated.
func unavailable(err error) error {
	if err == nil {
		return nil
	}
	return &cluster.RequestError{Code: cluster.CodeUnavailable, Text: err.Error()}
}

// verified holds the digests of programs that have been verified: each is read once, afterwards only looked up.
type verified struct {
	mu   sync.Mutex
	seen map[string]string // by digest: the id of the object
}

// maxVerified bounds the number of remembered digests.
const maxVerified = 1000

func (v *verified) check(ctx context.Context, nc *nats.Conn, p natscluster.Subjects, a cluster.Artefact) error {
	object, err := artefact.Find(ctx, nc, p, a)
	if err != nil {
		return err
	}
	v.mu.Lock()
	known := v.seen[a.SHA256] == object
	v.mu.Unlock()
	if known {
		return nil
	}
	err = artefact.Get(ctx, nc, p, a, io.Discard)
	if errors.Is(err, artefact.ErrMismatch) {
		return errors.Join(err, artefact.Remove(ctx, nc, p, a)) // the next submission uploads it anew
	}
	if err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.seen == nil || len(v.seen) >= maxVerified {
		v.seen = map[string]string{}
	}
	v.seen[a.SHA256] = object
	return nil
}
