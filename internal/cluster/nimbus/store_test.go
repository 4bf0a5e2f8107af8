package nimbus

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nats.go/micro"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster"
)

func stream(name string, mib uint64, replicas ...*jetstream.PeerInfo) *jetstream.StreamInfo {
	s := &jetstream.StreamInfo{Config: jetstream.StreamConfig{Name: name}, State: jetstream.StreamState{Bytes: mib << 20}}
	if len(replicas) > 0 {
		s.Cluster = &jetstream.ClusterInfo{Replicas: replicas}
	}
	return s
}

// A full store names the streams that fill it. A server is behind when its copies were incomplete at two sweeps, and that is
// published once.
func TestStoreStatus(t *testing.T) {
	lags, away, fine := &jetstream.PeerInfo{Name: "s1"}, &jetstream.PeerInfo{Name: "s2", Current: true, Offline: true}, &jetstream.PeerInfo{Name: "s3", Current: true}
	all := []*jetstream.StreamInfo{stream("a", 1, lags, away), stream("b", 9, lags, fine), stream("c", 5, lags, fine), stream("d", 5, lags, fine), stream("e", 0)}
	status, incomplete := storeStatus(all, true)
	if !strings.Contains(status.Full, "taken by b 9 MiB, c 5 MiB, d 5 MiB:") {
		t.Errorf("the full store is described as %q", status.Full)
	}
	if status, _ := storeStatus(all, false); status.Full != "" {
		t.Errorf("a store with room is described as %q", status.Full)
	}
	if got := behind(nil, incomplete); got != nil {
		t.Errorf("after one sweep: %v", got)
	}
	got := behind(incomplete, incomplete)
	if len(got) != 2 || !strings.Contains(got[0], "server s1 has no complete copy of a, b, c and 1 more:") || !strings.Contains(got[1], "server s2 has no complete copy of a:") {
		t.Errorf("after two: %v", got)
	}
	if got := behind(incomplete, map[string][]string{}); got != nil {
		t.Errorf("when all are complete: %v", got)
	}

	events := &eventList{}
	l := &term{Nimbus: &Nimbus{log: zap.NewNop()}, events: events}
	for _, s := range []cluster.StoreStatus{{}, {Full: "full of a"}, {Full: "full of b"}, {}, {Behind: got}, {Behind: got}, {}, {Behind: got[:1]}} {
		l.noteStore(s)
	}
	want := []string{"store-full full of a", "store-full the store of the NATS servers has room again", "store-behind " + got[0], "store-behind " + got[1], "store-behind " + got[0]}
	if fmt.Sprint(*events) != fmt.Sprint(want) {
		t.Errorf("published %q, want %q", *events, want)
	}
	if fmt.Sprint(l.store.Behind) != fmt.Sprint(got[:1]) {
		t.Errorf("the list shows %v", l.store)
	}
}

type eventList []string

func (e *eventList) Publish(x cluster.Event) { *e = append(*e, string(x.Kind)+" "+x.Text) }

// Of each worker one request waits at a time; others are not held up.
func TestLanes(t *testing.T) {
	var l lanes
	if !l.enter("a") || l.enter("a") || !l.enter("b") || !l.enter("") || !l.enter("") {
		t.Error("a lane is free while a request waits, or busy while none does")
	}
	l.leave("a")
	if !l.enter("a") || l.enter("b") {
		t.Error("the wrong lane was left")
	}
}

// A request that finds the loop's queue full leaves the lane of its worker, whose next request waits again.
func TestLaneOfFullQueue(t *testing.T) {
	l := newTerm(&Nimbus{log: zap.NewNop()}, nil, nil, nil, nil, nil)
	for l.enqueue(func(context.Context) {}) == nil {
	}
	renew := handle(l, maxRequest, func(context.Context, sender, *cluster.LoginRequest, reply) error { return nil })
	renew.Handle(fromWorker{})
	<-l.steps
	if renew.Handle(fromWorker{}); len(l.steps) != maxSteps {
		t.Error("a worker that was refused once is refused for ever")
	}
}

// A nimbus that has lost its lease says so, and not that it is busy.
func TestRequestAfterTerm(t *testing.T) {
	l := newTerm(&Nimbus{log: zap.NewNop()}, nil, nil, nil, nil, nil)
	close(l.ended)
	if err := l.enqueue(func(context.Context) {}); !errors.Is(err, cluster.ErrOver) {
		t.Error(err)
	}
}

// fromWorker is a worker's request, which wants no answer.
type fromWorker struct{ micro.Request }

func (fromWorker) Subject() string        { return "askback.api.worker.words-aaaaaaaa.a.1.renew" }
func (fromWorker) Data() []byte           { return nil }
func (fromWorker) Reply() string          { return "" }
func (fromWorker) Headers() micro.Headers { return nil }

// The senders of denied requests are counted each for itself, and not without bound.
func TestDenials(t *testing.T) {
	var d denials
	if d.add("a") != 1 || d.add("a") != 2 || d.add("b") != 1 {
		t.Error("they are miscounted")
	}
	for i := range 2 * maxDenied {
		d.add(fmt.Sprint(i))
	}
	if len(d.count) > maxDenied {
		t.Errorf("%d are counted", len(d.count))
	}
}
