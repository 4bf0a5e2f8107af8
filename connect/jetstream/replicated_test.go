package jetstream_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

var (
	soakFor  = flag.Duration("soak", nightly.Pick(5*time.Second, 10*time.Minute), "how long TestReplicatedStream reads")
	soakBusy = flag.Int("busy", nightly.Pick(0, 2), "how many busy loops run beside TestReplicatedStream")
)

// calls is a sink that calls a function.
type calls[T any] func(T)

func (c calls[T]) New() stream.Writer[T]              { return c }
func (c calls[T]) Write(_ context.Context, v T) error { c(v); return nil }

// A follower reads stream s, and keeps the sequence numbers that it is given.
type follower struct {
	subjects []string
	restores bool // it is restored from its position now and then
	got      []uint64
	done     atomic.Int64
}

// follow reads until ctx ends.
func (f *follower) follow(ctx context.Context, nc *nats.Conn, note func(jetstream.Message)) error {
	var position []byte
	for ctx.Err() == nil {
		r := jetstream.Messages(nc, "s").Subjects(f.subjects...).New()
		err := r.(spout.Opener).Open(bolttest.NewContext("in", 0, 1))
		if bolt.IsOutage(err) {
			time.Sleep(50 * time.Millisecond)
			continue
		}
		if err == nil && position != nil {
			err = r.Seek(position)
		}
		for end := len(f.got) + 100; err == nil && ctx.Err() == nil && (!f.restores || len(f.got) < end); {
			err = r.Next(ctx, func(m jetstream.Message) { f.got = append(f.got, m.Seq); note(m) })
			if errors.Is(err, spout.ErrIdle) {
				err = nil
				time.Sleep(time.Millisecond)
			}
			done, _ := r.(spout.Progresser).Progress()
			f.done.Store(done)
		}
		position = r.Position(nil)
		if err := errors.Join(err, r.(io.Closer).Close()); err != nil {
			return err
		}
	}
	return nil
}

