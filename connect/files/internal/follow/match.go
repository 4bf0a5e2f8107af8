package follow

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A claim is a generation during one survey.
type claim struct {
	of                  *generation
	name                string
	file                *Evidence
	was, home           *LogFile
	fit                 fit
	ended, sought, gone bool
	held                bool     // see generation
	succeeded           bool     // see markSucceeded
	changed             *LogFile // the original or its archive, which has no longer all that it had
}

func (g *generation) claim() *claim {
	g.mu.Lock()
	defer g.mu.Unlock()
	gone := !g.missing.IsZero()
	return &claim{of: g, name: g.name(), file: g.file, was: g.home.LogFile, ended: g.ended, sought: g.missed && !gone, gone: gone, held: g.held}
}

// live reports whether a writer may append to the generation at any time.
func (c *claim) live() bool { return c.home != nil && c.home.role == roleLive }

// latest returns the newest generation under each key.
func latest(claims []*claim, key func(log string) string) map[string]*claim {
	all := map[string]*claim{}
	for _, c := range claims {
		k := key(string(c.file.Log))
		if d := all[k]; d == nil || cmp.Or(cmp.Compare(c.file.Nth, d.file.Nth), compareBools(d.ended, c.ended), cmp.Compare(c.file.Born, d.file.Born)) > 0 {
			all[k] = c
		}
	}
	return all
}

// markSucceeded marks the generations for whose end a later one of the same log waits. They have been rotated, so they
// are not in the log's live file, even if that has the same banner and, after a truncation, the same inode.
func markSucceeded(claims []*claim) {
	type wait struct{ partition, base anyText }
	waits := map[wait]bool{}
	for _, c := range claims {
		if !c.ended && c.file.After != "" {
			waits[wait{c.file.After, c.file.Base}] = true
		}
	}
	for _, c := range claims {
		c.succeeded = !c.ended && waits[wait{anyText(c.name), c.file.Base}]
	}
}

// try takes a file for the home if it fits at least so well.
func (c *claim) try(ctx context.Context, f *LogFile, least fit) {
	if c.home != nil || f == nil || f.taken {
		return
	}
	if c.succeeded && f.role == roleLive && f.real == string(c.file.Base) {
		return
	}
	if fit := f.fits(ctx, &c.file.Fingerprint, c.ended || c.file.Skip >= c.file.Size); fit >= least && (fit == fitExact || !c.file.Partial) {
		c.home, c.fit, f.taken = f, fit, true
		c.label(f)
	}
}

// label makes a stray a file of the generation's log. It has that of the first generation that sought it.
func (c *claim) label(f *LogFile) {
	if f.role == roleStray {
		f.log, f.base = string(c.file.Log), string(c.file.Base)
	}
}

// takeLongest goes on from one copy to the longest, since logrotate's copy leaves several of a text.
// The others then only repeat the home.
func (c *claim) takeLongest(ctx context.Context, free []*LogFile) {
	for _, f := range free {
		h := c.home
		if h == nil || h.role == roleLive || h.Size < Telling {
			return
		}
		if !f.taken && f.role != roleLive && f.log == h.log && f.fits(ctx, &h.Fingerprint, false) == fitLonger {
			if fit := f.fits(ctx, &c.file.Fingerprint, false); fit != fitNone {
				c.home, c.fit, f.taken, h.taken = f, fit, true, false
			}
		}
	}
}

