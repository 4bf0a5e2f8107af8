package embed_test

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/disktest"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// A server whose disk is full reports that with its directory. When there is room it writes again by itself, also beyond the
// space that was free at its start: what it acknowledged is there, and clients connect again.
func TestDiskFull(t *testing.T) {
	suite.System(t)
	t.Parallel()
	disk := disktest.Mount(t, 32<<20)
	states := make(chan error, 100)
	release := disk.Fill(1 << 20)
	s := start(t, embed.Options{Dir: disk.Dir, Listen: natstest.FreeAddress(t), OnStore: func(err error) { states <- err }})
	address := s.URL()
	c, err := nats.Connect(address, nats.MaxReconnects(-1), nats.ReconnectWait(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	js, err := c.JetStream(nats.MaxWait(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := js.AddStream(&nats.StreamConfig{Name: "log", Subjects: []string{"log.>"}}, nats.MaxWait(20*time.Second)); err != nil {
		t.Fatal(err)
	}
	acknowledged := uint64(0)
	publish := func() error {
		_, err := js.Publish("log.x", make([]byte, 64<<10))
		if err == nil {
			acknowledged++
		}
		return err
	}
	for range 3 {
		for publish() == nil {
		}
		var full *embed.StoreError
		if err := <-states; !errors.As(err, &full) || full.Dir != disk.Dir || !strings.Contains(err.Error(), disk.Dir) ||
			!errors.Is(err, syscall.ENOSPC) && !strings.Contains(err.Error(), "no space left") {
			t.Fatalf("the server of a full disk reports %v", err)
		}
		time.Sleep(nightly.Outage(0) / 3) // of each of the three
		release()
		for err := range states {
			if err == nil {
				break
			}
		}
		for range 32 { // twice what was free when the server started
			if err := publish(); err != nil {
				time.Sleep(100 * time.Millisecond) // the client may not have connected again yet
			}
		}
		info, err := js.StreamInfo("log", nats.MaxWait(20*time.Second))
		if err != nil || info.State.Msgs < acknowledged {
			t.Fatalf("the stream has %+v, %v; %d messages were acknowledged", info, err, acknowledged)
		}
		release = disk.Fill(0)
	}
	if s.URL() != address {
		t.Errorf("the server listened on %s, and now on %s", address, s.URL())
	}
}

// A server whose JetStream has ended, as it does after a denied permission, is started again.
func TestJetStreamEnds(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		states := make(chan error, 100)
		s := start(t, embed.Options{Dir: t.TempDir(), OnStore: func(err error) { states <- err }})
		if err := embed.EndJetStream(s); err != nil {
			t.Fatal(err)
		}
		if err := <-states; err == nil {
			t.Fatal("the end of JetStream is not reported")
		}
		if err := <-states; err != nil {
			t.Fatalf("after the restart: %v", err)
		}
		js, done := stream(t, s)
		defer done()
		if _, err := js.AddStream(&nats.StreamConfig{Name: "log", Subjects: []string{"log.>"}}); err != nil {
			t.Error(err)
		}
	})
}
