package backtrack

import (
	"testing"

	"github.com/askback/askback/internal/recovery"
)

// A Prepare that asks for more than the last one contradicts no record, and its answers do not gate a trial.
func TestAnswersToPrepareAreNoPartOfTheRecord(t *testing.T) {
	record := encodeDeterminants(1, []entry{{kind: preparedKind, value: 7}})
	cfg := recovery.Config{Spout: true, Trial: 1}
	d := &driver{machine: mustMachine(t, cfg, recovery.History{Incarnation: 2, Determinants: [][]byte{record}})}
	request := recovery.Event{Kind: recovery.DeterminantRequested, Determinant: recovery.DeterminantPrepare, Value: 9}
	for _, want := range []uint64{7, 9} {
		if got := d.step(request)[0].Value; got != want || d.replaying() || d.determinants.last != 1 {
			t.Errorf("got %d and %d entries, want %d and 1", got, d.determinants.last, want)
		}
	}
	d.step(recovery.Event{Kind: recovery.Started})
	d.step(recovery.Event{Kind: recovery.Passed})
	if d.determinants.last != 2 {
		t.Errorf("%d entries after the trial, want 2", d.determinants.last)
	}
}
