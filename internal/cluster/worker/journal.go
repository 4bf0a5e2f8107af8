package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/transport/natscheck"
)

// journalWithin is how long nimbus may take to make a journal.
const journalWithin = 15 * time.Second

// lendJournal implements localrun.Run.Journal. Nimbus's last answer is kept with the slot, as the worker's
// login is, so that the port opens again while no nimbus answers. Its JWT is of no use without the slot's key.
func (w *worker) lendJournal(ctx context.Context, c jetstream.StreamConfig) (*localrun.Journal, error) {
	user, err := w.conn.User()
	if err != nil {
		return nil, err
	}
	q := cluster.JournalRequest{Slot: w.launch.Slot, Key: user.Key(), Source: c.Name, MaxBytes: c.MaxBytes, MaxAge: c.MaxAge, Window: c.Duplicates, Replicas: c.Replicas}
	var last cluster.JournalReply
	file, within := filepath.Join(w.launch.StateDir, c.Name+".journal"), journalWithin
	if text, err := os.ReadFile(file); err == nil && json.Unmarshal(text, &last) == nil {
		if user.SetJWT(last.JWT); last.JWT == "" || time.Until(user.Expires()) > time.Second {
			within = time.Second
		}
	}
	ask := func(ctx context.Context) (string, error) {
		a, err := natscluster.Request[cluster.JournalReply](ctx, w.nc, w.subjects.WorkerAPI(q.Slot, cluster.VerbJournal), q)
		if err == nil {
			text, _ := json.Marshal(a) // of texts
			last, _, _ = a, os.MkdirAll(w.launch.StateDir, 0o700), os.WriteFile(file, text, 0o600)
		}
		return last.JWT, err
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	token, err := ask(ctx)
	switch {
	case err == nil, within < journalWithin && ctx.Err() != nil:
	case errors.Is(err, cluster.ErrNoNimbus):
		return nil, fmt.Errorf("%w: start one, or give the webhook a Conn", err)
	default:
		return nil, err
	}
	user.SetJWT(token)
	nc, err := w.conn.Connect("askback journal "+q.Slot.String(), user)
	if err != nil {
		return nil, err
	}
	j := &localrun.Journal{Conn: nc, Stream: last.Stream, Subjects: last.Subjects} // before a renewal writes last
	stop := routine.Start(context.Background(), func(ctx context.Context) {
		w.renew(ctx, user, nc.IsReconnecting, ask)
	})
	j.Close = func() { stop(); natscheck.Close(nc) }
	return j, nil
}
