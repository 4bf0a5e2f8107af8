package natscluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/natstest"
)

// A mute JetStream does what it is asked for, and its answer is lost.
type mute struct {
	jetstream.JetStream
	err error
}

func (m mute) CreateStream(ctx context.Context, c jetstream.StreamConfig) (jetstream.Stream, error) {
	if _, err := m.JetStream.CreateStream(ctx, c); err != nil {
		return nil, err
	}
	return nil, m.err
}

// No stream is left when the answer to Reserve is lost: its room would be lost with it.
func TestReserveLeavesNoStream(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		js, err := jetstream.New(serveOne(t))
		if err != nil {
			t.Fatal(err)
		}
		before, err := js.AccountInfo(limit(t))
		if err != nil {
			t.Fatal(err)
		}
		lost := errors.New("the answer is lost")
		if _, err := Reserve(limit(t), mute{js, lost}, prefix, 1, Share{Part: 4, Least: 1 << 20, Most: 4 << 20}); !errors.Is(err, lost) {
			t.Errorf("Reserve: %v, want %v", err, lost)
		}
		if after, err := js.AccountInfo(limit(t)); err != nil || after.Streams != before.Streams {
			t.Errorf("%d streams, %v; before there were %d", after.Streams, err, before.Streams)
		}
	})
}

// What Reserve could not delete is known by its subject, after a while.
func TestLeftProbe(t *testing.T) {
	now := time.Now()
	for _, test := range []struct {
		name, subject string
		age           time.Duration
		want          bool
	}{
		{"test-room-1", "test.room.test-room-1", time.Hour, true},
		{"test-room-1", "test.room.test-room-1", time.Second, false}, // under way
		{"test-room-1", "test.room-1.log.>", time.Hour, false},       // the log of topology room-1
	} {
		s := jetstream.StreamInfo{Config: jetstream.StreamConfig{Name: test.name, Subjects: []string{test.subject}}, Created: now.Add(-test.age), TimeStamp: now}
		if got := LeftProbe(&s, prefix); got != test.want {
			t.Errorf("%+v: %v", test, got)
		}
	}
}

// Servers that are away are no reason to reserve less.
func TestNoRoom(t *testing.T) {
	refused := func(code jetstream.ErrorCode, why string) error {
		return &jetstream.APIError{Code: 400, ErrorCode: code, Description: why}
	}
	for err, want := range map[error]bool{
		refused(codeNoPeers, "no suitable peers for placement, insufficient storage"): true,
		refused(codeNoPeers, "no suitable peers for placement, peer offline"):         false,
		refused(codeStoreExceeded, "insufficient storage resources available"):        true,
		context.DeadlineExceeded: false,
	} {
		if got := NoRoom(err); got != want {
			t.Errorf("%v: %v", err, got)
		}
	}
}
