package changelog

// A Backend has the keyed state of one task, writes it to its Log, and restores it. All calls are
// on the goroutine of its store.
type Backend interface {
	// Err returns the error after which the state must not be used; nil: there is none. It is cheap.
	Err() error
	// Close frees all but the local files that a later Load may use.
	Close()

	// Freeze begins a snapshot, and gives up one that is under way if anew is set. When Encode is
	// done, the pieces given to Log.Append hold all changes before Freeze, and none after it.
	//
	// With anew, nothing earlier is stored: the backend returns a base of exactly this moment, or
	// nil and appends all entries.
	Freeze(anew bool) Base
	// Encode goes on by about so many entries.
	Encode(budget int) (done bool, err error)
	// Rebase returns a new base, or nil if the present one is good enough. It is told the bytes of
	// that base and of the pieces after it. It is called once for each snapshot,
	// between the end of Encode and the next Freeze, unless a base is being written.
	//
	// The base must have all changes that were appended before the call. It may have any of the
	// later ones.
	Rebase(base, pieces int64) Base

	// Load replaces the state by a base, which may have no file. What is loaded does not count as changed.
	Load(base []File, from Source) error
	// Apply applies a piece, and does not keep it. The base may have its changes already, or later ones.
	Apply(piece []byte) error
	// Loaded follows the last piece of a snapshot. The state is exact, and may be used. If it is
	// not used, more pieces may follow.
	Loaded() error
	// Adopt replaces the state by that which another backend of the same kind has loaded, in a time
	// that does not grow with it. The other one is empty then. It reports false, and changes
	// nothing, if the maps do not agree.
	Adopt(from Backend) (bool, error)
}

// A Base is one that is being written.
type Base interface {
	// Step goes on by about so many entries, and passes a file that is complete to put. Put gives
	// it an ID; a file with a Name that the last base had too is not stored again.
	Step(budget int, put func(Upload)) (Progress, error)
	// Close is called once: when a manifest lists the base (kept), or when it is given up. An
	// upload of a base that is given up may still be open.
	Close(kept bool)
}

// Progress is how far a Base is.
type Progress uint8

// The kinds of progress.
const (
	Working  Progress = iota // Step has more to do
	Waiting                  // for another goroutine, which will wake the task
	Complete                 // all files were put
)
