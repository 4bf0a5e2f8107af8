package natstest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback/internal/testkit/must"
)

// A member is one server: of a cluster, if it has routes. It is also the JSON that a process of Start receives.
type member struct {
	Name   string
	Dir    string // of its store
	Port   int    // for clients
	Route  int    // port for the other servers; 0: the server stands alone
	Routes []int  // ports of all servers of the cluster
	Limit  int64  // of the store in bytes; 0: none
	Front  int    // port where other servers find it, in place of Route; 0: Route
}

func (m *member) options() *server.Options {
	o := &server.Options{
		ServerName: m.Name, Host: "127.0.0.1", Port: m.Port, JetStream: true, StoreDir: m.Dir, NoLog: true, NoSigs: true,
		JetStreamMaxStore: m.Limit,
	}
	if m.Route != 0 {
		o.Tags = []string{m.Name}
		o.Cluster = server.ClusterOpts{Name: "test", Host: "127.0.0.1", Port: m.Route}
		if m.Front != 0 {
			o.Cluster.Advertise = fmt.Sprintf("127.0.0.1:%d", m.Front)
		}
	}
	for _, port := range m.Routes {
		o.Routes = append(o.Routes, server.RoutesFromStr(fmt.Sprintf("nats://127.0.0.1:%d", port))...)
	}
	return o
}

// url returns where clients find the server.
func (m *member) url() string { return fmt.Sprintf("nats://127.0.0.1:%d", m.Port) }

// threeMembers returns three servers of one cluster, named s0 to s2. All routes are known before the first starts.
func threeMembers(t testing.TB) (all [3]*member) {
	t.Helper()
	var routes []int
	for i := range all {
		all[i] = &member{Name: fmt.Sprint("s", i), Dir: t.TempDir(), Port: FreePort(t), Route: FreePort(t)}
		routes = append(routes, all[i].Route)
	}
	for _, m := range all {
		m.Routes = routes
	}
	return all
}

// A Cluster is three NATS servers with JetStream in this process, named s0 to s2, each on one port and one store for all
// its lives. StartThree makes one of processes that can be killed.
type Cluster struct {
	Servers [3]*server.Server

	t       testing.TB
	members [3]*member
}

// ServeThree starts three servers, which end with the test.
func ServeThree(t testing.TB) *Cluster { return ServeThreeOf(t, 0) }

// ServeThreeOf is ServeThree, with a limit of each server's store in bytes. A stream with the name of a server as its placement
// tag is kept there.
func ServeThreeOf(t testing.TB, limit int64) *Cluster {
	t.Helper()
	c := &Cluster{t: t, members: threeMembers(t)}
	for _, m := range c.members {
		m.Limit = limit
	}
	t.Cleanup(c.stopAll)
	for i := range c.Servers {
		c.Start(i)
	}
	await(t, "the three servers are no cluster", func() bool { // until then a stream cannot have three replicas
		return slices.ContainsFunc(c.Servers[:], func(s *server.Server) bool { return len(s.JetStreamClusterPeers()) == 3 })
	})
	return c
}

// Start starts a server that was stopped.
func (c *Cluster) Start(i int) {
	c.t.Helper()
	c.launch(i)
	Ready(c.t, c.Servers[i])
}

// launch is Start without waiting.
func (c *Cluster) launch(i int) {
	c.t.Helper()
	s, err := server.NewServer(c.members[i].options())
	must.Do(c.t, err)
	c.Servers[i] = s
	s.Start()
}

// Stop stops a server. It may be repeated.
func (c *Cluster) Stop(i int) {
	if s := c.Servers[i]; s != nil {
		s.Shutdown()
		s.WaitForShutdown()
	}
}

func (c *Cluster) stopAll() {
	for i := range c.Servers {
		c.Stop(i)
	}
}

// Wipe stops a server and removes its store.
func (c *Cluster) Wipe(i int) {
	c.t.Helper()
	c.Stop(i)
	must.Do(c.t, os.RemoveAll(c.members[i].Dir))
}

// URLs returns the addresses of all servers for a client, that of the first one given before the others.
func (c *Cluster) URLs(first int) string {
	var all []string
	for i := range c.members {
		all = append(all, c.members[(first+i)%len(c.members)].url())
	}
	return strings.Join(all, ",")
}

// Leader waits for a server that leads a stream, and returns its number.
func (c *Cluster) Leader(stream string) (i int) {
	c.t.Helper()
	await(c.t, "no server leads stream "+stream, func() bool {
		i = slices.IndexFunc(c.Servers[:], func(s *server.Server) bool { return s.JetStreamIsStreamLeader("$G", stream) })
		return i >= 0
	})
	return i
}
