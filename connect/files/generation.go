package files

import (
	"cmp"
	"context"
	"hash/maphash"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A followedFile is the evidence in a position of Follow.
type followedFile struct {
	fingerprint        // of the whole text, as it was seen last
	Inode       uint64 `json:"inode"` // without its device, whose number differs between boots and hosts
	Born        int64  `json:"born,omitempty"`

	Log   anyText `json:"log"`  // see logFile
	Base  anyText `json:"base"` // likewise
	Group string  `json:"group"`
	Skip  int64   `json:"skip,omitempty"`  // see scanner
	After anyText `json:"after,omitempty"` // the partition that was to end first
	// Partial marks an archive without a complete record. A longer text is never the same generation:
	// it has another group, and perhaps another task.
	Partial bool `json:"partial,omitempty"`
}

// An anyText is kept by JSON also if it is not UTF-8, as a path may be.
type anyText string

func (t anyText) MarshalText() ([]byte, error) {
	quoted := strconv.Quote(string(t))
	return []byte(quoted[1 : len(quoted)-1]), nil
}

func (t *anyText) UnmarshalText(text []byte) error {
	s, err := strconv.Unquote(`"` + string(text) + `"`)
	*t = anyText(s)
	return err
}

// A generation is a text that only grows: what a log has held between two rotations. Its home is the
// file that holds it now: the original under any name, a copy, or an archive.
//
// It is read as a partition "path#id", by the path at which it was found. If it grows after that has
// ended, the partitions "path#id+1", "path#id+2" … continue it.
type generation struct {
	key  string // path#id
	wake chan struct{}

	// Its reader holds mu while it reads and renews file. So no survey judges a file by evidence
	// that is older than a record which was read before that survey.
	mu      sync.Mutex
	part    int
	file    *followedFile
	ended   bool
	offset  int64 // at which it has ended
	home    home
	judged  uint64    // the number of the last survey that was sure of home
	missed  bool      // the next survey is to look further for it
	missing time.Time // since when surveys are sure that it has no home
}

// A home is where a survey has found a generation.
type home struct {
	*logFile             // nil: nowhere; only its fileStat, its names and open are for the reader
	text     fingerprint // of the file, or of the generation if it is the same
	length   int64       // the greatest that was seen; it outlasts the file
	live     bool
}

func (g *generation) name() string {
	if g.part == 0 {
		return g.key
	}
	return g.key + "+" + strconv.Itoa(g.part)
}

// found returns the path at which it was found.
func (g *generation) found() string { return g.key[:max(0, strings.LastIndexByte(g.key, '#'))] }

func splitPartition(name string) (key string, part int) {
	i := strings.LastIndexAny(name, "#+")
	if i < 0 || name[i] == '#' {
		return name, 0
	}
	part, _ = strconv.Atoi(name[i+1:]) // see name
	return name[:i], part
}

// A claim is a generation during one survey.
type claim struct {
	of                  *generation
	name                string
	file                *followedFile
	was, home           *logFile
	fit                 fit
	ended, sought, gone bool
}

func (g *generation) claim() *claim {
	g.mu.Lock()
	defer g.mu.Unlock()
	gone := !g.missing.IsZero()
	return &claim{of: g, name: g.name(), file: g.file, was: g.home.logFile, ended: g.ended, sought: g.missed && !gone, gone: gone}
}

// try takes a file for the home if it fits at least so well.
func (c *claim) try(ctx context.Context, f *logFile, least fit) {
	if c.home != nil || f == nil || f.taken {
		return
	}
	if fit := f.fits(ctx, &c.file.fingerprint, c.ended || c.file.Skip >= c.file.Size); fit >= least && (fit == fitExact || !c.file.Partial) {
		c.home, c.fit, f.taken = f, fit, true
	}
}

// takeLongest goes on from one copy to the longest, since logrotate's copy leaves several of a text.
// The others then only repeat the home.
func (c *claim) takeLongest(ctx context.Context, free []*logFile) {
	for _, f := range free {
		h := c.home
		if h == nil || h.role == roleLive || h.Size < telling {
			return
		}
		if !f.taken && f.role != roleLive && f.log == h.log && f.fits(ctx, &h.fingerprint, false) == fitLonger {
			if fit := f.fits(ctx, &c.file.fingerprint, false); fit != fitNone {
				c.home, c.fit, f.taken, h.taken = f, fit, true, false
			}
		}
	}
}

// match finds the homes. A file is that of one generation at most, since different generations may
// have the same text. Better evidence goes first.
func (s *survey) match(ctx context.Context, claims []*claim) {
	slices.SortFunc(claims, func(a, b *claim) int {
		return cmp.Or(cmp.Compare(b.file.Size, a.file.Size), strings.Compare(a.name, b.name))
	})
	byNumber := make(map[uint64][]*logFile, len(s.files))
	for _, f := range s.files {
		byNumber[f.inode.number] = append(byNumber[f.inode.number], f)
	}
	for _, c := range claims { // the same file, under any name
		for _, f := range byNumber[c.file.Inode] {
			if (f.born == c.file.Born || f.born == 0 || c.file.Born == 0) && (c.file.Inode != 0 || f.real == string(c.file.Base)) {
				if c.try(ctx, f, fitLonger); f.err != nil && !c.ended {
					f.needed = !s.of.excludes(f.real) && !s.of.excludes(filepath.Join(filepath.Dir(f.log), filepath.Base(f.real)))
				}
			}
		}
	}
	var homeless []*claim
	for _, c := range claims { // the copy that it had before
		if c.was != nil && c.was.role != roleLive {
			if f := s.inodes[c.was.inode]; f != nil && f.fileStat == c.was.fileStat {
				c.try(ctx, f, fitShorter)
			}
		}
		if c.home == nil {
			homeless = append(homeless, c)
		}
	}
	free := slices.DeleteFunc(slices.Clone(s.files), func(f *logFile) bool { return f.taken })
	slices.SortStableFunc(free, func(a, b *logFile) int { return cmp.Compare(len(a.real), len(b.real)) }) // a.1 before a.1.gz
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
				if c.home == nil && (f.role == roleLive) == step.live && c.mayBeIn(f, step.least) {
					c.try(ctx, f, step.least)
				}
			}
		}
	}
	for _, c := range homeless {
		c.takeLongest(ctx, free)
	}
}

