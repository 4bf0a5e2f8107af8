package clustersim

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
)

// restores is what the oracle knows of restore points and restores (I14).
type restores struct {
	wishes map[string]restoreWish // by the nonce of the request
	// points has, oldest first, what each instance has begun from and the restore points that it has taken.
	points map[cluster.Instance][]string
	broken map[string]bool // the points that were damaged
}

func newRestores() restores {
	return restores{wishes: map[string]restoreWish{}, points: map[cluster.Instance][]string{}, broken: map[string]bool{}}
}

// A restoreWish is what a user has asked for.
type restoreWish struct {
	dry     bool
	program string // "": the one that runs
}

// restoreCounts counts restore points, and the restores that have not failed.
type restoreCounts struct{ Points, Pruned, Committed, OtherProgram, FromStart, PastDamage, DryRuns int }

func (c *restoreCounts) String() string {
	return fmt.Sprintf("restore points %d, pruned %d; restores %d, by another program %d, from the job's start %d, "+
		"past a damaged point %d; dry runs %d",
		c.Points, c.Pruned, c.Committed, c.OtherProgram, c.FromStart, c.PastDamage, c.DryRuns)
}

func pointIDs(r *cluster.Record) (ids []string) {
	for _, p := range r.Point.All() {
		ids = append(ids, p.ID)
	}
	return ids
}

// safePoint reports whether a record has a restore point that is whole, and will stay so.
func (w *World) safePoint(r *cluster.Record) bool {
	return slices.ContainsFunc(pointIDs(r), func(id string) bool {
		s := w.pointStore(r.Instance, id)
		return s != nil && !s.damaged && (w.synced(s) || s.reader != "")
	})
}

// pointing judges what a write does to the restore points of a record. Was is nil for a new one.
func (o *oracle) pointing(was, r *cluster.Record) {
	w, i := o.w, r.Instance
	if !w.scenario.Restores || o.damaged {
		return
	}
	same := was != nil && was.Instance == i
	switch {
	case !same && r.Start != nil:
		o.points[i] = []string{r.Start.ID}
	case !same:
		o.points[i] = []string{""}
	case was.Handover.Is(cluster.ForPoint) && slices.Contains(pointIDs(r), was.Handover.ID):
		o.points[i] = append(o.points[i], was.Handover.ID)
		w.result.Restores.Points++
		o.whole(was)
	case len(pointIDs(r)) < len(pointIDs(was)):
		w.result.Restores.Pruned++
	}
	for _, id := range pointIDs(r) {
		if !slices.Contains(o.points[i], id) {
			w.violate("I14", "%s has restore point %q, which it has neither taken nor begun from", i, id)
		}
	}
	if !r.Spec.Points.Keep || r.Status == cluster.Completed {
		return
	}
	switch {
	case !same && r.Point == nil:
		w.violate("I14", "%s begins without a restore point", i)
	case same && w.safePoint(was) && !w.safePoint(r):
		w.violate("I14", "%s gives up its last synced restore point: %q become %q", i, pointIDs(was), pointIDs(r))
	}
}

// pointEnded notes the end of an attempt at a restore point. Attempts that never cease get no more time.
func (o *oracle) pointEnded(was, r *cluster.Record) {
	w := o.w
	if r.Handed(was.Handover.Nonce) != nil {
		w.violate("I14", "a restore point of %s leaves a result, which nobody has asked for", was.Instance)
	}
	if w.now < time.Duration(w.scenario.Length)*time.Second+handoverWithin {
		o.handed = w.now
	}
}

// restored judges a restore, or its dry run, that has not failed.
func (o *oracle) restored(was, r *cluster.Record) {
	w, h, count := o.w, was.Handover, &o.w.result.Restores
	wish, asked := o.wishes[h.Nonce]
	if wish.program == "" {
		wish.program = was.Artefact.SHA256
	}
	switch {
	case !asked:
		w.violate("I14", "%s is restored, and nobody has asked for that", was.Instance)
	case flawOf(h.Next.Args) != "":
		w.violate("I12", "%s is restored by a program that must fail its probation: %s", was.Instance, h.Next.Args)
	case wish.dry && (r.Instance != was.Instance || r.Nonce != was.Nonce || r.Status != was.Status):
		w.violate("I14", "a dry run has changed %s", was.Instance)
	case wish.dry:
		count.DryRuns++
	case r.Instance != h.Next.Instance || r.Start == nil || r.Artefact.SHA256 != wish.program:
		w.violate("I8", "the restore of %s is said to be done, and has not had its effect", was.Instance)
	case !o.damaged:
		count.Committed++
		if wish.program != was.Artefact.SHA256 {
			count.OtherProgram++
		}
		o.restoredFrom(was, r.Start.ID)
	}
}

// restoredFrom judges that a restore has begun from a whole restore point of the instance, and that no
// newer one was at hand.
func (o *oracle) restoredFrom(was *cluster.Record, id string) {
	w, i := o.w, was.Instance
	s, at := w.pointStore(i, id), slices.Index(o.points[i], id)
	if at < 0 || s == nil || s.damaged || !s.complete() {
		w.violate("I14", "%s is restored from %q, which is no whole restore point of it", i, id)
		return
	}
	newer := o.points[i][at+1:]
	if id == "" {
		w.result.Restores.FromStart++
	}
	if len(newer) == 0 {
		return
	}
	w.result.Restores.PastDamage++
	if !o.broken[newer[len(newer)-1]] {
		w.violate("I14", "%s is restored from %q, though its newest restore point is whole", i, id)
	}
}

// judgePoints judges that the earlier restore points are gone, and that one is taken where tasks have worked.
func (w *World) judgePoints() string {
	for _, c := range w.bucket.records() {
		r := c.Record
		works := r.Status == cluster.Active && r.Shortage == "" && !w.scenario.Standbys // a drained host takes none
		switch {
		case !works || !r.Spec.Points.Keep:
		case r.Point == nil || r.Point.Work == 0:
			return fmt.Sprintf("I14 %s takes no restore point", r.Instance)
		case len(r.Point.Before) > 0:
			return fmt.Sprintf("I9 %s keeps %d earlier restore points", r.Instance, len(r.Point.Before))
		}
	}
	return ""
}
