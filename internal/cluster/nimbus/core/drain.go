package core

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/task/drain"
)

// Another program. Each step is one write, and all but the first wait until the topology is drained:
//
//	asked      Drain.Next: the program to come; spouts and timers are shut
//	switched   the record has that program; Drain.Hold, while supervisors replace the workers
//	upgraded   only if the log has an earlier format than the program: Written is the program's; Drain.Hold
//	released   no Drain
//
// Why hold: a worker with the former program would process the tuples of a worker with the new one.
// Until the second step nothing has happened, and the topology can go on as it was. One that has failed
// cannot be drained, and begins at the second step with Drain.Trial: the new program repeats the log, or
// diverges and leaves it as it is.

// minQuiesceTimeout is how long a topology may take to come to a standstill.
const minQuiesceTimeout = 30 * time.Second

// quiesceTimeout is how long a topology may take to come to a standstill: some waves of snapshots.
func (t *topology) quiesceTimeout() time.Duration {
	return max(minQuiesceTimeout, 4*time.Duration(t.record.Spec.Settings.SnapshotEvery)*time.Millisecond)
}

// look returns where the tasks stand by the heartbeats that follow the record, and why not all stand still; "" if they do.
func look(all []status.Task, missing string) (l drain.Look, why string) {
	if missing != "" {
		return nil, missing
	}
	l = drain.Look{}
	problem := false
	for i := range all {
		its := &all[i]
		at := its.QuiescePositions
		if its.State == status.Complete {
			at = drain.Ended
		}
		l[its.Alias.String()] = at
		switch {
		case at != 0:
		case its.Problem.Hinders() && (!problem || its.Problem.WaitsFor == nil):
			why, problem = its.Problem.Text, true
		case why == "":
			why = fmt.Sprintf("task %s, which is %s and retains %d bytes, does not come to a standstill", its.Alias, its.State, its.Retained)
		}
	}
	return l, why
}

// drains reports whether the tasks of a program can tell that they stand still. In release 0.1 only those of
// backtrack can. The strategies without a log for each task repeat nothing from it, and need no drain.
func drains(s *cluster.Spec) bool {
	if len(s.Versions) == 0 {
		return s.Strategy == "backtrack"
	}
	return !slices.ContainsFunc(s.Operators, func(o cluster.Operator) bool { return !o.Log })
}

// versionFor returns the version by which a program can go on from a topology's log.
func versionFor(r *cluster.Record, s *cluster.Spec) (v cluster.Version, ok bool) {
	written := r.Written
	if written.Format == 0 {
		written.Plan = r.Spec.Plan
	}
	if len(s.Versions) == 0 { // a command of release 0.1 drops those of any program, so its format is unknown
		return written, s.Plan == written.Plan
	}
	for _, v := range s.Versions {
		if v.Plan == written.Plan && (written.Format == 0 || written.Format == v.Format) {
			return v, true
		}
	}
	return written, false
}

// newest returns the version under a program's own rules; the zero one if it names none.
func newest(s *cluster.Spec) cluster.Version {
	if len(s.Versions) == 0 {
		return cluster.Version{}
	}
	return s.Versions[0]
}

// startDrain returns the record of a topology that is drained for another program.
func (t *topology) startDrain(now time.Time, p *cluster.Deploy) *Write {
	next := t.change()
	next.Reason, next.Drain = "", cmp.Or(withoutNext(t.record.Drain), &cluster.Drain{})
	next.Drain.Since, next.Drain.Next = wall(now), p
	return t.write(next, cluster.Event{At: wall(now), Kind: cluster.StatusChanged, Text: fmt.Sprintf("is being drained for program %.12s", p.Artefact.SHA256)})
}

// switchTo returns the record of a topology that goes on with another program.
func (t *topology) switchTo(now time.Time, p *cluster.Deploy, drained bool) *Write {
	r, at := t.record, wall(now)
	next := t.change()
	next.Written, _ = versionFor(r, &p.Spec)
	next.Spec, next.Artefact, next.Args, next.Sealed, next.By, next.Nonce = p.Spec, p.Artefact, p.Args, p.Sealed, p.By, p.Nonce
	next.Spec.Plan = r.Spec.Plan // frames in its snapshots carry it
	if h := r.Handover; h != nil && h.Step == cluster.Resuming && h.Next.Nonce == p.Nonce {
		next.Parallel, next.Rescaled, next.Previous = h.Next.Parallel, h.Next.Rescaled, previous(r)
	}
	drained = drained || clean(r)
	next.Drain = &cluster.Drain{Since: at, Hold: true, Clean: drained}
	if next.Status == cluster.Failed {
		become(next, cluster.Active, at)
	}
	text := fmt.Sprintf("goes on with program %.12s", p.Artefact.SHA256)
	if p.By != "" {
		text += ", submitted by " + p.By
	}
	if drained {
		next.Writer = ""
	} else if drains(&next.Spec) {
		text += ", without a drain"
		if next.Writer == "" {
			next.Writer = writer(r)
		}
		switch {
		case writer(next) == writer(r): // its processes stay, and so does their trial
			next.Drain.Trial = r.Trial()
		case len(next.Spec.Versions) > 0: // release 0.1 has no trial
			next.Drain.Trial = t.revision
		}
	}
	if next.Writer == writer(next) {
		next.Writer = ""
	}
	return t.write(next, cluster.Event{At: at, Kind: cluster.Submitted, Text: text})
}

