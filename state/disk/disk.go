// Package disk keeps keyed state on the local disk, so that it may be larger than memory:
//
//	t.OnDisk(disk.New(512 << 20))
//
// Nothing else in the program changes, and neither do its results. The local files are a working
// copy: snapshots go to the task log, and a task that has lost its files downloads them from there.
// docs/guides/state.md describes sizing.
//
// # Recovery
//
// The log holds a base of Pebble tables and a changelog. Between bases a task takes checkpoints, which stay on its
// host and need a file system with hard links. On the same host a restored task opens its last checkpoint, and replays
// the few changes since. On another host it replays the changelog, which is up to about a quarter of the state, and
// downloads the tables in the background. It also downloads a table whose checksum fails.
//
// A restore does not decode the values. An entry keeps its old encoding until it is written again, so a value that
// does not fit a changed type fails the task only when it is read.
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
//
// A cached entry takes 64 bytes beside its key and its value. A map that often gets new keys builds a filter, so that
// most of them need no read. That works up to about one key for every 8 bytes of memory.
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
