package embed_test

import (
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// A user's module may require any later version of the server. Journals write their receipts when a Syncer reports.
func TestOnlyOneServerVersionGroupsSyncs(t *testing.T) {
	defer func(was string) { *embed.GroupingServer = was }(*embed.GroupingServer)
	for version, groups := range map[string]bool{server.VERSION: true, server.VERSION + "0": false} {
		t.Run(version, func(t *testing.T) {
			*embed.GroupingServer = version
			s := must.Get(embed.Start(embed.Options{Dir: t.TempDir(), SyncOnRequest: true}))
			defer func() { must.Do(t, s.Stop()) }()
			nc := must.Get(nats.Connect("", nats.InProcessServer(s.InProcess())))
			defer nc.Close()
			js := must.Get(jetstream.New(nc))
			must.Get(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S"}))
			must.Do(t, s.Sync())
			always, patched := embed.NATS(s).JetStreamConfig().SyncAlways, embed.SyncsReplacedFiles(s, "S")
			if always == groups || patched != groups {
				t.Errorf("the server syncs each write: %t; its private field is set: %t", always, patched)
			}

			ack := must.Get(js.Publish(t.Context(), "S", nil))
			var reported uint64
			must.Do(t, s.Syncer("S", 0, func(last uint64) { reported = last }).Sync(t.Context(), ack.Sequence))
			if reported != ack.Sequence {
				t.Errorf("message %d is reported as synced, want %d", reported, ack.Sequence)
			}
		})
	}
}