// mayBeIn reports whether another file than the original may count as the home by its text alone.
func (c *claim) mayBeIn(f *logFile, by fit) bool {
	kin := !c.gone && (f.log == string(c.file.Log) || f.base == string(c.file.Base))
	switch {
	case f.content == nil:
		return false
	case c.file.Partial:
		return kin && f.packed
	case by == fitShorter:
		return kin && (!c.ended || f.Heads[headRungs-1] != 0) && (f.group == c.file.Group || f.partial && f.Heads[0] != 0)
	}
	// The name of an archive may not tell its log, as log4j's a-1.log.gz does not.
	return kin || c.file.Size >= telling || !c.gone && f.packed && f.base == f.real
}

// fresh returns the files that hold a new generation of this task. Old reports those of which no
// record is to be read.
func (s *survey) fresh(ctx context.Context, grace time.Duration, mine func(string) bool, old func(*logFile) bool) (fresh []*logFile) {
	for _, f := range s.files {
		if f.taken || f.role == roleStray || f.err != nil || f.size == 0 || !mine(f.group) {
			continue
		}
		quiet := time.Since(time.Unix(0, f.modified)).Abs() >= grace || time.Since(f.since) >= grace
		twin := s.twin(f)
		switch {
		case f.partial && !f.packed && !f.foreign: // its end would give it another group: it would be read twice
		case f.partial && twin != nil: // likewise
		case f.packed && twin != nil && twin.content != nil && !quiet && twin.role != roleLive && f.beginsLike(&twin.fingerprint):
		case old(f) && f.stated != 0 && twin == nil:
			fresh = append(fresh, f)
		case f.measure(ctx, 0) && f.Size > 0 && !s.isCopy(ctx, f):
			fresh = append(fresh, f)
		}
	}
	return fresh
}

// isCopy reports whether a rotated file only repeats another that is still there, as it does between
// the copy and the truncation, or while gzip runs.
func (s *survey) isCopy(ctx context.Context, f *logFile) bool {
	if f.role == roleLive {
		return false
	}
	repeats := func(of *logFile) bool {
		if of == nil || of == f {
			return false
		}
		fit := of.fits(ctx, &f.fingerprint, false)
		if of.err != nil {
			s.shaken[f.log] = true
		}
		return fit >= fitLonger
	}
	if f.Size >= telling && slices.ContainsFunc(s.files, func(of *logFile) bool { return of.taken && of.log == f.log && repeats(of) }) {
		return true
	}
	// A file that was last written before the other one was made is an older generation.
	live := s.byPath[f.base]
	return repeats(s.twin(f)) || live != nil && (f.modified > live.born || f.Size >= telling) && repeats(live)
}

var digestSeed = maphash.MakeSeed()

// digest sums up for each log what a survey has made of it. A survey takes time, and may see half of
// a rotation. So its verdict on a log counts only if the survey before had the same.
func (s *survey) digest(claims []*claim, fresh []*logFile) map[string]uint64 {
	type fact struct {
		what, path string
		inode      inode
	}
	sums := make(map[string]uint64, len(s.logs))
	for _, f := range s.files {
		if f.role != roleStray {
			sums[f.log] += maphash.Comparable(digestSeed, fact{"", f.real, f.inode})
		}
		if f.err == errMoved {
			s.shaken[f.log] = true
		}
	}
	for _, f := range fresh {
		sums[f.log] += maphash.Comparable(digestSeed, fact{f.group, f.real, f.inode})
	}
	for _, c := range claims {
		log, verdict := string(c.file.Log), fact{what: c.name}
		if c.home != nil {
			verdict.path, verdict.inode = c.home.real, c.home.inode
		} else if !c.sought && !c.gone {
			s.shaken[log] = true
		}
		sums[log] += maphash.Comparable(digestSeed, verdict)
	}
	for log := range s.shaken {
		delete(sums, log)
	}
	return sums
}
