package supervisor

import (
	"context"
	"fmt"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/supervisor/core"
)

// A login is a worker's NATS user, with the tasks and time that it is for. It is kept on disk, so that the worker can
// be started again while no nimbus answers.
type login struct {
	JWT  string `json:"jwt,omitempty"`
	Seed string `json:"seed,omitempty"`
	Key  string `json:"key"`
	core.Login
}

// user returns the NATS user.
func (l login) user() cluster.Login { return cluster.Login{JWT: l.JWT, Seed: l.Seed} }

// String keeps the seed out of logs and errors.
func (l login) String() string { return l.user().String() }

// GoString keeps the seed out of %#v.
func (l login) GoString() string { return l.user().String() }

// covers reports whether a worker can use it for a while.
func (l *login) covers(w *core.Desired, now time.Time) bool {
	return l != nil && l.Covers(w.Tasks(), now)
}

// loginTimeout is how long nimbus is asked for a login at a time.
const loginTimeout = 5 * time.Second

// askLogin asks nimbus for a JWT of a worker's key. The key stays the same for as long as the slot is wanted: a worker
// that lives need only take the new JWT.
func (s *Supervisor) askLogin(ctx context.Context, slot cluster.WorkerSlot, w *core.Desired, old *login) (*login, error) {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	l := &login{Login: core.Login{Tasks: w.Tasks(), Issued: time.Now()}}
	if old != nil {
		l.Seed, l.Key = old.Seed, old.Key
	} else {
		pair, err := nkeys.CreateUser()
		if err != nil {
			return nil, fmt.Errorf("make a key for worker %s: %w", slot, err)
		}
		defer pair.Wipe()
		seed, err1 := pair.Seed()
		key, err2 := pair.PublicKey()
		if err1 != nil || err2 != nil {
			return nil, fmt.Errorf("make a key for worker %s", slot)
		}
		l.Seed, l.Key = string(seed), key
	}
	reply, err := natscluster.Request[cluster.LoginReply](ctx, s.nc, s.subjects.HostAPI(s.cfg.Name, cluster.VerbLogin),
		cluster.LoginRequest{Slot: slot, Key: l.Key})
	if err != nil {
		return nil, fmt.Errorf("login of worker %s: %w", slot, err)
	}
	if reply.JWT == "" {
		return nil, fmt.Errorf("login of worker %s: nimbus has no key to issue it with: set its account's signing key", slot)
	}
	l.JWT, l.Until = reply.JWT, reply.Expires
	if reply.Tasks != nil {
		l.Tasks = core.Names(reply.Tasks)
	}
	return l, s.dir.put(slot, loginFile, l)
}
