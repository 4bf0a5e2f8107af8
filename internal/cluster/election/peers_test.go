package election

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// The end of another server is reported, also after a reload. This fails with a version of NATS whose subscriptions differ.
func TestPeers(t *testing.T) {
	start := func(o *server.Options) *server.Server {
		o.Host, o.Port, o.NoSigs, o.Cluster = "127.0.0.1", -1, true, server.ClusterOpts{Name: "test", Host: "127.0.0.1", Port: -1}
		s, err := server.NewServer(o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Shutdown)
		if s.Start(); !s.ReadyForConnections(time.Minute) {
			t.Fatal("the server is not ready")
		}
		return s
	}
	options := &server.Options{}
	s := start(options)
	other := start(&server.Options{Routes: server.RoutesFromStr("nats://" + s.ClusterAddr().String())})
	p := newPeers(s)
	watches := func(n int) {
		try(t, func(context.Context) error {
			if p.watch(s) != n {
				return errors.New("another number of servers is watched")
			}
			return nil
		})
	}
	watches(1)
	<-p.changed // that it is there
	if err := s.ReloadOptions(options.Clone()); err != nil {
		t.Fatal(err)
	}
	other.Shutdown()
	select {
	case <-p.changed:
	case <-time.After(time.Minute):
		t.Fatal("the loss is not reported")
	}
	watches(0)
}
