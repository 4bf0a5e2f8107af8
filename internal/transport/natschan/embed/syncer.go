package embed

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback/internal/base/dirsync"
	"github.com/askback/askback/internal/base/routine"
)

// A NATS server syncs either each message or by the clock, and has no request for a sync. But with one replica it
// writes a message to the stream's last block before it acknowledges it, so a Syncer can sync that file.
//
// The server also replaces whole files: a block from which messages were purged, and the settings of a stream. A power
// cut could then take what had been synced in the old file. Its private field syncOnFlush, which it sets for replicated
// streams, makes it sync such a file before the rename. So this file sets that field.

// groupingServer is the only version of the server of which that is known: a patch release may change its store too.
// A user's module can require another one, which then syncs each write by itself. Read the new filestore.go before
// you raise this. A test changes it.
var groupingServer = "2.15.3"

// groupsSyncs reports whether the server leaves it to Syncers to sync its messages.
func (s *Server) groupsSyncs() bool { return s.opts.SyncOnRequest && server.VERSION == groupingServer }

// A Syncer puts the messages of one stream on the disk when a caller needs that. One sync serves all who wait.
// It has no goroutine, and is safe for concurrent use.
type Syncer struct {
	server *Server
	stream string
	pause  time.Duration
	synced func(last uint64)

	mu      sync.Mutex
	store   server.StreamStore // that last is of; a restart of the server and a new stream have another one
	last    uint64             // the messages up to this one are on the disk
	running chan struct{}      // is closed when the sync under way has ended; nil: there is none

	// These belong to the caller that syncs.
	block int // the stream's last one at the last sync
	ended time.Time
}

// Syncer returns a syncer for a stream, which need not exist yet. It needs Options.SyncOnRequest. A sync begins no
// sooner than pause after the one before, which bounds their cost under load. Synced may be nil. It is called after
// each sync, and before any caller learns of it.
func (s *Server) Syncer(stream string, pause time.Duration, synced func(last uint64)) *Syncer {
	return &Syncer{server: s, stream: stream, pause: pause, synced: synced}
}

// Sync returns when the messages that the stream has now are on the disk, or at least those up to a sequence number.
func (y *Syncer) Sync(ctx context.Context, upTo uint64) error {
	store := storeOf(y.server, y.stream)
	if store == nil { // the server restarts, or the stream is gone
		return y.server.Sync()
	}
	upTo = min(upTo, lastOf(store))
	for {
		y.mu.Lock()
		done, running := y.store == store && y.last >= upTo, y.running
		if !done && running == nil {
			y.running = make(chan struct{})
		}
		y.mu.Unlock()
		switch {
		case done:
			return nil
		case running == nil:
			return y.lead(store)
		case !routine.Await(ctx, running):
			return context.Cause(ctx)
		}
	}
}

// Last returns a sequence number up to which the stream's messages are on the disk.
func (y *Syncer) Last() uint64 {
	store := storeOf(y.server, y.stream)
	y.mu.Lock()
	defer y.mu.Unlock()
	if y.store != store {
		return 0
	}
	return y.last
}

// lead makes one sync for all who wait. After an error the next of them tries.
func (y *Syncer) lead(store server.StreamStore) error {
	time.Sleep(y.pause - time.Since(y.ended))
	last := lastOf(store)
	err := y.syncBlocks(store)
	y.ended = time.Now()
	if err == nil && y.synced != nil {
		y.synced(last)
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	if err == nil {
		y.store, y.last = store, last
	}
	close(y.running)
	y.running = nil
	return err
}

// syncBlocks syncs the blocks that were written since the last call. The first call for a store syncs all files.
func (y *Syncer) syncBlocks(store server.StreamStore) error {
	dir := filepath.Join(streamsOf(y.server.dir), y.stream, "msgs")
	blocks, newest, err := blocksFrom(dir, y.block)
	if store != y.store || err != nil || len(blocks) == 0 { // a purge of all messages replaces the directory
		y.block = newest
		return y.server.Sync()
	}
	for _, block := range blocks {
		err = cmp.Or(err, y.server.syncFile(os.OpenFile(block, os.O_WRONLY, 0)))
	}
	if newest != y.block {
		err = cmp.Or(err, y.server.syncFile(dirsync.Open(dir)))
	}
	if err == nil {
		y.block = newest
	}
	return y.server.syncError(err)
}

// blocksFrom returns the paths of the blocks from a number on, and the highest number of all.
func blocksFrom(dir string, first int) (paths []string, newest int, err error) {
	files, err := os.ReadDir(dir)
	for _, file := range files {
		name, isBlock := strings.CutSuffix(file.Name(), ".blk")
		number, _ := strconv.Atoi(name)
		if !isBlock {
			continue
		}
		newest = max(newest, number)
		if number >= first {
			paths = append(paths, filepath.Join(dir, file.Name()))
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return paths, newest, err
}

func lastOf(store server.StreamStore) uint64 {
	var state server.StreamState
	store.FastState(&state)
	return state.LastSeq
}

// storeOf returns the store of a stream; nil if the server has no such stream.
func storeOf(s *Server, name string) (store server.StreamStore) {
	var stream any
	locked(accountOf(s), "streams", reflect.Map, func(all reflect.Value) {
		if found := all.MapIndex(reflect.ValueOf(name)); found.IsValid() {
			stream = found.Interface()
		}
	})
	if s, ok := stream.(interface{ Store() server.StreamStore }); ok {
		return s.Store()
	}
	return nil
}

// syncReplacedFiles makes each store sync a file with which it replaces another.
func (s *Server) syncReplacedFiles() {
	if !s.groupsSyncs() {
		return
	}
	for _, store := range storesOf(s) {
		if store = reflect.Indirect(store); !store.IsValid() {
			continue
		}
		field := fieldOf[atomic.Bool](store.Type(), "syncOnFlush")
		if field != nil { // else the stream is in memory
			field(store).Store(true)
		}
	}
}
