package core

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
)

// Another program goes on from the log. Record.Drain holds the state of that.

// drains reports whether the tasks of a program can tell that they stand still. The strategies without a log for each
// task repeat nothing from it, and need no drain.
func drains(s *cluster.Spec) bool {
	return !slices.ContainsFunc(s.Operators, func(o cluster.Operator) bool { return !o.Log })
}

// lastUnnamed is the newest format of a log whose record may not name it.
const lastUnnamed = 8

// versionFor returns the version by which a program can go on from a topology's log.
func versionFor(r *cluster.Record, s *cluster.Spec) (v cluster.Version, ok bool) {
	written := r.Written
	if written.Format == 0 {
		written.Plan = r.Spec.Plan
	}
	for _, v := range s.Versions {
		if v.Plan == written.Plan && (written.Format == v.Format || written.Format == 0 && v.Format <= lastUnnamed) {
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
	next.Reason, next.Parked, next.Drain = "", "", drainOf(t.record.Lifecycle().Drain(lifecycle.ToReplace), wall(now), p)
	return t.write(next, cluster.Event{At: wall(now), Kind: cluster.StatusChanged, Text: fmt.Sprintf("is being drained for program %.12s", p.Artefact.SHA256)})
}

// switchTo returns the record of a topology that goes on with another program.
func (t *topology) switchTo(now time.Time, p *cluster.Deploy, s lifecycle.State) *Write {
	r, at := t.record, wall(now)
	next := t.change()
	next.Written, _ = versionFor(r, &p.Spec)
	next.Spec, next.Artefact, next.Args, next.Sealed, next.By, next.Nonce = p.Spec, p.Artefact, p.Args, p.Sealed, p.By, p.Nonce
	next.Kept, next.Previous = p.Kept, retire(r.Previous, p.Secrets().Names())
	next.Spec.Plan = r.Spec.Plan // frames in its snapshots carry it
	if h := r.Handover; h != nil && h.Step == cluster.Resuming && h.Next.Nonce == p.Nonce {
		next.Parallel, next.Rescaled, next.Previous = h.Next.Parallel, h.Next.Rescaled, previous(r)
	}
	if next.Status == cluster.Failed || next.Spec.Refusal != "" {
		become(next, cluster.Active, at)
	}
	text := fmt.Sprintf("goes on with program %.12s", p.Artefact.SHA256)
	if p.By != "" {
		text += ", submitted by " + p.By
	}
	var trial uint64
	if s.Clean() {
		next.Writer = ""
	} else if drains(&next.Spec) {
		text += ", without a drain"
		next.Writer = cmp.Or(next.Writer, writer(r))
		switch {
		case writer(next) == writer(r): // its processes stay, and so does their trial
			trial = s.Trial()
		case !onProbation(r): // else no output is published yet
			trial = t.revision
		}
	}
	next.Parked, next.Drain = "", drainOf(s.Switched(trial), at, nil)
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

// performDrain is perform for a topology with a Drain.
func (t *topology) performDrain(now time.Time, d lifecycle.Decision) *Write {
	r, next := t.record, t.change()
	next.Drain = drainOf(d.Next, r.Drain.Since, r.Drain.Next)
	var text string
	switch d.Do {
	case lifecycle.Switch:
		return t.switchTo(now, r.Drain.Next, d.Next)
	case lifecycle.GiveUp:
		next.Reason = shorten(fmt.Sprintf("program %.12s was refused, since the topology was not drained within %v: %s", r.Drain.Next.Artefact.SHA256, duration(d.After), d.Why))
		return t.write(next, cluster.Event{At: wall(now), Kind: cluster.Refused, Text: next.Reason})
	case lifecycle.Pass:
		text = "the log was not drained: " + lifecycle.Repeated
	case lifecycle.PutOff:
		text = d.Why + ", then submit it with --resume"
	case lifecycle.Upgrade:
		next.Written, next.Drain.Since = newest(&r.Spec), wall(now)
		text = fmt.Sprintf("is drained under the rules of format %d, and goes on under those of format %d", r.Written.Format, next.Written.Format)
	case lifecycle.Release:
		text = fmt.Sprintf("all tasks run program %.12s", r.Artefact.SHA256)
	default:
		return t.write(next)
	}
	next.Writer = "" // the log is this program's
	return t.write(next, news(now, "%s", text))
}

// drainOf returns the stored form of a state, in which the next program may wait for a drain.
func drainOf(s lifecycle.State, since time.Time, next *cluster.Deploy) *cluster.Drain {
	if !s.Busy() {
		return nil
	}
	p := s.Persisted()
	if p.Goal != lifecycle.ToReplace {
		next = nil
	}
	return &cluster.Drain{Since: since, Next: next, Look: p.Look, Hold: p.Hold, Trial: p.Trial, Clean: p.Clean}
}

// withoutNext returns what is left of a drain when the next program is given up.
func withoutNext(d *cluster.Drain) *cluster.Drain {
	if d == nil || !d.Hold {
		return nil
	}
	return &cluster.Drain{Since: d.Since, Hold: true, Trial: d.Trial, Clean: d.Clean}
}