// match finds the homes. A file is that of one generation at most, since different generations may
// have the same text. Better evidence goes first.
func (s *survey) match(ctx context.Context, claims []*claim) {
	defer func() { s.last, s.nearby, s.stats, s.numbered = nil, nil, nil, nil }()
	slices.SortFunc(claims, func(a, b *claim) int {
		return cmp.Or(cmp.Compare(b.file.Size, a.file.Size), strings.Compare(a.name, b.name))
	})
	markSucceeded(claims)
	byNumber := make(map[uint64][]*LogFile, len(s.files))
	for _, f := range s.files {
		byNumber[f.Inode.Number] = append(byNumber[f.Inode.Number], f)
	}
	for _, c := range claims { // the same file, under any name
		for _, f := range byNumber[c.file.Inode] {
			if c.file.isIn(f) {
				if c.try(ctx, f, fitLonger); f.err != nil && !c.ended {
					c.label(f)
					f.needed = !s.excludes(f)
				}
			}
		}
	}
	var homeless []*claim
	for _, c := range claims { // the copy that it had before
		if c.was != nil && c.was.role != roleLive {
			if f := s.inodes[c.was.Inode]; f != nil && f.Stat == c.was.Stat {
				c.try(ctx, f, fitShorter)
			}
		}
		if c.home == nil {
			homeless = append(homeless, c)
		}
	}
	s.matchByText(ctx, homeless)
	for _, c := range claims {
		s.relabel(c)
	}
	if s.addSuccessors(ctx, claims); s.admitted {
		s.matchByText(ctx, slices.DeleteFunc(slices.Clone(homeless), func(c *claim) bool { return c.home != nil || !c.sought && !c.gone }))
	}
	for _, c := range claims {
		s.leaveTruncated(ctx, c)
	}
	// Under SkipChanged and RereadChanged, a listing may give the file to a successor before the reader has asked.
	follows := map[*LogFile]string{}
	for _, c := range claims {
		if c.file.After != "" {
			follows[c.home] = string(c.file.After)
		}
	}
	for _, c := range homeless {
		if c.home != nil || c.gone && c.ended && c.file.Lost == 0 {
			continue
		}
		for _, f := range slices.Concat(byNumber[c.file.Inode], s.ofLog(string(c.file.Log))) {
			rotated := f.role != roleLive && f.role != roleStray && f.Modified >= c.file.Modified
			free := !f.taken || !c.ended && follows[f] == c.name
			if free && (c.file.isIn(f) || rotated) && f.hasMostOf(ctx, c.file) && (c.changed == nil || f.Modified < c.changed.Modified) {
				c.changed = f
			}
		}
	}
}

// leaveTruncated moves a generation from the live file to a copy. If little more than a banner was seen of it, the live
// file fits it also after a truncation. A later copy that begins alike, and that the live file does not repeat, shows
// that there was one.
func (s *survey) leaveTruncated(ctx context.Context, c *claim) {
	live := c.home
	if !c.live() || c.held || c.ended || c.file.Size >= Telling || c.file.Modified == 0 || !c.file.isIn(live) {
		return
	}
	var copies []*LogFile
	for _, f := range s.ofLog(live.log) {
		rotated := f.role != roleLive && f.role != roleStray
		if !rotated || f.taken || f.Modified <= c.file.Modified {
			continue
		}
		if f.fits(ctx, &c.file.Fingerprint, false) == fitLonger && !s.isCopy(ctx, f) {
			copies = append(copies, f)
		}
	}
	if len(copies) == 0 {
		return
	}
	oldest := s.sequence(copies, nil, nil).files[0]
	live.taken, oldest.taken = false, true
	c.home, c.fit = oldest, fitLonger
}

func (s *survey) matchByText(ctx context.Context, homeless []*claim) {
	if len(homeless) == 0 {
		return
	}
	free := slices.DeleteFunc(slices.Clone(s.files), func(f *LogFile) bool { return f.taken })
	slices.SortStableFunc(free, func(a, b *LogFile) int { // the oldest generation first
		return cmp.Or(compareBools(!a.isArchive(), !b.isArchive()), cmp.Compare(a.Modified, b.Modified), cmp.Compare(len(a.real), len(b.real)))
	})
	for _, step := range []struct {
		least fit
		live  bool
	}{
		{fitExact, false}, {fitLonger, false}, // a copy or an archive
		{fitLonger, true},   // a file that has replaced it, as rsync does
		{fitShorter, false}, // a copy that was made before the last lines were written
	} {
		for _, c := range homeless {
			for _, f := range free {
				if c.home == nil && (f.role == roleLive) == step.live && f.content != nil && f.beginsLike(&c.file.Fingerprint) && c.mayBeIn(f, step.least) && !s.standsIn(ctx, f) {
					s.tryByText(ctx, c, f, step.least)
				}
			}
		}
	}
	for _, c := range homeless {
		c.takeLongest(ctx, free)
	}
}

