package sim

import (
	"fmt"

	"github.com/askback/askback/internal/sim/seeds"
)

// Faults is a set of kinds of fault.
type Faults uint32

// The kinds of fault.
const (
	Drop       Faults = 1 << iota // messages are lost
	Duplicate                     // messages arrive twice
	Reorder                       // data messages of one flow overtake each other
	Corrupt                       // a bit of a message is flipped
	Late                          // a message reaches the network late, and every endpoint that has joined by then
	Crash                         // a task dies
	Pair                          // a task and one of its sources die at once
	Restoring                     // a task dies while it is being restored
	Zombie                        // a task is paused, restored elsewhere, and comes back
	LostAnswer                    // an append is not answered, whether it was done, not done, or will be done later
	Cut                           // the power fails: all tasks restart, and the log has lost its newest records
	Damage                        // a byte of the log is flipped
	Vanish                        // the log is gone while its tasks live
	Regress                       // the log loses its newest records while its tasks live
	Full                          // the log rejects appends for a while
	Partition                     // two tasks do not reach each other, one way or both
	Slow                          // a task hardly gets its turn for a while
	Poison                        // tuples that cannot be processed, always or now and then
	Panic                         // operators panic
	Clock                         // the wall clock jumps
	Outage                        // steps of typed shapes report an outage
	Again                         // a loss of the log (Vanish, Regress) is followed by another, while tasks recover from it
	Drain                         // the topology is drained and stopped, and a changed program goes on; see deploy
	Change                        // a changed program starts without a drain; if it diverges, the one before goes on
	Move                          // the state of a shape with partitions goes to a savepoint, and to another plan; see handover
	AllFaults  Faults = 1<<iota - 1
)

var faultNames = seeds.Names{"drop", "duplicate", "reorder", "corrupt", "late", "crash", "pair", "restoring", "zombie",
	"lost_answer", "cut", "damage", "vanish", "regress", "full", "partition", "slow", "poison", "panic", "clock", "outage", "again", "drain", "change", "move"}

// destructive faults take records from the log that it has acknowledged as safe. A task that needs them may refuse to continue; see
// memory.
const destructive = Damage | Vanish | Regress | Again

// scheduled faults happen at random steps; the others befall single messages, appends or calls.
const scheduled = Crash | Pair | Zombie | Cut | Damage | Vanish | Regress | Full | Partition | Slow | Clock | Drain | Change

// String returns the names of the faults, "drop,crash", or "none".
func (f Faults) String() string { return faultNames.Text(uint64(f)) }

// MarshalText implements encoding.TextMarshaler.
func (f Faults) MarshalText() ([]byte, error) { return []byte(f.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (f *Faults) UnmarshalText(text []byte) (err error) {
	*f, err = ParseFaults(string(text))
	return err
}

// ParseFaults reads the result of String; "all" is all of them.
func ParseFaults(s string) (Faults, error) {
	set, err := faultNames.Parse(s)
	if err != nil {
		return 0, fmt.Errorf("sim: %w", err)
	}
	return Faults(set), nil
}
