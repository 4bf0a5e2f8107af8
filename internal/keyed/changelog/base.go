package changelog

// A rebase is a base that is being written.
type rebase struct {
	base     Base
	from     mark
	first    ID             // none of its new files has an earlier one
	known    map[Content]ID // the files of the present base that have a name
	files    []File
	complete bool
}

// lagRuns is how many runs from before its base a manifest keeps at most, so that a standby that
// lags a little need not read the base.
const lagRuns = 16

func (l *Log) beginBase(base Base, from mark) {
	l.rebase = &rebase{base: base, from: from, first: l.nextID(), known: map[Content]ID{}}
	for _, f := range l.now.base {
		if f.Name != "" {
			l.rebase.known[f.Content] = f.ID
		}
	}
}

func (r *rebase) stored(out *outbox) bool { return r.complete && out.ofBase() == 0 }

func (l *Log) stepBase(budget int) (worked bool, err error) {
	r := l.rebase
	if r.complete || l.out.ofBase() >= mostOfBase {
		return false, nil
	}
	progress := Working
	for known := true; known && progress == Working && err == nil; { // a known file is no work
		known = false
		progress, err = r.base.Step(budget, func(up Upload) {
			if up.ID, known = r.known[up.Content]; !known {
				up.ID = l.newID()
				l.out.add(up)
			}
			r.files = append(r.files, up.File)
		})
	}
	r.complete = progress == Complete && err == nil
	return progress != Waiting, err
}

// switchBase puts the new base into the manifest of a full snapshot, and into all later ones.
func (l *Log) switchBase(of *Manifest) {
	r, covered := l.rebase, 0
	for covered < len(of.runs) && of.runs[covered].last <= r.from.number {
		covered++
	}
	drop := covered - min(covered/4, lagRuns)
	for _, m := range []*Manifest{of, &l.now} {
		m.base, m.from, m.runs = r.files, r.from, m.runs[drop:]
	}
	l.cut.runs -= drop
	l.rebase = nil
	r.base.Close(true)
}
