package nimbus

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/transport/natscheck"
)

// errNoStreams occurs when JetStream answers no request about the streams of the cluster.
var errNoStreams = errors.New("JetStream does not answer for the streams of the cluster")

// obstacle returns why no nimbus can lead now, with the remedy, or "" if another attempt may succeed at once.
func (n *Nimbus) obstacle(ctx context.Context, js jetstream.JetStream, err error) string {
	var config *natscheck.ConfigError
	switch {
	case errors.As(err, &config):
		return config.Error()
	case errors.Is(err, cluster.ErrFull):
		return n.fullStore(ctx, js)
	case errors.Is(err, errNoStreams), errors.Is(err, natscluster.ErrNoLeader):
		return "the streams of the cluster take no writes: less than a majority of the NATS servers is up, or their disks or stores are full; start servers, " +
			"make room on their disks, delete streams that are not needed, or raise max_file_store"
	}
	return ""
}

// refusePause is the pause before the next attempt to lead, after an obstacle.
const refusePause = 2 * time.Second

// refuse answers the requests of users with the reason for which no nimbus can lead, until the lease is written or stop
// is called. The next attempt to lead may take ten seconds to fail, and users must get the reason meanwhile, too.
func (n *Nimbus) refuse(nc *nats.Conn, reason string) (stop func()) {
	var subs []*nats.Subscription
	refusal := cluster.CodeUnavailable.Errorf("nimbus %s cannot lead: %s", n.cfg.Name, reason)
	answer := func(m *nats.Msg) {
		if !natscluster.FromStream(m) {
			_ = natscluster.Reply(nc, m.Reply, nil, refusal) // the request is sent again
		}
	}
	anybody := ""
	if !n.cfg.Trust.Open() {
		anybody = "*"
	}
	for _, role := range []cluster.Role{cluster.View, cluster.Operate, cluster.Admin} {
		sub, err := nc.Subscribe(n.subjects.UserAPI(role, "*", anybody), answer)
		if err != nil {
			n.log.Warn("requests are not answered", zap.Error(err))
			break
		}
		subs = append(subs, sub)
	}
	lift := func() {
		for _, sub := range subs {
			_ = sub.Unsubscribe()
		}
	}
	written, err := nc.Subscribe(n.subjects.LeaseChanged(), func(*nats.Msg) { lift() })
	if err != nil { // the connection is closed
		return lift
	}
	return func() { lift(); _ = written.Unsubscribe() }
}
