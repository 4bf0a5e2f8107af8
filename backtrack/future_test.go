package backtrack

import (
	"slices"
	"testing"

	"github.com/askback/askback/internal/recovery"
)

// A spout that does not come to a recorded timestamp again takes snapshots nevertheless. If it comes to it after one,
// the verdict holds, and is recorded anew.
func TestVerdictThatIsNotRepeatedHoldsNothingUp(t *testing.T) {
	const at = 1 << 40
	record := encodeDeterminants(1, []entry{{kind: futureKind, value: at | recovery.InFuture}})
	cfg := recovery.Config{Spout: true}
	d := drive(mustMachine(t, cfg, recovery.History{Incarnation: 2, Determinants: [][]byte{record}}))
	d.step(recovery.Event{Kind: recovery.Ready})
	d.step(recovery.Event{Kind: recovery.Consumed})
	did := d.step(recovery.Event{Kind: recovery.Ticked, Now: 1 << 20})
	freezes := slices.ContainsFunc(did, func(a recovery.Action) bool { return a.Kind == recovery.Freeze })
	if !freezes || d.Status().Replaying {
		t.Fatalf("snapshot: %t, replaying: %t", freezes, d.Status().Replaying)
	}
	d.step(recovery.Event{Kind: recovery.Frozen})
	request := recovery.Event{Kind: recovery.DeterminantRequested, Determinant: recovery.DeterminantFuture, Value: at}
	for _, want := range []uint64{at | recovery.InFuture, at} {
		did = d.step(request)
		if did[0].Value != want || d.determinants.last != 2 {
			t.Errorf("got %#x and %d entries, want %#x and 2", did[0].Value, d.determinants.last, want)
		}
	}
}
