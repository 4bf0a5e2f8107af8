package keyed

import (
	"time"

	"github.com/askback/askback/internal/keyed/changelog"
)

// A base costs a write of each dirty entry, and the upload of what compactions have rewritten: all
// files at worst. The changelog costs room in the log, and the time of a restore on another host. So a
// base begins when the changelog outweighs both costs, or when a shorter one has been there for many
// snapshots.
const (
	leastRuns       = 4
	busyShare       = 4 // of the base
	recordsPerEntry = 8 // that is cached
	quietShare      = 16
	quietSnapshots  = 256
)

// Rebase implements changelog.Backend.
func (d *diskStore) Rebase(base, pieces int64) changelog.Base {
	busy := pieces > base/busyShare && d.records >= recordsPerEntry*d.cached()
	quiet := pieces > base/quietShare && d.snapshots >= quietSnapshots
	if pieces < leastRuns*int64(d.log.FileSize()) || !busy && !quiet || d.sweeping != nil {
		return nil
	}
	d.records, d.snapshots = 0, 0
	return d.beginSweep()
}

func (d *diskStore) cached() (entries int) {
	for _, h := range d.caches {
		entries += h.lives
	}
	return entries
}

// A debt is the changelog since the last local checkpoint began.
type debt struct {
	work   int // that a restore would replay: a unit for each record, and for each workBytes
	frozen int // the same, at the end of the last snapshot
	newest int // the part of that which this snapshot has added
}

// A credit is what has happened since the dirty entries were last written back.
type credit struct {
	records  int
	admitted int // keys that have come to the caches
	since    time.Time
}

// A unit of work takes a few microseconds to replay, and as long to write to the engine.
const (
	workBytes   = 512
	filePerWork = 128    // a checkpoint is due at the log's FileSize divided by this: a tenth of a second
	freeWrites  = 20_000 // a second, which checkpoints may add to those of evictions
	freeShare   = 32     // of the records, which they may add too
)

// count takes note of a record of the changelog.
func (d *diskStore) count(bytes int) {
	d.debt.work += 1 + bytes/workBytes
	d.credit.records++
}

// Checkpoint implements changelog.Keeper. A busy task may owe more, since its restore executes the
// tuples of a snapshot again anyway. Entries that have just come to the cache would soon be written
// by their eviction. Those that stay are written once more for each checkpoint, so these are limited.
func (d *diskStore) Checkpoint() changelog.Checkpoint {
	c := &d.credit
	extra := min(c.records, d.cached()) - c.admitted - c.records/freeShare
	due := d.debt.work >= d.log.FileSize()/filePerWork+2*d.debt.newest
	if !due || float64(extra) > freeWrites*time.Since(c.since).Seconds() || d.sweeping != nil || d.at.Dir == "" {
		return nil
	}
	d.debt = debt{}
	return d.beginSweep()
}

func (d *diskStore) checkpoint(exact bool) changelog.Checkpoint {
	d.engine.Set(headsRow, d.appendHeads(nil))
	return d.engine.Checkpoint(exact, d.at.Wake)
}

// A diskBase writes the dirty entries back, and is then a checkpoint of the engine.
type diskBase struct {
	d       *diskStore
	unswept []*chunk
	files   changelog.Checkpoint
}

func (d *diskStore) beginSweep() *diskBase {
	d.sweeping, d.credit = &diskBase{d: d, unswept: d.allChunks()}, credit{since: time.Now()}
	return d.sweeping
}

func (b *diskBase) Step(budget int, put func(changelog.Upload)) (changelog.Progress, error) {
	if b.files != nil {
		return b.files.Step(budget, put)
	}
	d := b.d
	for budget = max(1, budget); len(b.unswept) > 0 && budget > 0; b.unswept = b.unswept[1:] {
		budget -= d.sweep(b.unswept[0])
	}
	if len(b.unswept) == 0 && d.writable() {
		b.files, d.sweeping = d.checkpoint(false), nil
	}
	return changelog.Working, d.Err()
}

// sweep writes the dirty entries of a chunk back, and returns the work in encodings.
func (d *diskStore) sweep(k *chunk) (work int) {
	for s := range k.slots {
		if s.has(isDirty) {
			d.writeBack(s)
			work += 4
		}
		if s.has(d.changed) {
			s.mark |= isDirty
		}
	}
	return work + 1 + len(k.numbers)/8
}

func (b *diskBase) Keep(label string) { b.files.Keep(label) }

func (b *diskBase) Close(kept bool) {
	if b.d.sweeping == b {
		b.d.sweeping = nil
	}
	if b.files != nil {
		b.files.Close(kept)
	}
}
