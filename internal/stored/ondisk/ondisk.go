// Package ondisk is what the runtime knows of keyed state on disk. It keeps the storage engine out
// of programs that do not import package state/disk.
package ondisk

import "github.com/askback/askback/internal/stored/changelog"

// A Place is where one incarnation or standby of a task keeps its files.
type Place struct {
	// Dir is the task's directory on this host. It need not exist. Other incarnations and standbys
	// of the task, of any run, may have left files there, or use it at the same time. If it is
	// empty, the backend takes a temporary one, and removes it when it is closed.
	Dir string
	// Wake has the task call changelog.Log.Work again. It may be called from any goroutine. If it is
	// nil, no base is ever changelog.Waiting.
	Wake func()
}

// Attach makes a new *state.Store one on disk, as a *state.Disk describes it, and returns its
// backend. It touches no file yet. The backend loads without any map being open. Package state sets
// this variable.
//
// A method of a map that meets a fault of the disk panics, after it has set Backend.Err to a
// changelog.ErrLocal. It does the same, with state.ErrEncode or state.ErrKind, for a value that
// cannot be written or read.
var Attach func(store, disk any, at Place, log *changelog.Log) changelog.Backend
