package loop_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/cluster/nimbus/loop"
)

// A bucket accepts writes, or fails them.
type bucket struct {
	cluster.Writer // the rest is not called
	records        map[string]*cluster.Record
	fails          error
	lease          bool
	revision       uint64
}

func (b *bucket) Leads() bool                                       { return b.lease }
func (b *bucket) Records(context.Context) ([]cluster.Change, error) { return nil, b.fails }
func (b *bucket) Hosts(context.Context) ([]cluster.Host, error)     { return nil, nil }
func (b *bucket) PutHost(context.Context, *cluster.Host) error      { return b.fails }
func (b *bucket) DeleteRecord(_ context.Context, name string) error {
	delete(b.records, name)
	return b.fails
}
func (b *bucket) PutRecord(_ context.Context, r *cluster.Record) (uint64, error) {
	if b.fails != nil {
		return 0, b.fails
	}
	b.revision++
	b.records[r.Spec.Name] = r
	return b.revision, nil
}

// A site is a loop with its surroundings.
type site struct {
	*loop.Loop
	*bucket
	ctx      context.Context
	now      time.Time
	prepared []*core.Submission
	deposed  error
	events   []cluster.Event
	full     bool // no submission can be prepared
	stop     context.CancelCauseFunc
	done     []string // of a story
}

func newSite(t *testing.T) *site {
	ctx, stop := context.WithCancelCause(t.Context())
	s := &site{bucket: &bucket{records: map[string]*cluster.Record{}, lease: true}, ctx: ctx, stop: stop, now: time.Date(2026, 11, 21, 8, 0, 0, 0, time.UTC)}
	s.Loop = loop.New(loop.Config{
		Durability: "process", Writer: s.bucket, Now: func() time.Time { return s.now },
		Publish: func(all ...cluster.Event) { s.events = append(s.events, all...) },
		Depose:  func(err error) { s.deposed = err; stop(err) }, NotWritten: func(error) {},
		Prepare: func(x *core.Submission) bool { s.prepared = append(s.prepared, x); return !s.full },
	})
	if err := s.Load(ctx); err != nil {
		t.Fatal(err)
	}
	return s
}

func submission(name, nonce string) *cluster.SubmitRequest {
	return &cluster.SubmitRequest{
		Spec:  cluster.Spec{Name: name, Runtime: cluster.Runtime, Operators: []cluster.Operator{{Name: "lines", Spout: true, Parallel: 1}}},
		Nonce: nonce, Workers: 1, Artefact: cluster.Artefact{SHA256: strings.Repeat("ab", 32), Size: 1},
	}
}

// A lease that has ended ends the term before the next step: a leader that was stopped must not answer from what it knew.
func TestLeaseOver(t *testing.T) {
	s := newSite(t)
	if s.CheckLease(); s.deposed != nil {
		t.Fatal(s.deposed)
	}
	s.lease = false
	if s.CheckLease(); !errors.Is(s.deposed, loop.ErrLeaseOver) {
		t.Fatalf("deposed: %v", s.deposed)
	}
	s.Submit(submission("a", "1"), func(*cluster.Record, error) {})
	s.Submitted(s.ctx, s.prepared[0], "anna", nil)
	if len(s.records) > 0 {
		t.Error("it writes after its term")
	}
}

// All who ask for one submission are answered with its record, and another of the name is refused.
func TestSubmit(t *testing.T) {
	s := newSite(t)
	var answers []*cluster.Record
	ask := func() {
		s.Submit(submission("a", "1"), func(r *cluster.Record, err error) { answers = append(answers, r) })
	}
	ask()
	ask()
	var refused error
	s.Submit(submission("a", "2"), func(_ *cluster.Record, err error) { refused = err })
	if len(s.prepared) != 1 || len(answers) > 0 || refused == nil || !strings.Contains(refused.Error(), "exists") {
		t.Fatalf("%d preparations, %d answers, refusal %v", len(s.prepared), len(answers), refused)
	}
	s.Submitted(s.ctx, s.prepared[0], "anna", nil)
	ask()
	if len(answers) != 3 || answers[0] == nil || answers[2].Instance != answers[0].Instance || s.records["a"] == nil {
		t.Errorf("answers %v, records %v", answers, s.records)
	}
}

// A write that is refused leaves the name free, and the term goes on; one whose outcome is unknown ends the term.
func TestNotWritten(t *testing.T) {
	for _, test := range []struct {
		err  error
		ends bool
	}{{errors.New("no space"), false}, {cluster.ErrUnknown, true}, {cluster.ErrDeposed, true}} {
		s := newSite(t)
		s.fails = test.err
		var refused error
		s.Submit(submission("a", "1"), func(_ *cluster.Record, err error) { refused = err })
		s.Submitted(s.ctx, s.prepared[0], "anna", nil)
		if refused == nil || (s.deposed != nil) != test.ends || s.Record("a") != nil {
			t.Errorf("%v: refusal %v, deposed %v, record %v", test.err, refused, s.deposed, s.Record("a"))
		}
		if s.fails = nil; test.ends {
			continue
		}
		s.Submit(submission("a", "2"), func(_ *cluster.Record, err error) { refused = err })
		if s.Submitted(s.ctx, s.prepared[1], "anna", nil); refused != nil {
			t.Errorf("%v: the name is not free: %v", test.err, refused)
		}
	}
}

// Requests that wait when the term ends are refused, to be sent again.
func TestEnd(t *testing.T) {
	s := newSite(t)
	var refused error
	s.Submit(submission("a", "1"), func(_ *cluster.Record, err error) { refused = err })
	if s.End(); !errors.Is(refused, loop.ErrOver) {
		t.Errorf("%v", refused)
	}
	s.full = true
	s.Submit(submission("b", "1"), func(_ *cluster.Record, err error) { refused = err })
	if !errors.Is(refused, loop.ErrBusy) {
		t.Errorf("%v", refused)
	}
}

// A supervisor that was started again asks each second until its last process is gone. Only a name that is taken for good is an event.
func TestJoinRefused(t *testing.T) {
	s := newSite(t)
	first, second := s.now, s.now.Add(time.Minute)
	join := func(started time.Time) error {
		return s.Join(s.ctx, &cluster.Host{Name: "a", Slots: 1, Runtime: cluster.Runtime, Started: started})
	}
	if err := join(first); err != nil {
		t.Fatal(err)
	}
	for _, code := range []cluster.ErrCode{cluster.CodeUnavailable, cluster.CodeConflict} {
		s.HostHeartbeat(s.now, &cluster.HostHeartbeat{Name: "a", Started: first})
		s.events = nil
		var refused *cluster.RequestError
		if err := join(second); !errors.As(err, &refused) || refused.Code != code {
			t.Fatalf("%v, want %s", err, code)
		}
		if published := len(s.events) > 0; published != (code == cluster.CodeConflict) {
			t.Errorf("%v: events %v", refused, s.events)
		}
		s.now = s.now.Add(cluster.HeartbeatEvery)
	}
}
