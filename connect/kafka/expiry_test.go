//go:build unix

package kafka_test

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
)

// A coordinator forgets an id that has been idle for a week. A zombie that then claimed it again
// by itself would write what its successor has written.
func TestSinkIDExpires(t *testing.T) {
	t.Parallel()
	for _, key := range []kmsg.Key{kmsg.Produce, kmsg.EndTxn} {
		l := newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{}))
		s := claimSinkTask(l, l.sink(), 0, "")
		l.write(s, "1", "one")
		claims := l.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, Observe: true, Count: -1})
		l.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: kerr.InvalidProducerIDMapping})
		l.fails(s.Write(t.Context(), "2", "two"), bolt.IsOutage, "transactional.id.expiration.ms")
		if l.ok(s.Close()); claims.Hits() > 0 {
			t.Errorf("%s: the task has claimed its id again", key.Name())
		}
		l.write(claimSinkTask(l, l.sink(), 0, "1"), "2", "two")
		l.has("one", "two")
	}
}

// The next incarnation would send as much again, so the error must name the way out.
func TestSinkOnSlowNetwork(t *testing.T) {
	t.Parallel()
	l := newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{}))
	config := l.config()
	config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return narrowConn{conn}, err
	}
	s := claimSinkTask(l, kafka.Sink(config, format.Text(), l.topic).Positions(l.positions).Compression("none").Timeout(time.Second), 0, "")
	l.fails(s.Write(t.Context(), "1", strings.Repeat("x", 100_000)), bolt.IsOutage, "raise", "Timeout")
}

// A narrowConn never gets to the end of a large request.
type narrowConn struct{ net.Conn }

func (c narrowConn) Write(p []byte) (int, error) {
	_, err := c.Conn.Write(p[:min(len(p), 10_000)])
	return len(p), err
}

// A load balancer ends connections without a word.
func TestConnectionsAreCut(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic := b.Topic(1)
	var conns sync.Map
	r := startReading(t, kafka.Source(kafka.Config{Brokers: []string{b.Addr}, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			conns.Store(conn, nil)
		}
		return conn, err
	}}, format.Text(), topic))
	var want []string
	for _, text := range []string{"a", "b", "c"} {
		putTexts(b, topic, 0, text)
		want = append(want, text)
		r.has(want...)
		for conn := range conns.Range {
			_ = conn.(*net.TCPConn).CloseRead()
		}
	}
}
