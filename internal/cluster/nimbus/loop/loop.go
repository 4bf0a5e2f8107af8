package loop

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
)

// A Config holds the surroundings of a Loop. All functions are called on its goroutine, and must not block.
type Config struct {
	Core       core.Config
	Durability string // of new task logs
	Writer     cluster.Writer
	Now        func() time.Time
	Publish    func(...cluster.Event)
	Depose     func(error) // ends the term: its ctx has ended when it returns
	NotWritten func(error) // is called with the error of a write that had no effect
	// Prepare begins the preparation of a submission; Submitted must follow. It returns false if too many are under way.
	Prepare func(*core.Submission) bool
	// PrepareHandover begins to make the store of a record's handover, and the log of its next instance; Prepared must follow.
	PrepareHandover func(*cluster.Record)
}

// A Loop holds the knowledge of a term, and performs its steps.
type Loop struct {
	*core.Core
	cfg        Config
	writeAfter time.Time                     // until when nothing more is decided, after a write was refused
	waiting    map[*core.Submission][]Answer // answers that wait for a submission
}

// An Answer is called with the record that a request has led to, or with the error.
type Answer func(*cluster.Record, error)

// writeRetryAfter is how long no decision is made after a write was refused.
const writeRetryAfter = time.Second

// maxWaiting bounds the answers that wait for one submission.
const maxWaiting = 16

// Errors of steps.
var (
	// ErrLeaseOver occurs when the lease was not renewed in time, as after the process, or the whole machine, was stopped.
	ErrLeaseOver = errors.New("the lease has ended")
	// ErrOver occurs when this leader cannot decide any more. The next leader will.
	ErrOver = cluster.ErrOver
	// ErrBusy occurs when too many requests wait.
	ErrBusy = &cluster.RequestError{Code: cluster.CodeUnavailable, Text: "nimbus is busy: try again in a moment"}
)

// New returns the loop of a term, which knows nothing yet.
func New(cfg Config) *Loop {
	return &Loop{Core: core.New(cfg.Core), cfg: cfg, waiting: map[*core.Submission][]Answer{}}
}

// Load reads records and hosts. It comes before all other steps.
func (l *Loop) Load(ctx context.Context) error {
	records, err := l.cfg.Writer.Records(ctx)
	if err != nil {
		return fmt.Errorf("read records: %w", err)
	}
	hosts, err := l.cfg.Writer.Hosts(ctx)
	if err != nil {
		return fmt.Errorf("read hosts: %w", err)
	}
	l.Core.Load(l.cfg.Now(), records, hosts)
	return nil
}

// CheckLease must be called before each step. If the lease has ended, so does the term: others may have led since, and their
// answers count.
func (l *Loop) CheckLease() {
	if !l.cfg.Writer.Leads() {
		l.cfg.Depose(ErrLeaseOver)
	}
}

// Decide writes the decisions that are due. It is a step of its own ten times a second.
func (l *Loop) Decide(ctx context.Context) {
	for ctx.Err() == nil && !l.cfg.Now().Before(l.writeAfter) {
		writes := l.Core.Decide(l.cfg.Now())
		l.cfg.Publish(l.Core.Events()...)
		if len(writes) == 0 {
			for _, r := range l.Unprepared() {
				l.cfg.PrepareHandover(r)
			}
			return
		}
		for i := range writes {
			if err := l.write(ctx, &writes[i]); err != nil {
				l.writeAfter = l.cfg.Now().Add(writeRetryAfter) // the decision will be made again
				return
			}
		}
	}
}

// write puts a decision into the bucket. It goes on for as long as the term does: so afterwards the decision is in force, or
// rejected, or the term is over and the next leader will read the outcome.
func (l *Loop) write(ctx context.Context, w *core.Write) error {
	if ctx.Err() != nil {
		return ErrOver
	}
	var revision uint64
	var err error
	if w.Record == nil {
		err = l.cfg.Writer.DeleteRecord(ctx, w.Name)
	} else {
		revision, err = l.cfg.Writer.PutRecord(ctx, w.Record)
	}
	if err != nil {
		return l.notWritten(ctx, err)
	}
	l.Stored(l.cfg.Now(), w, revision)
	l.cfg.Publish(w.Events...)
	return nil
}

// notWritten returns the refusal for a failed write. If its outcome is unknown, the term ends.
func (l *Loop) notWritten(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, cluster.ErrDeposed) || errors.Is(err, cluster.ErrUnknown) {
		l.cfg.Depose(err)
		return ErrOver
	}
	l.cfg.NotWritten(err)
	code := cluster.CodeInternal
	if errors.Is(err, cluster.ErrFull) {
		code = cluster.CodeUnavailable
	}
	return &cluster.RequestError{Code: code, Text: "it cannot be written down: " + err.Error()}
}

// End refuses the requests that still wait: they will be sent again to the next leader.
func (l *Loop) End() {
	byName := func(a, b *core.Submission) int { return strings.Compare(a.Request.Spec.Name, b.Request.Spec.Name) }
	for _, s := range slices.SortedFunc(maps.Keys(l.waiting), byName) {
		l.answer(s, nil, ErrOver)
	}
}