// tryByText is claim.try for a file that is not the original. Logs may begin with the same banner, so the rotated
// file of another log needs a long text. It needs the very same text if the reader has the original open.
func (s *survey) tryByText(ctx context.Context, c *claim, f *LogFile, least fit) {
	if s.isOfNeighbour(f, c) {
		if c.file.Size < Telling {
			return
		}
		if c.held {
			least = fitExact
		}
	}
	c.try(ctx, f, least)
}

// isOfNeighbour reports whether a file is named as a rotated one of another followed log than a generation's.
func (s *survey) isOfNeighbour(f *LogFile, c *claim) bool {
	dir, own := filepath.Split(string(c.file.Base))
	o := s.origin(filepath.Base(f.real))
	names := append(withoutNumbers(o.Plain), o.first)
	if f.role == roleLive || o.Plain == own || slices.Contains(names, own) {
		return false
	}
	aliases := withoutNumbers(own) // it may have been found under a rotated name
	if c.was != nil && c.was.role == roleLive {
		aliases = append(aliases, filepath.Base(c.was.base)) // it was seen to be renamed
	}
	return slices.ContainsFunc(names, func(name string) bool {
		_, besideLog := s.logs[filepath.Join(dir, name)]
		_, besideFile := s.logs[filepath.Join(filepath.Dir(f.real), name)]
		return (besideLog || besideFile) && name != o.Plain && !slices.Contains(aliases, name)
	})
}

// standsIn reports whether a file only repeats a better home: as the archive of one that is not deleted
// yet, or as the copy of a live file that is not truncated yet.
func (s *survey) standsIn(ctx context.Context, f *LogFile) bool {
	if live := s.byPath[f.base]; live != nil && live != f && !live.taken && !f.packed && live.fits(ctx, &f.Fingerprint, false) >= fitLonger {
		return true
	}
	twin := s.twin(f)
	return twin != nil && twin.taken && twin.content != nil && f.beginsLike(&twin.Fingerprint)
}

// mayBeIn reports whether another file than the original may count as the home by its text alone.
func (c *claim) mayBeIn(f *LogFile, by fit) bool {
	named := f.log == string(c.file.Log) || f.base == string(c.file.Base) || isNumbered(f.base, string(c.file.Base))
	if f.role == roleStray {
		dir, name := filepath.Split(string(c.file.Base))
		named = c.was != nil && c.was.real == f.real || strings.HasPrefix(f.real, dir) && (f.packed || strings.HasPrefix(filepath.Base(f.real), StemOf(name)))
	}
	if by == fitExact && f.role != roleLive && isNumbered(string(c.file.Base), f.base) {
		named = true // the generation was found under a rotated name of the file's log, and has been renumbered
	}
	kin, long := named && !c.gone, c.file.Size >= Telling
	switch {
	case c.file.Partial:
		return kin && f.packed
	case by != fitExact && !long && !c.sought && !c.gone: // the original would be better evidence
		return false
	case by == fitShorter && c.file.Modified != 0 && f.Modified > c.file.Modified && f.Heads[tellingRung] == 0:
		return false // it was written after what it lacks
	case by == fitShorter:
		return kin && (!c.ended || f.Heads[headRungs-1] != 0) && (f.group == c.file.Group || f.partial && f.Heads[0] != 0)
	case by == fitLonger && !long && f.role != roleLive && f.Modified < c.file.Modified:
		return false // it is an older generation
	case c.file.Lost != 0 && !c.file.Unproven && !f.packed && f.Size > c.file.Size && f.Born > c.file.Lost:
		return false // its end was seen
	case f.role != roleLive: // the name of an archive may not tell its log
		return kin || long || !c.gone && f.packed && f.base == f.real
	case c.file.Lost != 0: // a file that was made after the loss is a new one, however it begins
		return named && f.Born < c.file.Lost
	case c.ended: // a rotated file with a live name, in a copy of its directory
		return f.real != string(c.file.Base) && !c.gone && f.Size == c.file.Size && (long || named)
	}
	return named || long && filepath.Base(f.real) == filepath.Base(string(c.file.Base))
}

