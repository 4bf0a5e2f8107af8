package embed

import (
	"cmp"
	"context"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/stored"
)

// An Inventory knows what a store must contain.
type Inventory interface {
	// Open is called with the lock of the directory, before anything is written there. Its error refuses the store.
	Open(dir string) error
	// Update syncs and lists what the server has written since.
	Update() error
}

// defaultSync is the server's default of Options.SyncInterval.
const defaultSync = 2 * time.Minute

// prepareDir checks and stamps a directory that outlives the server.
func (s *Server) prepareDir() error {
	if s.opts.Inventory != nil {
		if err := s.opts.Inventory.Open(s.dir); err != nil {
			return err
		}
	}
	if s.opts.KeepStamp && stored.HasStamp(s.dir) {
		return nil
	}
	return stored.StampDir(s.dir)
}

// keepInventory updates the inventory as often as the store is synced, and twice a second at most.
func (s *Server) keepInventory(ctx context.Context) {
	every := max(checkEvery, cmp.Or(s.opts.SyncInterval, defaultSync))
	if s.opts.SyncAlways || s.opts.SyncOnRequest {
		every = checkEvery
	}
	for s.opts.Inventory != nil && retry.Sleep(ctx, every) == nil {
		s.UpdateInventory()
	}
}

// UpdateInventory updates the inventory now, if there is one. If the disk refuses that, the inventory stays
// true but proves less; the server then fails too, and reports it.
func (s *Server) UpdateInventory() {
	if s.opts.Inventory != nil {
		_ = s.opts.Inventory.Update()
	}
}
