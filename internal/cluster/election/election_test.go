package election

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// plainServers are the names of the servers without Watch.
const plainServers = "ASKBACK_TEST_PLAIN"

func TestMain(m *testing.M) {
	natstest.Main(func(s *server.Server) {
		for leaderless(s) {
			time.Sleep(10 * time.Millisecond)
		}
		waitLong()
		if !slices.Contains(strings.Split(os.Getenv(plainServers), ","), s.Name()) {
			Watch(context.Background(), s)
		}
	})
	os.Exit(m.Run())
}

// leaderless reports whether a server knows no leader of the metadata.
func leaderless(s *server.Server) bool {
	groups := s.Raftz(&server.RaftzOptions{})
	if groups == nil {
		return true
	}
	for _, g := range (*groups)[s.SystemAccount().Name] {
		return g.Leader == ""
	}
	return true
}

//go:linkname minElectionTimeout github.com/nats-io/nats-server/v2/server.minElectionTimeout
var minElectionTimeout time.Duration

//go:linkname maxElectionTimeout github.com/nats-io/nats-server/v2/server.maxElectionTimeout
var maxElectionTimeout time.Duration

// waitLong makes the server wait for an hour before it calls an election by itself. The server reads the variables without a lock.
//
//go:norace
func waitLong() { minElectionTimeout, maxElectionTimeout = time.Hour, 2*time.Hour }

// When the leader of some streams is killed, other servers lead them and the metadata, though these would not call an election by themselves;
// also if one of the servers has no Watch. No acknowledged message is lost.
func TestLeaderKilled(t *testing.T) {
	suite.System(t)
	if testing.Short() {
		t.Skip("starts clusters of three servers")
	}
	for _, c := range []struct{ name, plain string }{{"all watch", ""}, {"one does not", "s1"}} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv(plainServers, c.plain)
			leaderKilled(t)
		})
	}
}

func leaderKilled(t *testing.T) {
	servers := natstest.StartThree(t)
	var urls []string
	for _, s := range servers {
		urls = append(urls, s.URL())
	}
	nc, err := nats.Connect(strings.Join(urls, ","), nats.MaxReconnects(-1), nats.ReconnectWait(20*time.Millisecond),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})) // servers are killed
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	const streams = 6
	messages := 0
	for round := range nightly.Pick(2, 4) {
		create(t, js, fmt.Sprint("new", round)) // the metadata has a leader
		for i := range streams {
			name := fmt.Sprint("stream", i)
			if round == 0 {
				create(t, js, name)
			}
			try(t, func(ctx context.Context) error {
				_, err := js.Publish(ctx, name, nil, jetstream.WithMsgID(fmt.Sprint(round)))
				return err
			})
		}
		messages++
		victim := 0
		try(t, func(ctx context.Context) error {
			s, err := js.Stream(ctx, "stream0")
			if err == nil {
				_, err = fmt.Sscanf(s.CachedInfo().Cluster.Leader, "s%d", &victim)
			}
			if err == nil && int(s.CachedInfo().State.Msgs) != messages {
				t.Fatalf("%d messages, want %d", s.CachedInfo().State.Msgs, messages)
			}
			return err
		})
		synced(t, js, streams)
		servers[victim].Kill()
		began := time.Now()
		for i := range streams {
			try(t, func(ctx context.Context) error {
				_, err := js.Publish(ctx, fmt.Sprint("stream", i), nil, jetstream.WithMsgID(fmt.Sprint("after", round)))
				return err
			})
		}
		messages++
		create(t, js, fmt.Sprint("after", round))
		t.Logf("server %d killed: all is led after %v", victim, time.Since(began).Round(time.Millisecond))
		servers[victim].Again()
	}
}

func create(t *testing.T, js jetstream.JetStream, name string) {
	t.Helper()
	try(t, func(ctx context.Context) error {
		_, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{name}, Replicas: 3})
		return err
	})
}

// synced waits until all replicas of the streams are up to date: a second loss before that may leave no majority.
func synced(t *testing.T, js jetstream.JetStream, streams int) {
	t.Helper()
	for i := range streams {
		try(t, func(ctx context.Context) error {
			s, err := js.Stream(ctx, fmt.Sprint("stream", i))
			if err != nil {
				return err
			}
			if r := s.CachedInfo().Cluster.Replicas; len(r) != 2 || !r[0].Current || !r[1].Current {
				return fmt.Errorf("replicas are not up to date: %+v", r)
			}
			return nil
		})
	}
}

// try repeats a request until it succeeds.
func try(t *testing.T, request func(context.Context) error) {
	t.Helper()
	for until := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		err := request(ctx)
		cancel()
		if err == nil {
			return
		}
		if time.Now().After(until) {
			t.Fatal(err)
		}
	}
}