// isNumbered reports whether a path is that of a log with numbers added, in its directory or below.
func isNumbered(path, base string) bool {
	dir, name := filepath.Split(base)
	return len(path) > len(base) && strings.HasPrefix(path, dir) && strings.HasPrefix(filepath.Base(path), StemOf(name)) && slices.Contains(withoutNumbers(filepath.Base(path)), name)
}

// relabel makes the home of a generation a rotated file of its log, although a pattern matches it: if
// it has got a number, or its former name is another file's.
func (s *survey) relabel(c *claim) {
	f, base := c.home, string(c.file.Base)
	if f != nil && f.base != base && (isNumbered(f.base, base) || f.base == f.real && (s.byPath[base] != nil || f.packed || f.real == base+".tmp")) {
		f.log, f.base, f.role = string(c.file.Log), base, min(f.role, roleRotated)
	}
}

// fresh returns the files that hold a new generation of this task. Old reports those of which no
// record is to be read.
func (s *survey) fresh(ctx context.Context, grace time.Duration, mine func(string) bool, old func(*LogFile) bool) (fresh []*LogFile) {
	for _, f := range s.files {
		if f.taken || f.role == roleStray || f.err != nil || f.Bytes == 0 || !mine(f.group) {
			continue
		}
		quiet := time.Since(time.Unix(0, f.Modified)).Abs() >= grace || time.Since(f.since) >= grace
		twin := s.twin(f)
		switch {
		case f.partial && !f.packed && !f.foreign: // its end would give it another group: it would be read twice
		case f.partial && twin != nil: // likewise
		case f.packed && twin != nil && twin.content != nil && !quiet && twin.role != roleLive && f.beginsLike(&twin.Fingerprint):
		case f.garbled && s.isShredded(ctx, f):
		case old(f) && f.stated != 0 && twin == nil:
			fresh = append(fresh, f)
		case f.measure(ctx, 0) && f.Size > 0 && !s.isCopy(ctx, f):
			fresh = append(fresh, f)
		}
	}
	return fresh
}

// isShredded reports whether a rotated file has been overwritten after it was compressed, as logrotate can do.
func (s *survey) isShredded(ctx context.Context, f *LogFile) bool {
	return f.role != roleLive && slices.ContainsFunc(s.ofLog(f.log), func(of *LogFile) bool {
		return s.twin(of) == f && of.content != nil && !of.garbled && of.measure(ctx, 0) && of.Size <= f.Bytes && f.Bytes <= of.Size+64<<10
	})
}

// isCopy reports whether a rotated file only repeats another that is still there, as it does between
// the copy and the truncation, or while gzip runs.
func (s *survey) isCopy(ctx context.Context, f *LogFile) bool {
	if f.role == roleLive {
		return false
	}
	repeats := func(of *LogFile) bool {
		if of == nil || of == f {
			return false
		}
		fit := of.fits(ctx, &f.Fingerprint, false)
		if of.err != nil {
			s.shaken[f.log] = true
		}
		return fit >= fitLonger
	}
	if slices.ContainsFunc(s.ofLog(f.log), func(of *LogFile) bool {
		return of.taken && (f.Size >= Telling || s.twin(of) == f || of.real == f.base+".tmp") && repeats(of)
	}) {
		return true
	}
	// A file that was last written before the other one was made is an older generation.
	live := s.byPath[f.base]
	return repeats(s.twin(f)) || live != nil && (f.Modified > live.Born || f.Size >= Telling) && repeats(live)
}
