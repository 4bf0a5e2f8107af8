package worker

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

func TestRenewsAtHalfLife(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		const life = 4 * time.Second
		nc, err := nats.Connect("", nats.InProcessServer(natstest.Serve(t, &server.Options{DontListen: true})))
		must.Do(t, err)
		defer nc.Close()
		began := time.Now()
		claims := jwt.NewUserClaims(must.Get(must.Get(nkeys.CreateUser()).PublicKey()))
		claims.Expires = began.Add(life).Unix()
		slot := cluster.WorkerSlot{Instance: "words-aaaaaaaa", Supervisor: "here"}
		w := &worker{launch: &cluster.Launch{Slot: slot}, log: newLogger(&bytes.Buffer{}), nc: nc, subjects: "askback", user: &natscluster.User{}}
		w.user.SetJWT(must.Get(claims.Encode(must.Get(nkeys.CreateAccount()))))
		requests, err := nc.SubscribeSync(w.subjects.WorkerAPI(slot, cluster.VerbRenew))
		must.Do(t, err)

		ctx, stop := context.WithCancel(t.Context())
		var renewing sync.WaitGroup
		renewing.Go(func() { w.renewOwn(ctx) })
		defer renewing.Wait()
		defer stop()
		_, err = requests.NextMsg(life)
		if after := time.Since(began); err != nil || after < life/2 || after > life/2+life/20 {
			t.Errorf("a JWT for %v is renewed after %v: %v", life, after, err)
		}
	})
}

// A journal has a JWT of its own, whose issuer may be retired while the worker's holds.
func TestRenewsWhenCutOff(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		claims := jwt.NewUserClaims(must.Get(must.Get(nkeys.CreateUser()).PublicKey()))
		claims.Expires = time.Now().Add(24 * time.Hour).Unix()
		w, user := &worker{log: newLogger(&bytes.Buffer{})}, &natscluster.User{}
		user.SetJWT(must.Get(claims.Encode(must.Get(nkeys.CreateAccount()))))

		var cutOff atomic.Bool
		const cut = time.Hour
		began := time.Now()
		time.AfterFunc(cut, func() { cutOff.Store(true) })
		ctx, stop := context.WithCancel(t.Context())
		w.renew(ctx, user, cutOff.Load, func(context.Context) (string, error) {
			stop()
			return "", nil
		})
		if after := time.Since(began); after < cut || after > cut+renewEvery {
			t.Errorf("a JWT that is refused after %v is renewed after %v", cut, after)
		}
	})
}
