package checkpointtest

import (
	"errors"
	"testing"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/testkit/must"
)

// Wherever the power is cut, and however much it takes: the file is whole, or the writer is told.
func TestFileAndPowerCut(t *testing.T) {
	for at := range 6 { // three chunks, the note, the seal, and the next record
		for lost := range 7 {
			mem := memlog.New(memlog.Options{SyncLag: 100})
			log := &watched{Log: unaware{mem}}
			k, appends := openKeeper(t, log, count3, small), 0
			log.before = func() {
				if appends++; appends == at+1 {
					mem.Regress(lost)
				}
			}
			up := k.file(500)
			err := k.finish(k.w.BeginFile(up))
			if err == nil {
				err = k.w.Append(t.Context(), nil)
			}
			if lost > 0 && errors.Is(err, checkpoint.ErrWentBack) {
				continue
			}
			if err = errors.Join(err, k.fetch(up.File)); err != nil {
				t.Errorf("%d entries lost before append %d: %v", lost, at, err)
			}
		}
	}
}

// An unaware log misses that another server has lost power.
type unaware struct{ checkpoint.Log }

func (unaware) Epoch() uint64 { return 0 }

// No call removes much, and each leaves a log without damage.
func TestPurgeInSteps(t *testing.T) {
	log := memlog.New(memlog.Options{})
	k := openKeeper(t, log, count3, small)
	for i := range 200 {
		k.commit(i == 0, k.store(1))
	}
	last := k.store(1)
	k.commit(true, last)
	k.commit(true, last)
	if len(log.Entries(count3)) < 400 {
		t.Fatal("all was purged at once")
	}
	for range 40 {
		before := len(log.FilesOf(count3))
		must.Do(t, k.w.Purge(t.Context()))
		h := must.Get(checkpoint.Peek(t.Context(), Headless{log}, count3, small))
		if removed := before - len(log.FilesOf(count3)); removed > 8 || h.Damaged > 0 {
			t.Fatalf("%d files removed, %d entries damaged", removed, h.Damaged)
		}
	}
	wantFiles(t, log, last)
}

func TestFullLogDropsTheOldBase(t *testing.T) {
	log := memlog.New(memlog.Options{MaxBytes: 25_000})
	k := openKeeper(t, log, count3, checkpoint.Options{})
	k.commit(true, k.store(10_000))
	base := k.store(10_000)
	k.commit(true, base)
	run := k.file(6000)
	u := k.w.BeginFile(run)
	wantError(t, k.finish(u), checkpoint.ErrFull)
	must.Do(t, k.w.Purge(t.Context()))
	must.Do(t, k.finish(u))
	wantFiles(t, log, base, run.File)
	if k = openKeeper(t, log, count3, small); len(k.h.Chain) != 1 || k.h.Damaged > 0 {
		t.Errorf("%d snapshots, %d entries damaged", len(k.h.Chain), k.h.Damaged)
	}
}

func TestIdleTaskDropsTheOldBase(t *testing.T) {
	log := memlog.New(memlog.Options{})
	k := openKeeper(t, log, count3, checkpoint.Options{})
	k.commit(true, k.store(100))
	base := k.store(100)
	k.commit(true, base)
	next := k.store(100) // no snapshot lists it yet
	must.Do(t, k.w.PurgeAll(t.Context()))
	wantFiles(t, log, base, next)
}
