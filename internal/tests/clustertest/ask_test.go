package clustertest

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sys/unix"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport/localkey"
)

// Tests change a cluster with the command line, but watch it over a connection of their own: a
// process and a TLS handshake for each look would cost more than the cluster does.

// A process counts as one of the host that its main thread is on, and is killed with that. So
// the main thread never dials.
func init() { runtime.LockOSThread() }

// A namespace is the file of a host's network.
type namespace string

// Dial connects from that host to an IP address. A socket stays where it was made.
func (n namespace) Dial(network, address string) (net.Conn, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, errHome := os.Open("/proc/thread-self/ns/net")
	host, errHost := os.Open(string(n))
	defer func() { _, _ = home.Close(), host.Close() }()
	if err := errors.Join(errHome, errHost); err != nil {
		return nil, err
	}
	if err := unix.Setns(int(host.Fd()), unix.CLONE_NEWNET); err != nil {
		return nil, err
	}
	defer func() {
		if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
			panic(err) // other goroutines would run on the host
		}
	}()
	return net.DialTimeout(network, address, 2*time.Second)
}

// A session is the connection of a user on the operator's host. It outlasts the loss of servers.
type session struct {
	*nats.Conn
	user *natscluster.User
}

// connect waits until a server takes a user. The session ends with the test.
func (f *fixture) connect(who string) session {
	f.t.Helper()
	c := natscluster.Connection{Servers: f.servers}
	if !f.open {
		c.Creds, c.CA = f.key(who+".creds"), f.key("ca.pem")
	}
	name := bytes.TrimSpace(must.Get(f.op.Run(f.t.Context(), "ip", "netns", "identify")))
	s := session{user: must.Get(c.User())}
	f.await("a NATS server takes "+who, func() bool {
		if f.open {
			c.LocalKey = f.devKey()
		}
		var err error
		s.Conn, err = c.Connect("test", s.user, nats.SetCustomDialer(namespace("/var/run/netns/"+string(name))),
			nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})) // servers are killed
		return err == nil
	})
	f.t.Cleanup(s.Close)
	return s
}

// devKey returns the key of "askback dev", which is in the lab's XDG_CONFIG_HOME; "" until the server listens.
func (f *fixture) devKey() localkey.Key {
	seed, _ := os.ReadFile(filepath.Join(f.lab.Dir(), "askback", "servers", "127.0.0.1-4222.nk"))
	return localkey.Key(bytes.TrimSpace(seed))
}

// request sends a request that only reads, again and again until a nimbus answers.
func request[Answer any](s session, limit time.Duration, verb string, question any) (*Answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	subject := natscluster.Subjects(natscluster.DefaultPrefix).UserAPI(cluster.View, verb, s.user.Key())
	return natscluster.RequestAs[*Answer](ctx, s.Conn, s.user, subject, question)
}

// ask is a request of the operator that must be answered.
func ask[Answer any](f *fixture, verb string, question any) *Answer {
	f.t.Helper()
	answer, err := request[Answer](f.operator, time.Minute, verb, question)
	if err != nil {
		f.t.Fatalf("%s %+v: %v", verb, question, err)
	}
	return answer
}

func (f *fixture) list() view.List {
	f.t.Helper()
	return *view.OfList(ask[cluster.ListReply](f, cluster.VerbList, struct{}{}))
}

func (f *fixture) describe(name string) view.Description {
	f.t.Helper()
	return *view.OfDescription(ask[cluster.Description](f, cluster.VerbDescribe, cluster.NameRequest{Name: name}))
}

func (f *fixture) explain(name string) []view.Event {
	f.t.Helper()
	return view.OfEvents(name, ask[cluster.ExplainReply](f, cluster.VerbExplain, cluster.ExplainRequest{Name: name})).Events
}
