package natslog

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// A request without an answer ends for each of its reasons, and only silence makes the log more patient.
func TestRequestEnds(t *testing.T) {
	t.Parallel()
	s := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT})
	natstest.Ready(t, s)
	for name, c := range map[string]struct {
		patience, timeout, after time.Duration
		want                     error
	}{
		"silence":  {firstPatience, time.Hour, 2 * firstPatience, context.DeadlineExceeded},
		"timeout":  {time.Hour, time.Millisecond, time.Hour, context.DeadlineExceeded},
		"broken":   {time.Minute, time.Hour, time.Minute, nats.ErrDisconnected},
		"canceled": {time.Minute, time.Hour, time.Minute, context.Canceled},
	} {
		t.Run(name, func(t *testing.T) {
			nc, err := nats.Connect(s.ClientURL(), natstest.Patient)
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if _, err := nc.Subscribe(name, func(*nats.Msg) {
				switch name {
				case "broken":
					_ = nc.ForceReconnect()
				case "canceled":
					cancel()
				}
			}); err != nil {
				t.Fatal(err)
			}
			l := newLog(nc, nil, Options{Timeout: c.timeout})
			l.patience.least = c.patience
			if _, err := l.request(ctx, &nats.Msg{Subject: name}); !errors.Is(err, c.want) || l.patience.get() != c.after {
				t.Errorf("%v, and a patience of %v; want %v and %v", err, l.patience.get(), c.want, c.after)
			}
		})
	}
}

// A lateLink holds back the next answer of a server.
type lateLink struct {
	net.Conn
	server *server.Server
	delay  atomic.Int64
}

func (l *lateLink) InProcessConn() (_ net.Conn, err error) {
	l.Conn, err = l.server.InProcessConn()
	return l, err
}

func (l *lateLink) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p)
	time.Sleep(time.Duration(l.delay.Swap(0)))
	return n, err
}

// A start asks where the log ends, and nothing above the log asks again. Only the time limit ends that question.
func TestQuestionOutlastsPatience(t *testing.T) {
	for _, replicas := range []int{1, 3} {
		t.Run(fmt.Sprint(replicas, " replicas"), func(t *testing.T) {
			natstest.Bubble(t, func(t *testing.T) {
				link := &lateLink{server: natstest.Serve(t, &server.Options{DontListen: true, JetStream: true, StoreDir: t.TempDir()})}
				natstest.Ready(t, link.server)
				nc := must.Get(nats.Connect("", nats.InProcessServer(link)))
				defer nc.Close()
				l := must.Get(Open(t.Context(), nc, Options{Topology: "job"}))
				must.Get(nc.Request("askback.job.log.out.0", []byte("entry"), time.Minute))
				must.Do(t, l.NoteStop(t.Context(), Stop{Drained: true}))
				l.stream.replicas = replicas

				link.delay.Store(int64(l.opt.Timeout / 2))
				if stop, err := l.Stopped(t.Context()); err != nil || !stop.Drained {
					t.Errorf("with a late answer: %+v, %v", stop, err)
				}
				link.delay.Store(int64(l.opt.Timeout + time.Second))
				run, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				began := time.Now()
				if _, err := l.Stopped(run); !errors.Is(err, checkpoint.ErrUnknown) || time.Since(began) != l.opt.Timeout {
					t.Errorf("without an answer: %v after %v", err, time.Since(began))
				}
				must.Do(t, nc.Flush())
			})
		})
	}
}
