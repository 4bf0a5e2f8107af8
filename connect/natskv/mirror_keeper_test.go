package natskv

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/table"
)

// keeperOfTwoRows returns a keeper that has just written the keys a and b, and the stream of its bucket. That keeps
// two revisions of a key, and lets single messages be deleted.
func keeperOfTwoRows(t *testing.T) (*keeper, jetstream.Stream) {
	options := &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir()}
	s := natstest.Serve(t, options)
	natstest.Ready(t, s)
	nc := must.Get(nats.Connect(s.ClientURL(), nats.Timeout(time.Minute)))
	t.Cleanup(nc.Close)
	js := must.Get(jetstream.New(nc, jetstream.WithDefaultTimeout(time.Minute)))
	config := jetstream.StreamConfig{Name: "KV_out", Subjects: []string{"$KV.out.>"}, MaxMsgsPerSubject: 2}
	config.AllowRollup = true
	stream := must.Get(js.CreateStream(t.Context(), config))

	k := newKeeper(Bucket{Conn: nc, Name: "out"}, bolt.Task{Topology: "t"}, false)
	must.Get(k.Claim(t.Context()))
	round := []write{
		{op: table.Begin, serial: 1},
		{op: table.Insert, serial: 2, key: "a", value: []byte("1")},
		{op: table.Insert, serial: 3, key: "b", value: []byte("2")},
		{op: table.Commit, serial: 4, rows: 2},
	}
	must.Do(t, k.Commit(t.Context(), round, ""))
	return k, stream
}

func lastOf(t *testing.T, k *keeper, key string) jsapi.Message {
	return must.Get(k.bucket.stream().Get(t.Context(), jsapi.Query{LastFor: k.bucket.subject(key)}))
}

// The mirror asks for all rows when a write is gone, though it has never read that write back.
func TestWriteThatGoesUnreadIsMissed(t *testing.T) {
	t.Parallel()
	for _, removal := range []string{"none", "marker", "subject", "stream", "crash"} {
		t.Run(removal, func(t *testing.T) {
			ctx := t.Context()
			k, stream := keeperOfTwoRows(t)
			switch removal {
			case "marker":
				marker := nats.NewMsg(k.bucket.subject("b"))
				marker.Header.Set(operationHeader, opPurge)
				marker.Header.Set(jetstream.MsgRollup, jetstream.MsgRollupSubject)
				must.Get(k.bucket.Conn.RequestMsg(marker, time.Minute))
			case "subject":
				must.Do(t, stream.Purge(ctx, jetstream.WithPurgeSubject(k.bucket.subject("b"))))
			case "stream":
				must.Do(t, stream.Purge(ctx))
			case "crash": // a server has acknowledged a third message, and does not have it
				k.noteStored(&write{op: table.Update, serial: 5, key: "b", value: []byte("3")}, 3)
			}
			k.follower.auditAt = time.Time{}
			must.Do(t, k.Tend(ctx))
			if asked := lastOf(t, k, k.askKey).Seq != 0; asked != (removal != "none") {
				t.Errorf("the mirror has asked for all rows: %v", asked)
			}
		})
	}
}

// Neither a new message nor the number of subjects shows that a key is back at an earlier revision.
func TestKeyThatHasGoneBackIsWritten(t *testing.T) {
	t.Parallel()
	k, stream := keeperOfTwoRows(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must.Do(t, k.Commit(ctx, []write{{op: table.Update, serial: 5, key: "b", value: []byte("3")}}, ""))
	must.Do(t, k.Tend(ctx))
	must.Do(t, stream.DeleteMsg(ctx, lastOf(t, k, "b").Seq))
	must.Do(t, k.Commit(ctx, []write{{op: table.Update, serial: 6, key: "b", value: []byte("4")}}, ""))
	if got := string(lastOf(t, k, "b").Data); got != "4" {
		t.Errorf("the key has %q", got)
	}
}
