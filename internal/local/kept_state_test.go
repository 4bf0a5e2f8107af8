package local_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

func plainServer(t *testing.T) string {
	options := &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir()}
	return natstest.Serve(t, options).ClientURL()
}

func TestStartWithoutKeepLeavesKeptState(t *testing.T) {
	url, out := plainServer(t), new(sums)
	on := askback.WithServer(url)
	version{tasks: 1, upTo: 100, out: out}.must(t, on, askback.WithKeep())
	_, err := version{tasks: 1, upTo: 200, out: out}.run(t.Context(), on)
	says(t, err, "--keep", "--restore=empty")
	resumed := new(sums)
	version{tasks: 1, upTo: 200, out: resumed}.must(t, on, askback.WithKeep())
	resumed.check(t, 0, 100, 200)

	// A run without WithKeep leaves this mark when it crashes.
	nc := must.Get(nats.Connect(url))
	defer nc.Close()
	log := must.Get(natslog.Open(t.Context(), nc, natslog.Options{Topology: "ledger", Attach: true}))
	must.Do(t, log.Note(t.Context(), func(life *natslog.Life) { life.Temporary = true }))
	fresh := new(sums)
	version{tasks: 1, upTo: 50, out: fresh}.must(t, on)
	fresh.check(t, 0, 0, 50)
}

func TestStrategyWithoutALogIsRefusedBesideState(t *testing.T) {
	for _, on := range [][]askback.Option{
		{askback.WithDir(t.TempDir())},
		{askback.WithServer(plainServer(t)), askback.WithKeep()},
	} {
		version{tasks: 1, upTo: 100, out: new(sums)}.must(t, on...)
		top := stream.New("ledger")
		stream.From(top, "in", stream.Slice(1))
		_, err := askback.Run(t.Context(), top, append(on, askback.WithStrategy(strategy.None))...)
		says(t, err, "strategy none would begin empty")
	}
}

func TestEmptyDirIsRefused(t *testing.T) {
	_, err := version{tasks: 1, upTo: 1, out: new(sums)}.run(t.Context(), askback.WithDir(""))
	says(t, err, `WithDir("")`)
}

// The log and the inventory are both damaged, and the restore point is whole.
func TestLostLogAndInventoryKeepTheRestorePoint(t *testing.T) {
	empty := func(name string) error { return os.Truncate(name, 0) }
	for name, c := range map[string]struct {
		crash bool
		files string
		hit   func(string) error
		gone  bool // so no restore can find the point
	}{
		"emptied after a crash": {crash: true, files: "msgs/*", hit: empty},
		"deleted after a crash": {crash: true, files: "msgs/*.blk", hit: os.Remove},
		"emptied after a drain": {files: "msgs/*", hit: empty},
		"the whole folder":      {hit: os.RemoveAll, gone: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			version{tasks: 1, upTo: 100, out: new(sums)}.must(t, askback.WithDir(dir))
			if c.crash {
				ctx, kill := context.WithCancel(t.Context())
				_, err := version{tasks: 1, upTo: 150, out: new(sums), reached: kill}.run(ctx, askback.WithDir(dir))
				if !errors.Is(err, context.Canceled) {
					t.Fatal(err)
				}
			}
			store := filepath.Join(dir, "jetstream", "$G")
			for _, file := range must.Get(filepath.Glob(filepath.Join(store, "streams", "askback-ledger", c.files))) {
				must.Do(t, c.hit(file))
			}
			must.Do(t, c.hit(filepath.Join(store, "askback.inventory")))

			next := version{tasks: 1, upTo: 200, out: new(sums)}
			_, err := next.run(t.Context(), askback.WithDir(dir))
			if c.crash || c.gone {
				says(t, err, "nothing has changed")
			}
			if stores(t, dir) == 0 {
				t.Fatal("the restore point is deleted")
			}
			if c.gone {
				return
			}
			if err != nil {
				next.must(t, askback.WithDir(dir), askback.WithRestore())
			}
			next.out.check(t, 0, 100, 200)
		})
	}
}

func TestDamagedStampHasARemedy(t *testing.T) {
	dir := t.TempDir()
	stamp := filepath.Join(dir, stored.Key)
	version{tasks: 1, upTo: 100, out: new(sums)}.must(t, askback.WithDir(dir))
	must.Do(t, os.WriteFile(stamp, []byte("\x00\x00"), 0o600))
	next := version{tasks: 1, upTo: 200, out: new(sums)}
	_, err := next.run(t.Context(), askback.WithDir(dir))
	says(t, err, "delete "+stamp)
	must.Do(t, os.Remove(stamp))
	next.must(t, askback.WithDir(dir))
	next.out.check(t, 0, 100, 200)
}

// An answer that listed all purged entries would exceed max_payload, and the leaf would close its link to the hub.
func TestLogWithManyHolesResumesThroughLeaf(t *testing.T) {
	suite.System(t)
	hub, leaf := natstest.HubAndLeaf(t, false, "")
	there := []askback.Option{askback.WithServer(leaf), askback.WithDomain("hub"), askback.WithKeep()}
	out := new(sums)
	version{tasks: 2, upTo: 100, out: out}.must(t, there...)

	nc := must.Get(nats.Connect(hub))
	defer nc.Close()
	js := must.Get(jetstream.New(nc))
	const spare = "askback.ledger.log.spare.0"
	for i := range 175_000 {
		must.Get(js.PublishAsync(spare, nil))
		if i%1000 == 999 {
			<-js.PublishAsyncComplete()
		}
	}
	log := must.Get(js.Stream(t.Context(), "askback-ledger"))
	must.Do(t, log.Purge(t.Context(), jetstream.WithPurgeSubject(spare)))

	version{tasks: 2, upTo: 200, out: out}.must(t, there...)
	out.check(t, 0, 0, 200)
}
