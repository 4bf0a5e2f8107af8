package keyed

import "github.com/askback/askback/internal/keyed/changelog"

// An Engine is an ordered map of bytes in local files. It need not survive its process. It belongs
// to one goroutine at a time, and keeps none of the bytes that it is given.
//
// Rows whose keys differ in their first two bytes are kept in different files.
//
// After a fault its reads and writes mean nothing, so Err must be asked before a result is used.
type Engine interface {
	// Get returns the value of a key, which is valid until the next call. Descending keys are fastest:
	// before pebble seeks a greater key, it reads the next block in the hope to find it there.
	Get(key []byte) (value []byte, ok bool)
	// GetAll reads ascending keys, several at once, until their values have about room bytes. Then it
	// yields those that it has read, in any order. Yield may call the other methods.
	GetAll(keys [][]byte, room int, yield func(key, value []byte, ok bool) bool)
	// Scan yields the rows from one key up to another, which is left out. Yield must not call the engine.
	Scan(from, to []byte, yield func(key, value []byte) bool)

	// Set, Delete and DeleteRange take effect in their order, at the next Commit or before it.
	Set(key, value []byte)
	Delete(key []byte)
	DeleteRange(from, to []byte)
	// Uncommitted returns how many bytes of memory wait for Commit.
	Uncommitted() int
	// Commit waits if the disk is behind.
	Commit()

	// Checkpoint commits, and begins a base. Unless it is exact, it may get later changes too. Wake is
	// that of a Place.
	Checkpoint(exact bool, wake func()) changelog.Checkpoint

	// Size returns the bytes of its files.
	Size() int64
	// Dir returns a directory for other files, which goes with the engine.
	Dir() string
	// Err returns the first fault: a changelog.ErrLocal, or the error of a download. It is cheap.
	Err() error
	Close()
}

// Settings are what a Disk holds.
type Settings struct {
	Memory int64 // as declared
	Cache  int64 // how many bytes of that are for decoded entries
	// Strict is for tests: only the last pointer for reading and for writing of each map stays valid.
	Strict bool
	// Open returns an engine with the rows of the local checkpoint of a label. Without a label it has
	// those of a base, which may have no file. Dir is that of a Place.
	Open func(dir, label string, base []changelog.File, from changelog.Source) (Engine, error)
	// Kept returns the labels of the local checkpoints.
	Kept func(dir string) []string
}

// LeastMemory is the least that a topology may declare.
const LeastMemory = 16 << 20

// A Disk is a state.Disk.
type Disk struct{ settings Settings }

// Settings may be changed until the disk is used. A test that wants evictions all the time sets
// Cache to 1.
func (d *Disk) Settings() *Settings { return &d.settings }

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