// A stream with three replicas is written steadily and read by twelve tasks and a topology, while its leader steps down or is
// killed. None of them fails, and each gets every message once.
func TestReplicatedStream(t *testing.T) {
	suite.System(t)
	servers := natstest.StartThree(t)
	var urls []string
	for _, s := range servers {
		urls = append(urls, s.URL())
	}
	dial := func(first int) (*nats.Conn, natsjs.JetStream) {
		nc := must.Get(nats.Connect(strings.Join(slices.Concat(urls[first%3:], urls[:first%3]), ","), nats.DontRandomize(), nats.MaxReconnects(-1),
			nats.ReconnectWait(20*time.Millisecond), nats.Timeout(time.Minute), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})))
		t.Cleanup(nc.Close)
		return nc, must.Get(natsjs.New(nc, natsjs.WithDefaultTimeout(2*time.Second)))
	}
	nc, js := dial(0)
	var info *natsjs.StreamInfo
	healthy := func() bool {
		s, err := js.Stream(context.Background(), "s")
		if err != nil {
			return false
		}
		info = s.CachedInfo()
		return info.Cluster.Leader != "" && len(info.Cluster.Replicas) == 2 &&
			!slices.ContainsFunc(info.Cluster.Replicas, func(p *natsjs.PeerInfo) bool { return !p.Current || p.Offline })
	}
	untilSource(t, "the stream is made", func() bool {
		_, err := js.CreateStream(context.Background(), natsjs.StreamConfig{Name: "s", Subjects: []string{"s.>"}, Replicas: 3})
		return err == nil
	})

	var group sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer group.Wait()
	defer stop()
	writing, stopWriting := context.WithCancel(ctx)
	defer stopWriting()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + *soakBusy))
	for range *soakBusy {
		var over atomic.Bool
		context.AfterFunc(writing, func() { over.Store(true) })
		group.Go(func() {
			for !over.Load() {
			}
		})
	}
	var written atomic.Int64
	_, writer := dial(1)
	group.Go(func() {
		for i := 0; writing.Err() == nil; i++ {
			ask, cancel := context.WithTimeout(writing, 500*time.Millisecond)
			if _, err := writer.Publish(ask, []string{"s.a", "s.b", "s.b", "s.c"}[i%4], []byte("x")); err == nil {
				written.Add(1)
			}
			cancel()
			time.Sleep(2 * time.Millisecond)
		}
	})

	subjects := []string{""} // by sequence number, as the first follower got them
	var followers [12]follower
	for i := range followers {
		f := &followers[i]
		f.subjects, f.restores = [][]string{nil, nil, {"s.a"}, {"s.a", "s.c"}}[i%4], i >= 8
		nc, _ := dial(i)
		group.Go(func() {
			err := f.follow(ctx, nc, func(m jetstream.Message) {
				if i == 0 {
					subjects = append(subjects, m.Subject)
				}
			})
			if err != nil {
				t.Errorf("reader %d: %v", i, err)
			}
		})
	}
	var mu sync.Mutex
	var merged []uint64
	top := stream.New("replicated")
	stream.To(stream.From(top, "in", jetstream.Messages(nc, "s")).Parallel(4), "out", calls[jetstream.Message](func(m jetstream.Message) {
		mu.Lock()
		defer mu.Unlock()
		merged = append(merged, m.Seq)
	}))
	group.Go(func() {
		if _, err := askback.Run(ctx, top); ctx.Err() == nil {
			t.Errorf("the topology has ended: %v", err)
		}
	})

	changes, kills := 0, 0
	for end := time.Now().Add(*soakFor); !t.Failed() && (changes < 2 || time.Now().Before(end)); changes++ {
		more := written.Load() + 300
		untilSource(t, "messages are written", func() bool { return written.Load() >= more })
		untilSource(t, "the stream is healthy", healthy)
		leader := info.Cluster.Leader
		if changes%5 == 1 {
			s := servers[leader[1]-'0']
			s.Kill()
			more = written.Load() + 100
			untilSource(t, "another server leads", func() bool { return written.Load() >= more })
			s.Again()
			kills++
			continue
		}
		untilSource(t, "another server leads", func() bool {
			if healthy() && info.Cluster.Leader == leader {
				_, _ = nc.Request("$JS.API.STREAM.LEADER.STEPDOWN.s", nil, 2*time.Second)
				return false
			}
			return info.Cluster.Leader != "" && info.Cluster.Leader != leader
		})
	}
	stopWriting()
	var last uint64 // a write without an answer may still come after it
	untilSource(t, "the last message is written", func() bool {
		ack, err := writer.Publish(context.Background(), "s.a", nil)
		if err == nil {
			last = ack.Sequence
		}
		return err == nil
	})
	beyond := func(seq uint64) bool { return seq > last }
	untilSource(t, "all is read", func() bool {
		for i := range followers {
			if followers[i].done.Load() < int64(last) {
				return t.Failed()
			}
		}
		mu.Lock()
		defer mu.Unlock()
		merged = slices.DeleteFunc(merged, beyond)
		return len(merged) >= int(last) || t.Failed()
	})
	stop()
	group.Wait()
	if t.Failed() {
		return
	}
	compare := func(who string, got []uint64, filters []string) {
		var want []uint64
		for seq := uint64(1); seq <= last; seq++ {
			if filters == nil || slices.Contains(filters, subjects[seq]) {
				want = append(want, seq)
			}
		}
		if got = slices.DeleteFunc(got, beyond); !slices.Equal(got, want) {
			t.Fatalf("%s got %d messages, want %d, each once and in order", who, len(got), len(want))
		}
	}
	for i := range followers {
		compare(fmt.Sprint("reader ", i), followers[i].got, followers[i].subjects)
	}
	slices.Sort(merged)
	compare("the topology", merged, nil)
	t.Logf("%d messages, %d changes of the leader, %d of them by a kill, %d busy loops", last, changes, kills, *soakBusy)
}
