package supervisor

import (
	"context"
	"errors"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/secret"
	"github.com/askback/askback/internal/cluster/supervisor/core"
)

// prepared is the program and login that a worker needs to start, or the error.
type prepared struct {
	path  string // of the program; "": only the login was asked for
	sha   string // of the program
	login *login // nil in an open cluster
	err   error
}

// prepare gets what a worker needs to start: its program, whose signature and digest are checked, and its login.
func (s *Supervisor) prepare(ctx context.Context, m *workerManager, w *core.Desired, old *login) (p prepared) {
	a := w.Record.Artefact
	p.sha = a.SHA256
	if p.path, p.err = s.fetch(ctx, w.Record); p.err != nil || s.open() {
		return p
	}
	if p.login = old; !old.covers(w, time.Now()) {
		p.login, p.err = s.askLogin(ctx, m.slot, w, old)
	}
	return p
}

// fetch returns the path of a record's program, whose signature and digest it has checked.
func (s *Supervisor) fetch(ctx context.Context, r *cluster.Record) (string, error) {
	if err := artefact.Verify(r.Artefact, artefact.Of(r), s.cfg.Trust); err != nil {
		return "", err
	}
	return s.cache.Fetch(ctx, r.Artefact)
}

// aheadPause is how long a program is not fetched ahead after a change: supervisors that need it at once come first.
const aheadPause = 2 * time.Second

// fetchAhead fetches the programs of all topologies that run, until ctx ends: tasks that move here, since their host is lost,
// need not wait for theirs. One that cannot be fetched is fetched when it is needed.
func (s *Supervisor) fetchAhead(ctx context.Context, running <-chan []*cluster.Record) {
	fetched := map[string]bool{}
	for {
		var all []*cluster.Record
		select {
		case all = <-running:
		case <-ctx.Done():
			return
		}
		if retry.Sleep(ctx, aheadPause) != nil {
			return
		}
		keep := map[string]bool{}
		for _, r := range all {
			a := r.Artefact
			keep[a.SHA256] = fetched[a.SHA256]
			if !keep[a.SHA256] {
				_, err := s.fetch(ctx, r)
				keep[a.SHA256] = err == nil
			}
		}
		fetched = keep
	}
}

// errNoProgram: the artefact is no program that this system can run.
var errNoProgram = errors.New("not a program")

// permanent reports whether a program can never be run: trying again would not help.
func permanent(err error) bool {
	for _, e := range []error{artefact.ErrDigest, artefact.ErrMismatch, artefact.ErrSignature, artefact.ErrUntrusted, errNoProgram, secret.ErrSealed} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}
