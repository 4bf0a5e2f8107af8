package clustersim

import (
	"context"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// The model of what surrounds nimbus's core in restore points and restores: programs, users and stores.

// syncLag is how long after its last block a store may still be damaged.
const syncLag = 3 * time.Second

// RestoringOf returns a scenario in which programs keep restore points, and users restore them.
func RestoringOf(seed uint64) Scenario {
	s := ScenarioOf(2 * seed)
	s.Restores = true
	s.Names = min(s.Names, 2)
	s.Length += 15
	s.Busy += 2 // a request breaks a restore point off
	if seed%4 == 0 {
		s.Faults = 0 // then no restore may fail but for its program
	}
	return s
}

// withPoints has most programs ask for restore points.
func (w *World) withPoints(s *cluster.Spec) {
	if w.scenario.Restores && !w.chance(8) {
		s.Points = cluster.Points{Keep: true, Every: w.between(200*time.Millisecond, 3*time.Second)}
	}
}

// synced reports whether nothing can damage a store any more.
func (w *World) synced(s *store) bool { return w.now-s.written >= syncLag }

// pointStore returns the store of a restore point, or nil. The start of a job is an empty one.
func (w *World) pointStore(i cluster.Instance, id string) *store {
	if id == "" {
		return &store{uploaded: true, written: -syncLag}
	}
	return w.stores[storeOf(i, id)]
}

// damagePoint takes the last blocks from the newest restore point, if the servers have yet to sync it.
func (w *World) damagePoint(r *cluster.Record) {
	if r == nil || r.Point == nil || len(r.Point.Before) == 0 || r.Handover.Is(cluster.ForRestore) {
		return
	}
	s := w.pointStore(r.Instance, r.Point.ID)
	if s != nil && !w.synced(s) {
		w.log("NATS", "damages restore point %s", r.Point.ID)
		s.damaged = true
		w.oracle.broken[r.Point.ID] = true
	}
}

// needless returns the restore points that are damaged or precede a synced one, as natsstore.Needless does.
func (w *World) needless(r *cluster.Record, restore bool) (ids []string) {
	all := r.Point.All()
	for i := 0; i < len(all)-1; i++ {
		s := w.pointStore(r.Instance, all[i].ID)
		switch {
		case s == nil, s.damaged && (restore || w.synced(s)):
			ids = append(ids, all[i].ID)
		case w.synced(s), w.bug(PrunedEarly):
			for _, older := range all[i+1:] {
				ids = append(ids, older.ID)
			}
			return ids
		}
	}
	return ids
}

// checkPoints tells the loop which restore points of a record are needless.
func (t *term) checkPoints(r *cluster.Record, restore bool, done func(error)) {
	read := func() ([]string, error) { return t.w.needless(r, restore && !t.w.bug(DamageUnseen)), nil }
	call(&t.proc, 0, read, func(ids []string, err error) {
		t.enqueue(func(context.Context) { t.loop.PointsNeedless(r, ids) })
		done(err)
	})
}

// prunePoints checks those of each topology that has several. The loop calls it.
func (t *term) prunePoints() {
	if !t.w.scenario.Restores || t.w.bug(NeverPruned) {
		return
	}
	for n := range t.w.scenario.Names {
		r := t.loop.Record(string(rune('a' + n)))
		if r != nil && len(r.Point.All()) > 1 {
			t.checkPoints(r, false, func(error) {})
		}
	}
}

// restore asks for a restore or its dry run, with the topology's program or another one.
func (u *user) restore(name string) {
	w := u.w
	if !w.chance(4) {
		w.damagePoint(w.bucket.keys[recordKey+name].record)
	}
	dry, other := w.chance(4), w.chance(2)
	q := u.program(name, true)
	q.Upgrade, q.Choices.Restore, q.DryRun = true, true, dry && !w.bug(DryRunForgotten)
	if w.chance(6) {
		q.Args = []string{some(w, []string{flunks, refuses, crashes, absent})}
	}
	wish := restoreWish{dry: dry}
	if other {
		wish.program = q.Artefact.SHA256
	}
	w.oracle.wishes[q.Nonce] = wish
	u.do("restore", name, func(t *term, ctx context.Context, answer reply) {
		judged := func(r *cluster.Record, err error) {
			w.oracle.handoverGranted("restore", q.Nonce, r, err)
			answer(r, err)
		}
		if other {
			t.loop.Submit(q, judged)
			return
		}
		judged(t.loop.Restore(ctx, &cluster.RestoreRequest{Name: name, DryRun: q.DryRun, Nonce: q.Nonce}))
	})
}
