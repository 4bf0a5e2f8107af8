package results

import (
	"testing"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/state/disk"
)

// So they do on disk, with a cache that keeps only the entries that a step may have pointers to.
func TestPipelinesOnDisk(t *testing.T) {
	t.Parallel()
	d, reads := disk.New(keyed.LeastMemory), uint64(0)
	s := (*keyed.Disk)(d).Settings()
	open := s.Open
	s.Cache, s.Strict = 1, true
	s.Open = func(dir, label string, base []changelog.File, from changelog.Source) (keyed.Engine, error) {
		e, err := open(dir, label, base, from)
		return counted{e, &reads}, err
	}
	n := runSeeds(t, d)
	if t.Logf("%d entries were read from disk", reads); n >= defaultSeeds && reads < 10*n {
		t.Error("that is too few")
	}
}

// A counted engine counts the rows that it finds.
type counted struct {
	keyed.Engine
	reads *uint64
}

func (c counted) Get(key []byte) ([]byte, bool) {
	value, ok := c.Engine.Get(key)
	if ok {
		*c.reads++
	}
	return value, ok
}
