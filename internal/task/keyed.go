package task

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/state"
	"github.com/askback/askback/tuple"
)

// A FileEnv is an Env that stores files of keyed state. With any other, all state is in memory and
// part of its snapshots.
type FileEnv interface {
	// StoreFile stores a file in the task log, in an era. There is one at a time.
	StoreFile(era int, up changelog.Upload)
}

// keyedState is that of an incarnation or a standby.
type keyedState struct {
	store *state.Store
	files *changelog.Log // nil: the state is part of its snapshots
	disk  bool
}

func newKeyedState(cfg *Config) keyedState {
	return keyedState{store: (*state.Store)(keyed.NewStore(cfg.Rules))}
}

// useFiles gives the state a changelog, for good. State on disk must get it before a map is opened.
func (k *keyedState) useFiles(cfg *Config, opt changelog.Options, standby bool) {
	opt.FileSize = cfg.FileSize
	k.files = changelog.New(opt)
	d := cfg.Task.Operator.Disk
	if k.disk = d != nil; k.disk {
		k.files.Attach((*keyed.Store)(k.store).OnDisk((*keyed.Disk)(d), keyed.Place{Dir: cfg.StateDir, Wake: cfg.Wake}, k.files))
		return
	}
	k.files.Attach((*keyed.Store)(k.store).InMemory(k.files, standby))
}

func (k *keyedState) closeFiles() {
	if k.files != nil {
		k.files.Close()
	}
}

// fetchAhead is how many files a restore reads while it applies one.
const fetchAhead = 2

// sourceOf returns the files of a history.
func sourceOf(ctx context.Context, cfg *Config, h *checkpoint.History) changelog.Source {
	from := changelog.Source{Fetch: func(f changelog.File, w io.Writer) error { return h.Fetch(ctx, f, w) }}
	if cfg.Wake != nil {
		from.Ahead = fetchAhead
	}
	return from
}

// needsOf implements checkpoint.Options.Needs.
func needsOf(snapshot []byte) (changelog.Needs, bool) {
	_, _, keyed, _ := cutSnapshot(snapshot)
	return changelog.NeedsOf(keyed)
}

// beginKeyed puts the state on disk, if the operator has declared that.
func (c *Core) beginKeyed(h *checkpoint.History) error {
	c.writer = h.Writer
	c.fileEnv, _ = c.env.(FileEnv)
	switch op := c.cfg.Task.Operator; {
	case op.Disk == nil || c.fileEnv == nil:
	case c.cfg.Rules.StateInSnapshots():
		return bolt.Permanent(fmt.Errorf("operator %q keeps its state on disk, and its log has the format of an earlier release: "+
			"upgrade each nimbus and supervisor first, or leave OnDisk out", op.Name))
	default:
		c.toFiles()
	}
	return nil
}

func (c *Core) toFiles() {
	if c.files == nil {
		c.useFiles(&c.cfg, changelog.Options{Incarnation: uint32(c.incarnation), Writer: c.writer}, false)
	}
}

// restoreKeyed restores the keyed parts of a history's snapshots.
func (c *Core) restoreKeyed(h *checkpoint.History, keyed [][]byte) error {
	standby := c.cfg.Standby
	c.cfg.Standby, c.promoted = nil, standby != nil
	if len(keyed) == 0 || !changelog.Is(keyed[0]) && !c.disk {
		for _, data := range keyed {
			if err := c.store.Apply(data); err != nil {
				return err
			}
		}
		return nil
	}
	m, err := changelog.Read(keyed)
	if c.toFiles(); err == nil && standby != nil && standby.files != nil {
		_, err = c.files.Adopt(standby.files)
	}
	if err == nil {
		var loaded bool
		loaded, err = c.files.Restore(m, sourceOf(c.ctx, &c.cfg, h))
		c.promoted = c.promoted && !loaded
	}
	if errors.Is(err, changelog.ErrDamaged) {
		return &checkpoint.DamagedError{Alias: c.cfg.Task.Alias, What: err.Error()}
	}
	return err
}

// Promoted reports whether a standby has become this incarnation, and no large state had to be read whole for that.
func (c *Core) Promoted() bool { return c.promoted }

// freezeKeyed begins the keyed part of a snapshot, and reports whether the snapshot is full.
func (c *Core) freezeKeyed(full bool) bool {
	if c.files == nil && c.fileEnv != nil && !c.cfg.Rules.StateInSnapshots() && (*keyed.Store)(c.store).Weigh() >= c.cfg.LargeState {
		c.toFiles()
	}
	if c.files != nil {
		return c.files.Freeze(full || c.chain >= maxManifests || !c.store.Used())
	}
	full = full || c.store.Size() < c.cfg.SmallState || c.wantsFull()
	c.store.Begin(full)
	return full
}

// maxManifests is maxChain for state in files. There a full snapshot only lists them.
const maxManifests = 8

// workOnFiles goes on with the changelog or a base. It reports whether there was work.
func (c *Core) workOnFiles() bool {
	budget := captureStep
	if c.disk {
		budget *= 8 // a frame takes long there, and a snapshot must not take many
	}
	worked, err := c.files.Work(budget, c.draining || c.done)
	if err != nil {
		c.fail(fmt.Errorf("snapshot %v: %w", c.cfg.Task.Alias, err))
		return false
	}
	if c.trial == 0 && c.fileEnv != nil {
		if up, ok := c.files.Next(); ok {
			c.fileEnv.StoreFile(c.era, up)
			worked = true
		}
	}
	if s := c.capture; s != nil && !s.encoded {
		if s.stalled = !worked; c.files.Ready() {
			s.encoded, s.keyed, worked = true, c.files.Take(), true
			c.storeCapture()
		}
	}
	return worked
}

// fetchKeys has an operator of package stream read the entries from disk that the delivered frame will need.
func (c *Core) fetchKeys() {
	if b, ok := c.bolt.(interface{ Fetch([]byte, tuple.Origin) }); ok {
		ch, f := c.cfg.Task.In[c.work.Input], &c.work.Frame
		b.Fetch(f.Payload(), tuple.Origin{Channel: &ch.ID, First: f.First, Fields: ch.Edge.Stream.Fields})
	}
}

// stateFault returns the fault of the local disk that has made the state unusable, or nil. A map
// panics at such a fault, and user code may have recovered. So nothing leaves the task without this check.
func (c *Core) stateFault() error {
	if !c.disk {
		return nil
	}
	if err := c.files.Err(); err != nil {
		return fmt.Errorf("keyed state of task %v: %w", c.cfg.Task.Alias, err)
	}
	return nil
}
