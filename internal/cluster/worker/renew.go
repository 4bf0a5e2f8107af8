package worker

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// renewEvery is the longest time between two looks at a JWT.
const renewEvery = 5 * time.Second

// renew has a JWT replaced by a request when half its life is over, until ctx ends. The new one counts from the next
// connection on, which the server asks for when the old one has expired. It also asks while the user has no
// connection: the servers may have retired the JWT's issuer.
func (w *worker) renew(
	ctx context.Context, user *natscluster.User, cutOff func() bool, ask func(context.Context) (jwt string, _ error),
) {
	var token string
	var since time.Time
	for {
		if now := user.JWT(); now != token {
			token, since = now, time.Now() // an order may have brought it
		}
		pause := renewEvery
		if until := user.Expires(); !until.IsZero() {
			if life := until.Sub(since); time.Since(since) > life/2 || cutOff() {
				limited, cancel := context.WithTimeout(ctx, max(life/4, time.Second))
				if next, err := ask(limited); err != nil {
					w.log.Warn("the JWT cannot be renewed yet", zap.Time("expires", until), zap.Error(err))
				} else if next != "" {
					user.SetJWT(next)
					w.log.Info("the JWT was renewed", zap.Time("expires", user.Expires()))
				}
				cancel()
			}
			pause = min(pause, max(100*time.Millisecond, time.Until(until)/20))
		}
		if retry.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// renewOwn is renew for the worker's own JWT. Without a connection it cannot ask: its supervisor then restarts it.
func (w *worker) renewOwn(ctx context.Context) {
	w.renew(ctx, w.user, func() bool { return false }, w.askForJWT)
}

// askForJWT asks nimbus for the worker's own.
func (w *worker) askForJWT(ctx context.Context) (string, error) {
	q := cluster.LoginRequest{Slot: w.launch.Slot, Key: w.user.Key()}
	a, err := natscluster.Request[cluster.LoginReply](ctx, w.nc, w.subjects.WorkerAPI(q.Slot, cluster.VerbRenew), q)
	return a.JWT, err
}
