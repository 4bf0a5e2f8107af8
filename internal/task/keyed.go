package task

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/state"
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

	diskBytes    int64              // see measureFiles
	endDownloads context.CancelFunc // nil unless a restore may have left some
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
	if k.endDownloads != nil {
		k.endDownloads()
	}
	if k.files != nil {
		k.files.Close()
	}
}

// fetchAhead is how many files a restore reads while it applies one.
const fetchAhead = 2

// sourceOf returns the files of a history.
func sourceOf(ctx context.Context, cfg *Config, h *checkpoint.History) changelog.Source {
	from := changelog.Source{Fetch: func(f changelog.File, w io.Writer) error {
		err := h.Fetch(ctx, f, w)
		if errors.Is(err, checkpoint.ErrWentBack) { // the next incarnation begins at what is left
			return bolt.Outage(err)
		}
		return err
	}}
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
func (d *snapshots) beginKeyed(h *checkpoint.History) {
	d.writer, d.chain = h.Writer, len(h.Chain)
	for i := 1; i < len(h.Chain); i++ {
		d.added += len(h.Chain[i])
	}
	d.fileEnv, _ = d.env.(FileEnv)
	if d.cfg.Task.Operator.Disk != nil && d.fileEnv != nil {
		d.toFiles()
	}
}

func (d *snapshots) toFiles() {
	if d.files == nil {
		d.useFiles(&d.cfg, changelog.Options{Incarnation: uint32(d.incarnation), Writer: d.writer}, false)
		if d.disk {
			d.diskErr = d.files.Err
		}
	}
}

// restoreKeyed restores the keyed parts of a history's snapshots.
func (d *snapshots) restoreKeyed(h *checkpoint.History, keyed [][]byte) error {
	standby := d.cfg.Standby
	d.cfg.Standby, d.promoted = nil, standby != nil
	if len(keyed) == 0 || !changelog.Is(keyed[0]) && !d.disk {
		for _, data := range keyed {
			if err := d.store.Apply(data); err != nil {
				return err
			}
		}
		return nil
	}
	m, err := changelog.Read(keyed)
	if d.toFiles(); err == nil && standby != nil && standby.files != nil {
		_, err = d.files.Adopt(standby.files)
	}
	if err == nil {
		ctx, cancel := context.WithCancel(d.ctx)
		from, loaded := sourceOf(ctx, &d.cfg, h), false
		from.Wake, d.endDownloads = d.cfg.Wake, cancel
		loaded, err = d.files.Restore(m, from)
		d.promoted = d.promoted && !loaded
	}
	if errors.Is(err, changelog.ErrDamaged) {
		return &checkpoint.DamagedError{Alias: d.cfg.Task.Alias, What: err.Error()}
	}
	return err
}

// freezeKeyed begins the keyed part of a snapshot, and reports whether the snapshot is full.
func (d *snapshots) freezeKeyed(full bool, own []byte) bool {
	if d.files == nil && d.fileEnv != nil && (*keyed.Store)(d.store).Weigh() >= d.cfg.LargeState {
		d.toFiles()
	}
	ahead := d.cfg.Task.Operator.LogAhead
	if d.files != nil && d.store.Used() {
		return d.files.Freeze(full || d.wantsFullManifest())
	}
	switch {
	case d.large(own):
		full = full || d.last.deltas > len(own) || !ahead && d.wantsFull()
	case d.mostlyFrames():
		full = full || d.framesWantFull()
	case !ahead: // else the snapshot is mostly frames, and the machine decides
		full = full || d.store.Size() < d.cfg.SmallState/tinyShare || d.wantsFull()
	case len(own) > recovery.LargePosition: // the machine counts on deltas
		full = full || d.chain*len(own) >= 2*d.machine.Status().Retained
	}
	if d.files != nil {
		return d.files.Freeze(full)
	}
	d.store.Begin(full)
	return full
}

// Keyed state is always stored whole below a sixteenth of Config.SmallState, where an increment would save nothing.
const tinyShare = 16

// leastManifests is the shortest chain of a task with state in files. There a full snapshot only lists them.
const leastManifests = 8

// wantsFullManifest is wantsFull for such a task. A full snapshot also has the changes that are too few for a file.
// Under light load those of many increments are such, so it waits until as much else has been written.
func (d *snapshots) wantsFullManifest() bool {
	return d.chain >= maxChain || d.chain >= leastManifests && d.sinceFull >= d.lastFull
}

// workOnFiles goes on with the changelog or a base. It reports whether there was work.
func (d *snapshots) workOnFiles() bool {
	budget := captureStep
	if d.disk {
		budget *= 8 // a frame takes long there, and a snapshot must not take many
	}
	worked, err := d.files.Work(budget, d.phase.draining || d.done)
	if err != nil {
		d.fail(fmt.Errorf("snapshot %v: %w", d.cfg.Task.Alias, err))
		return false
	}
	worked = d.storeFile() || worked
	if s := d.capture; s != nil && !s.encoded {
		if s.stalled = !worked; d.files.Ready() {
			s.encoded, s.keyed, worked = true, d.files.Take(), true
			d.storeCapture()
		}
	}
	return worked
}

// storeFile passes the next file to the log, and reports whether there was one. It does not touch the state.
func (d *snapshots) storeFile() bool {
	if d.files == nil || d.phase.trial != 0 || d.fileEnv == nil {
		return false
	}
	up, ok := d.files.Next()
	if ok {
		d.fileEnv.StoreFile(d.era, up)
	}
	return ok
}

// measureState notes the size of keyed state. A map belongs to the step that its name begins with,
// or else to the operator.
func (d *snapshots) measureState() {
	d.stateKeys, d.stateBytes, d.steps = 0, d.store.Size(), nil
	d.store.Sizes(func(name string, entries, bytes int) {
		step, _, within := strings.Cut(name, ".")
		if !within {
			step = d.cfg.Task.Operator.Name
		}
		i := slices.IndexFunc(d.steps, func(s status.StepState) bool { return s.Step == step })
		if i < 0 {
			i, d.steps = len(d.steps), append(d.steps, status.StepState{Step: step})
		}
		if !strings.HasSuffix(name, timeline.Suffix) {
			d.stateKeys += entries
			d.steps[i].Keys += entries
		}
		d.steps[i].Bytes += bytes
	})
}

func (d *snapshots) measureFiles() {
	if d.files != nil {
		base, pieces := d.files.Size()
		d.storedBytes, d.diskBytes = base+pieces, (*keyed.Store)(d.store).DiskBytes()
	}
}
