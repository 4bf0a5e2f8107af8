package nimbus_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

// newSiteOn starts a site on three servers, with a nimbus and two hosts.
func newSiteOn(t *testing.T, servers *natstest.Cluster) *site {
	t.Helper()
	s := &site{T: t, urls: servers.URLs(0), dir: t.TempDir(), p: natscluster.DefaultPrefix}
	s.nimbus("n-1", nil)
	connection := s.connection()
	var err error
	if s.nc, err = connection.Connect("test", &natscluster.User{}, natstest.Patient); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.nc.Close)
	s.untilLeads("n-1")
	path := filepath.Join(s.dir, "program")
	if err := os.WriteFile(path, []byte("a program"), 0o700); err != nil {
		t.Fatal(err)
	}
	if s.program, err = artefact.Put(t.Context(), s.nc, &natscluster.User{}, s.p, path, nil); err != nil {
		t.Fatal(err)
	}
	s.host("a")
	s.host("b")
	s.untilHosts(2)
	return s
}

// A nimbus that begins just before the third server has joined makes the bucket with one replica. It does not stay so.
func TestThirdServerIsLate(t *testing.T) {
	suite.System(t)
	t.Parallel()
	s := newSiteOn(t, natstest.ServeThree(t))
	config := func(stream string) jetstream.StreamConfig {
		return must.Get(s.jetStream().Stream(t.Context(), stream)).CachedInfo().Config
	}
	bucket := config("KV_" + s.p.Bucket())
	bucket.Replicas = 1
	must.Get(s.jetStream().UpdateStream(t.Context(), bucket))
	for _, stream := range []string{"askback-" + string(s.submit("words").Instance), bucket.Name} {
		if n := config(stream).Replicas; n != 3 {
			t.Errorf("%s has %d replicas", stream, n)
		}
	}
}

// A log that was made before the third server had joined keeps its one replica, and nimbus says so.
func TestSingleLog(t *testing.T) {
	suite.System(t)
	t.Parallel()
	s := newSiteOn(t, natstest.ServeThree(t))
	s.submit("other")
	for _, stream := range []string{"askback-" + string(s.submit("words").Instance), "KV_" + s.p.Bucket()} {
		config := must.Get(s.jetStream().Stream(t.Context(), stream)).CachedInfo().Config
		config.Replicas = 1
		must.Get(s.jetStream().UpdateStream(t.Context(), config))
	}
	s.until("the warning", func() bool {
		d, err := s.describe("words")
		return err == nil && d.Log.Single
	})
	if d, err := s.describe("other"); err != nil || d.Log.Single {
		t.Errorf("a log with three replicas: %+v, %v", d.Log, err)
	}
}

// Logs have three replicas where there are three servers; one of them may die.
func TestThreeServers(t *testing.T) {
	suite.System(t)
	t.Parallel()
	servers := natstest.ServeThree(t)
	s := newSiteOn(t, servers)
	before := s.submit("words")
	stream, err := s.jetStream().Stream(t.Context(), "askback-"+string(before.Instance))
	must.Do(t, err)
	if c := stream.CachedInfo().Config; c.Replicas != 3 || c.Metadata["askback.cluster"] != "askback" {
		t.Fatalf("%+v", c)
	}
	name := s.nc.ConnectedServerName()
	servers.Stop(slices.IndexFunc(servers.Servers[:], func(one *server.Server) bool { return one.Name() == name }))
	began := time.Now()
	s.submit("more")
	t.Logf("answered after %v", time.Since(began))
	s.untilHosts(2)
	d, err := s.describe("words")
	if err != nil || places(&d.Record) != places(&before) || d.Record.Instance != before.Instance {
		t.Errorf("%s, then %s, %v", places(&before), places(&d.Record), err)
	}
}