// clean reports whether a topology has read nothing since it was drained.
func clean(r *cluster.Record) bool { return r.Drain != nil && r.Drain.Clean }

// writer names the program of a record with its arguments.
func writer(r *cluster.Record) string {
	return fmt.Sprintf("%.12s-%.4x", r.Artefact.SHA256, sha256.Sum256(fmt.Appendf(nil, "%q", r.Args)))
}

// advanceDrain takes the next step of one that is under way, if it is time.
func (c *Core) advanceDrain(now time.Time, t *topology) *Write {
	r := t.record
	if r.Drain == nil {
		return nil
	}
	all, missing := c.taskStates(t)
	// A restored spout of release 0.1 repeats nothing while it quiesces, so its hold ends when its tasks have begun.
	if r.Drain.Next == nil && missing == "" && (!drains(&r.Spec) || len(r.Spec.Versions) == 0) {
		return t.drained(now, all)
	}
	if trial := r.Trial(); trial != 0 && missing == "" && !slices.ContainsFunc(all, func(its status.Task) bool { return its.Proven != trial }) {
		next, d := t.change(), *r.Drain
		d.Trial, next.Drain, next.Writer = 0, &d, ""
		return t.write(next, cluster.Event{At: wall(now), Kind: cluster.StatusChanged, Text: "the log was not drained: " + drain.Unchecked})
	}
	l, why := look(all, missing)
	switch {
	case why != "" && r.Drain.Next != nil && now.Sub(t.quiescingSince) >= t.quiesceTimeout():
		next := t.change()
		next.Drain = withoutNext(r.Drain)
		next.Reason = shorten(fmt.Sprintf("program %.12s was refused, since the topology was not drained within %v: %s", r.Drain.Next.Artefact.SHA256, t.quiesceTimeout(), why))
		return t.write(next, cluster.Event{At: wall(now), Kind: cluster.Refused, Text: next.Reason})
	case why != "":
		return nil
	case !l.Confirms(r.Drain.Look):
		next, d := t.change(), *r.Drain
		d.Look, next.Drain = l.Sum(), &d
		return t.write(next)
	}
	return t.drained(now, all)
}

// drained returns the step that follows a standstill.
func (t *topology) drained(now time.Time, all []status.Task) *Write {
	r := t.record
	if p := r.Drain.Next; p != nil {
		return t.switchTo(now, p, true)
	}
	next := t.change()
	next.Drain, next.Writer = nil, ""
	if i := slices.IndexFunc(all, func(its status.Task) bool { return its.Unsure }); i >= 0 && !clean(r) {
		text := drain.Unsure(all[i].Alias.Operator) + ", then submit it with --resume"
		return t.write(next, cluster.Event{At: wall(now), Kind: cluster.StatusChanged, Text: text})
	}
	if to := newest(&r.Spec); r.Written.Format < to.Format {
		next.Written, next.Drain = to, &cluster.Drain{Since: wall(now), Hold: true, Clean: true}
		text := fmt.Sprintf("is drained under the rules of format %d, and goes on under those of format %d", r.Written.Format, to.Format)
		return t.write(next, cluster.Event{At: wall(now), Kind: cluster.StatusChanged, Text: text})
	}
	return t.write(next, cluster.Event{At: wall(now), Kind: cluster.StatusChanged, Text: fmt.Sprintf("all tasks run program %.12s", r.Artefact.SHA256)})
}

// withoutNext returns what is left of a drain when the next program is given up.
func withoutNext(d *cluster.Drain) *cluster.Drain {
	if d == nil || !d.Hold {
		return nil
	}
	return &cluster.Drain{Since: d.Since, Hold: true, Trial: d.Trial, Clean: d.Clean}
}
