package disk_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/askback/askback/internal/testkit/disktest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// A flush, a compaction, a spilled run, a base and a download meet a full disk.
func TestFullDisk(t *testing.T) {
	suite.System(t)
	small := disktest.Mount(t, 16<<20)
	j := newJob(t, withCache(256<<10))
	j.dir = small.Dir
	j.withBase()
	for i, room := range []int64{0, 0, 300 << 10, 2 << 20, 5 << 20} {
		l := j.ledger()
		if must.Do(t, l.restore()); i%2 == 0 {
			l.log.Reset() // only the engine writes
		}
		free := small.Fill(room)
		err := try(func() {
			for key := range 1_000_000 {
				l.m.Put(key*997%1_000_003, payloadOf(key))
			}
		})
		wantLocal(t, err, l.log.Err())
		l.log.Close()
		free()
		j.recovers()
	}

	l := j.ledger()
	l.fill(2 * based)
	must.Do(t, os.RemoveAll(filepath.Join(j.dir, "base")))
	free := small.Fill(0)
	wantLocal(t, l.snapshot())
	l = j.ledger()
	wantLocal(t, l.restore())
	free()
	small.Forbid(true)
	err := l.restore()
	small.Forbid(false)
	wantLocal(t, err)
	must.Do(t, l.restore())
	l.check(based)
}
