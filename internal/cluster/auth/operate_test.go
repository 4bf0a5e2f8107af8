package auth_test

import (
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/must"
)

// SECURITY.md says who can have a server send JetStream's answer to a subject that they may not publish to. If this
// test fails for operate or the supervisor, NATS or the permissions have closed that hole: take it off that page.
func TestWhoCanRedirectAnswers(t *testing.T) {
	t.Parallel()
	y := newYard(t, 1)
	nimbus := y.as(t, "nimbus")
	setup(t, nimbus, 1)
	js := must.Get(jetstream.New(nimbus.Conn))
	bucket := must.Get(js.Stream(t.Context(), "KV_"+p.Bucket()))
	chunk := "$O." + p.Artefacts() + ".C.mine"
	must.Get(y.as(t, "operate").Request(chunk, []byte("forged"), timeout))

	redirect := func(who string) (c *client, key string) {
		c, key = y.as(t, who), "$KV."+p.Bucket()+".by-"+who
		must.Do(t, c.PublishRequest("$JS.API.DIRECT.GET.OBJ_"+p.Artefacts()+"."+chunk, key, nil))
		return c, key
	}
	viewer, key := redirect("view")
	if err := <-viewer.errors; !errors.Is(err, nats.ErrPermissionViolation) {
		t.Errorf("view: %v", err)
	}
	for _, who := range []string{"operate", "supervisor-host-1"} {
		_, key := redirect(who)
		m, err := bucket.GetLastMsgForSubject(t.Context(), key)
		for until := time.Now().Add(timeout); err != nil && time.Now().Before(until); {
			time.Sleep(10 * time.Millisecond)
			m, err = bucket.GetLastMsgForSubject(t.Context(), key)
		}
		if err != nil || string(m.Data) != "forged" || !natscluster.FromStream(&nats.Msg{Header: m.Header}) {
			t.Errorf("%s has not written to the bucket: %v, %v", who, m, err)
		}
	}
	if _, err := bucket.GetLastMsgForSubject(t.Context(), key); !errors.Is(err, jetstream.ErrMsgNotFound) {
		t.Errorf("view has written to the bucket: %v", err)
	}
}
