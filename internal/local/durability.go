package local

import (
	"context"
	"errors"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/jobdir/inventory"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// A run syncs the store of its own server before anything is acknowledged outside. It can neither sync a user's server
// nor ask whether that syncs each write. Unless the user says so, it purges the log and releases input as if it
// did not.

// syncInterval is how often the embedded server syncs its store unasked. It bounds what the log keeps for the case of
// a power cut.
const syncInterval = 5 * time.Second

// These pauses lie between two syncs of a stream. A busy job would otherwise make thousands in a second, each for a few
// messages. A webhook's senders wait for the journal, whose syncs queue behind those of the log in the file system.
const (
	logSyncPause     = 10 * time.Millisecond
	journalSyncPause = 500 * time.Microsecond
)

// syncingTimeout limits a request to a server that syncs. The run's own server loses no request, so an answer is only
// late, and a busy disk can delay a sync for many seconds.
const syncingTimeout = 30 * time.Second

// syncsOnRequest reports whether the run syncs its store before it acts outside.
func (c *Config) syncsOnRequest() bool { return c.Dir != "" && c.Durability != process }

// durability returns what the run's log is known to survive.
func (c *Config) durability() string {
	if c.syncsOnRequest() || c.Durability == power {
		return power
	}
	return process
}

// setDurability tells a log how its entries get on the disk.
func (r *run) setDurability(opt *natslog.Options) {
	if r.server == nil {
		opt.Durability = natslog.Durability(r.opt.durability())
		opt.RefuseShortened = r.opt.Durability != process
		return
	}
	opt.SyncInterval, opt.OnMetadata = syncInterval, r.server.UpdateInventory
	if !r.opt.syncsOnRequest() { // a temporary store has nothing to keep for a power cut
		opt.Durability = natslog.Durability(r.opt.durability())
		return
	}
	r.logSyncer = r.server.Syncer(natslog.StreamName(opt.Prefix, opt.Topology), logSyncPause, nil)
	opt.BeforeMetadata = r.server.Sync
	opt.Timeout = syncingTimeout
	if r.opt.Durability == power { // by default the log keeps its last seconds, which a debugger can replay
		opt.OnDisk = r.logSyncer.Last
	}
}

// syncLog implements executor.Options.Sync.
func (r *run) syncLog(ctx context.Context, upTo checkpoint.Pos) error {
	if r.logSyncer == nil {
		return nil
	}
	return ofTask(r.logSyncer.Sync(ctx, uint64(upTo)))
}

// journalSyncer implements localrun.Run.Syncer.
func (r *run) journalSyncer(stream string) func(context.Context, uint64) error {
	writeReceipt := func(last uint64) { inventory.Acknowledge(r.opt.Dir, stream, last) }
	syncer := r.server.Syncer(stream, journalSyncPause, writeReceipt)
	return func(ctx context.Context, upTo uint64) error { return ofTask(syncer.Sync(ctx, upTo)) }
}

// ofTask returns the error of a sync as that of a task. A lack of file descriptors or of a permission may pass.
func ofTask(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, embed.ErrDisk):
		return bolt.Permanent(err)
	}
	return bolt.Outage(err)
}

// sync puts all that the server has acknowledged on its disk, and reports whether it can.
func (r *run) sync() (synced bool, err error) {
	if !r.keeps() {
		return true, nil
	}
	if r.server == nil {
		return r.opt.Durability == power, nil
	}
	err = r.server.Sync()
	return err == nil, err
}
