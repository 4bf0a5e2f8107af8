package lifecycle

import "testing"

// everyStart calls check with each combination of facts.
func everyStart(check func(Stored, Wanted, Start)) {
	for n := range 3 << 14 {
		bit := func(i int) bool { return n>>i&1 == 1 }
		s := Stored{Log: bit(0), Damaged: bit(1), Saved: bit(2), Point: bit(3), Backups: bit(4)}
		w := Wanted{OtherPlan: bit(5), Edits: bit(6), Moves: bit(7), Imports: bit(8), Restore: bit(9), File: bit(10)}
		s.Cache, w.Cache, w.Failed = bit(11), bit(12), bit(13)
		w.IfLost = IfLost(n >> 14)
		check(s, w, Decide(s, w))
	}
}

func TestLawsOfAStart(t *testing.T) {
	everyStart(func(s Stored, w Wanted, start Start) {
		demand := func(holds bool, law string) {
			if !holds {
				t.Fatalf("%s: %+v and %+v give %+v", law, s, w, start)
			}
		}
		demand(start.Why != "", "each start has a reason")
		switch start.From {
		case FromNothing:
			demand(!s.Log, "no log is given up")
		case FromFile:
			demand(w.File && (!s.Log || w.Restore), "a log is given up only on the user's word")
		case FromLog:
			demand(s.Log && !s.Damaged && !w.OtherPlan && !w.Edits, "only a whole log of the same plan is replayed")
		case FromSavepoint:
			demand(s.Saved && w.Imports, "the savepoint exists, and can be read")
		case FromPoint:
			demand(s.Point && (w.Restore || s.Cache && w.Cache), "output repeats only on the user's word")
			demand(w.Restore || !s.Saved, "no table is copied again if a savepoint has it")
		case FromBackup:
			demand(w.IfLost == LostResume && s.Backups && !s.Log, "output repeats only on the user's word")
		case Refused:
			replays := !s.Damaged && !w.OtherPlan && !w.Edits && !w.Failed
			exact := s.Log && (replays || w.Imports && (s.Saved || s.Point && s.Cache && w.Cache))
			demand(!exact || w.Restore, "an exact way is taken without a flag")
		}
		if start.Restorable {
			w.Restore = true
			demand(Decide(s, w).From != Refused, "the remedy works")
		}
	})
}
