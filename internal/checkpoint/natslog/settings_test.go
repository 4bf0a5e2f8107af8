package natslog_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
)

func client(t *testing.T, nc *nats.Conn) jetstream.JetStream {
	t.Helper()
	js, err := jetstream.New(nc, jetstream.WithDefaultTimeout(time.Minute))
	must.Do(t, err)
	return js
}

// A stream that would lose entries is refused with the setting's name, and with a remedy that the server allows.
func TestConfig(t *testing.T) {
	nc := connect(t, serve(t))
	js := client(t, nc)
	type config = jetstream.StreamConfig
	// The server would delete a consumer of its own when the source is removed, in a goroutine that
	// can outlive the server by 10 s.
	kept := &jetstream.StreamConsumerSource{Name: "kept", DeliverSubject: "kept"}
	for want, c := range map[string]config{
		"subjects":                  {Subjects: []string{"other"}},
		"storage":                   {Storage: jetstream.MemoryStorage},
		"interest":                  {Retention: jetstream.InterestPolicy},
		"workqueue":                 {Retention: jetstream.WorkQueuePolicy},
		"discards":                  {MaxBytes: 1 << 20},
		"full":                      {MaxMsgs: 100},
		"max_msgs_per_subject":      {MaxMsgsPerSubject: 10},
		"max_age":                   {MaxAge: time.Hour},
		"no_ack":                    {NoAck: true},
		"deny_purge":                {DenyPurge: true},
		"persist_mode":              {PersistMode: jetstream.AsyncPersistMode},
		"sealed":                    {Sealed: true},
		"subject_transform":         {SubjectTransform: &jetstream.SubjectTransformConfig{Source: ">", Destination: "x.>"}},
		"sources":                   {Sources: []*jetstream.StreamSource{{Name: "orders", Consumer: kept}}},
		"allow_msg_counter":         {AllowMsgCounter: true},
		"subject_delete_marker_ttl": {AllowMsgTTL: true, SubjectDeleteMarkerTTL: time.Minute},
	} {
		good := config{Name: "askback-" + want, Subjects: []string{"askback." + want + ".log.>"}, AllowMsgTTL: c.AllowMsgTTL}
		if c.Name = good.Name; c.Subjects == nil {
			c.Subjects = good.Subjects
		}
		create := js.CreateStream
		if c.Sealed { // which none is from the start
			_, err := create(ctx, good)
			must.Do(t, err)
			create = js.UpdateStream
		}
		if _, err := create(ctx, c); err != nil {
			t.Fatalf("%s: %v", want, err)
		}
		_, err := natslog.Open(ctx, nc, natslog.Options{Topology: want, Timeout: time.Minute})
		var bad *natslog.ConfigError
		if !errors.As(err, &bad) || !strings.Contains(bad.What, want) || bad.Stream != c.Name {
			t.Fatalf("%s: %v", want, err)
		}
		if _, refused := js.UpdateStream(ctx, good); (refused == nil) != strings.Contains(err.Error(), "nats stream edit") {
			t.Errorf("%s: the error is %q, and an edit ends with %v", want, err, refused)
		} else if refused == nil {
			open(t, nc, natslog.Options{Topology: want})
		}
	}
	// The operator's own choices are no error.
	_, err := js.CreateStream(ctx, config{
		Name: "askback-words", Subjects: []string{"askback.words.log.>"}, Discard: jetstream.DiscardNew, MaxBytes: 1 << 20,
		Compression: jetstream.S2Compression, DenyDelete: true,
	})
	must.Do(t, err)
	open(t, nc, natslog.Options{Topology: "words"})
}

// A log that exists with fewer replicas than are asked for gets more.
func TestMoreReplicas(t *testing.T) {
	suite.System(t)
	nc, err := nats.Connect(natstest.ServeThree(t).URLs(0), nats.Timeout(time.Minute))
	must.Do(t, err)
	t.Cleanup(nc.Close)
	for _, replicas := range []int{1, 3} {
		for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
			if _, err = natslog.Open(ctx, nc, natslog.Options{Topology: "words", Replicas: replicas, Timeout: 2 * time.Second}); err == nil {
				var s jetstream.Stream
				if s, err = client(t, nc).Stream(ctx, "askback-words"); err == nil && s.CachedInfo().Config.Replicas == replicas {
					break
				}
			}
			if time.Now().After(deadline) {
				t.Fatalf("the log does not get %d replicas: %v", replicas, err)
			}
		}
	}
}

// A mirror of the log, kept as a backup, answers direct gets in its place. What it has of a deleted log, or lacks of
// the present one, does not count.
func TestMirrorIsNotTheLog(t *testing.T) {
	s := serve(t)
	nc := connect(t, s)
	write := func(texts ...string) *natslog.Log {
		l, at := open(t, nc, natslog.Options{Topology: "words"}), checkpoint.Pos(0)
		for _, text := range texts {
			var err error
			at, err = l.Append(ctx, alias, at, []byte(text))
			must.Do(t, err)
		}
		return l
	}
	write("old", "old", "old", "old")
	backup, err := client(t, nc).CreateStream(ctx, jetstream.StreamConfig{Name: "backup", Mirror: &jetstream.StreamSource{Name: "askback-words"}})
	must.Do(t, err)
	for deadline := time.Now().Add(time.Minute); backup.CachedInfo().State.Msgs < 4; time.Sleep(5 * time.Millisecond) {
		if _, err := backup.Info(ctx); err != nil || time.Now().After(deadline) {
			t.Fatalf("the mirror does not catch up: %v", err)
		}
	}
	must.Do(t, natslog.Delete(ctx, nc, "", "words"))
	l := write("a", "b")
	for range 40 { // the server draws who answers
		var got string
		must.Do(t, l.Read(ctx, alias, 0, 100, func(e checkpoint.Entry) error { got += string(e.Data); return nil }))
		if last, err := l.Last(ctx, alias); err != nil || got != "ab" || string(last.Data) != "b" {
			t.Fatalf("the log reads %q, and its last entry %q: %v", got, last.Data, err)
		}
	}
}
