package checkpointtest

import (
	"testing"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/testkit/must"
)

// inHead is a byte in the head of each record: with it flipped nothing is known of the record.
const inHead = 24

// lastBeforeWipe empties a log, and returns what was its last entry.
func lastBeforeWipe(log *memlog.Log) []byte {
	all := log.Entries(count3)
	log.Wipe()
	return all[len(all)-1].Data
}

// A delayed begin record of another past arrives behind a determinant record, which is then damaged.
func TestStrayBeginHidesNoDamage(t *testing.T) {
	for name, damage := range map[string]func(*memlog.Log, checkpoint.Pos){
		"unreadable": func(log *memlog.Log, at checkpoint.Pos) { log.Corrupt(at, inHead, 1) },
		"missing":    func(log *memlog.Log, at checkpoint.Pos) { log.Lose(at) },
	} {
		t.Run(name, func(t *testing.T) {
			log := memlog.New(memlog.Options{})
			for range 3 {
				mustOpen(t, log)
			}
			stray := lastBeforeWipe(log)
			w, _ := mustOpen(t, log)
			mustRecord(t, w, "1")
			must.Get(log.Append(t.Context(), count3, w.Last(), stray))
			damage(log, w.Last())
			wantRefusal(t, log)
		})
	}
}

// A delayed determinant record of another past lies between two damaged entries, and has the count of the second.
func TestStrayDeterminantsReplaceNone(t *testing.T) {
	log := memlog.New(memlog.Options{})
	earlier, _ := mustOpen(t, log)
	mustRecord(t, earlier, "another past")
	stray := lastBeforeWipe(log)

	later := small
	later.AtLeast = 3
	w, _ := mustOpenAs(t, log, count3, later)
	begun := w.Last()
	must.Get(log.Append(t.Context(), count3, begun, stray))
	mustRecord(t, w, "1")
	successor, _ := mustOpen(t, log)
	mustUpload(t, successor, true, "snapshot")
	log.Corrupt(begun, inHead, 1)
	log.Corrupt(w.Last(), inHead, 1)
	wantRefusal(t, log)
}
