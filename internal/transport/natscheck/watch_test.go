package natscheck_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/natscheck"
)

// Each watch has its error as soon as AwaitErrors returns, and the program's handler gets just the real ones.
func TestWatchErrors(t *testing.T) {
	may := &server.Permissions{Publish: &server.SubjectPermission{Deny: []string{"no"}}}
	users := []*server.User{{Username: "u", Password: "p", Permissions: may}}
	s := natstest.Serve(t, &server.Options{DontListen: true, Users: users})
	natstest.Ready(t, s)
	nc := must.Get(nats.Connect("", nats.InProcessServer(s), nats.UserInfo("u", "p"), nats.Timeout(time.Minute)))
	defer nc.Close()
	var handled atomic.Int64
	for round := range int64(100) {
		if round%10 == 0 {
			nc.SetErrorHandler(func(*nats.Conn, *nats.Subscription, error) { handled.Add(1) })
		}
		w := natscheck.WatchErrors(nc, func(err error) bool { return errors.Is(err, nats.ErrPermissionViolation) })
		must.Do(t, nc.Publish("no", nil))
		must.Do(t, nc.FlushTimeout(time.Minute))
		must.Do(t, natscheck.AwaitErrors(t.Context(), nc))
		if first, second := w.Take(), w.Take(); first == nil || second != nil || handled.Load() != round+1 {
			t.Fatalf("round %d: the watch has %v and %v, the handler %d errors", round, first, second, handled.Load())
		}
		w.Close()
	}
}
