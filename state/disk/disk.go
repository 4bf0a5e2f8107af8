// Package disk keeps keyed state on the local disk, so that it may be larger than memory:
//
//	t.OnDisk(disk.New(512 << 20))
//
// Nothing else in the program changes, and neither do its results. The local files are a working
// copy: snapshots go to the task log, and a task that has lost its files downloads them from there.
// docs/disk.md describes sizing and faults.
//
// The storage engine is github.com/cockroachdb/pebble. Only programs that import this package link it.
//
// # Goroutines
//
// Pebble flushes and compacts on goroutines of its own, and one more makes the checkpoint of a
// base. Up to three read the keys of a frame, and three download the tables that the host lacks. The
// task awaits them all.
package disk

import (
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/state"
)

// New describes keyed state on disk, of which each task and each standby keeps about so many bytes in
// memory. A quarter is for entries as Go values, and a quarter for the engine. The rest is the room
// that Go's collector takes for those by default. A topology with less than 16 MiB does not build.
func New(memory int64) *state.Disk {
	d := new(state.Disk)
	*(*keyed.Disk)(d).Settings() = keyed.Settings{
		Memory: memory,
		Cache:  memory / 4,
		Open: func(dir, label string, base []changelog.File, from changelog.Source) (keyed.Engine, error) {
			return open(dir, memory/4, label, base, from)
		},
		Kept: labels,
	}
	return d
}
