package follow

import (
	"cmp"
	"context"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"
)

// Files under the usual rotated names are known from the first listing on, so any other one is new. A
// file with another name may be from before that, or another writer's. It counts as a generation that
// came and went unseen only if its name fits, and it was written after the source had begun.

// since returns the time up to which such files are no successors of a generation, or of none.
func (s *survey) since(c *claim) int64 {
	switch {
	case c == nil:
		return s.began
	case c.file.Since != 0:
		return c.file.Since
	case c.live(): // this and the rest are for positions of release 0.2
		return math.MaxInt64
	case c.home != nil:
		return c.home.Modified - 1
	}
	return cmp.Or(c.file.Born, s.began)
}

// shapeAfter returns the shape of the rotated files that follow a generation: that of its home, or else
// the last that is known. It is "" if their names tell their log.
func (s *survey) shapeAfter(c *claim) anyText {
	h, base := c.home, string(c.file.Base)
	switch {
	case h == nil || c.live():
		return c.file.Shape
	case filepath.Join(filepath.Dir(h.real), s.origin(filepath.Base(h.real)).first) == base:
		return ""
	}
	return anyText(s.shape(h.real, base))
}

// addSuccessors adds these files, and makes those that a pattern has matched rotated files of their logs.
func (s *survey) addSuccessors(ctx context.Context, claims []*claim) {
	newest := latest(claims, func(log string) string { return log })
	for _, f := range s.files {
		if f.role == roleSibling && !f.taken && recentPacking.MatchString(f.real) && (s.apart || f.Modified <= s.since(newest[f.log])) {
			f.role = roleStray
		}
	}
	if s.apart {
		return
	}
	days := map[string]int64{}                              // by the shape of the live names of a writer that begins a new one each day
	for _, base := range slices.Sorted(maps.Keys(s.logs)) { // if two would take a file, two surveys must agree
		log := s.logs[base]
		c := newest[log.path]
		if c != nil && string(c.file.Base) != base || !log.wanted {
			continue
		}
		if c != nil && len(s.loose) > 0 {
			shape := varying.ReplaceAllString(base, "#")
			days[shape] = min(cmp.Or(days[shape], math.MaxInt64), s.since(c))
		}
		for _, path := range s.successors(c, base) {
			s.admit(ctx, path, log.path, base, s.since(c))
		}
	}
	for _, path := range s.loose {
		dir, name := filepath.Split(path)
		base := dir + s.origin(name).Plain
		if since, is := days[varying.ReplaceAllString(base, "#")]; is && s.byPath[path] == nil {
			if log := s.selected(base); log != "" {
				s.admit(ctx, path, log, base, since)
			}
		}
	}
}

// admit makes a file a rotated one of a log.
func (s *survey) admit(ctx context.Context, path, log, base string, since int64) {
	if f := (&LogFile{path: path, real: path, log: log, base: base}); s.byPath[path] == nil && s.add(f) != nil {
		s.read(ctx, f)
	}
	if f := s.byPath[path]; f != nil && !f.taken {
		s.admitted = true
		if f.log, f.base, f.role = log, base, min(f.role, roleRotated); f.role == roleStray && f.Modified > since && !s.excludes(f) {
			f.role = roleSibling
		}
	}
}

// selected returns the path by which a pattern would match a real one; "" if none would.
func (s *survey) selected(real string) string {
	for dir, to := range s.entered {
		if path := filepath.Join(dir, filepath.Base(real)); to == filepath.Dir(real) && s.of.Selects(path) {
			return path
		}
	}
	return ""
}

// successors returns the paths that may hold the generations after the newest known one of a log, which
// may be nil. They have its shape. Without one, they have the log's name with numbers.
func (s *survey) successors(c *claim, base string) (paths []string) {
	dir, stem, shape := filepath.Dir(base), StemOf(base), ""
	if c != nil {
		shape = string(s.shapeAfter(c))
	}
	switch {
	case c != nil && (c.live() || c.home != nil && shape == ""):
		return nil
	case shape == "":
		return s.numberedFor(base, c != nil)
	case c.home != nil && !strings.HasPrefix(c.home.real, dir):
		dir = filepath.Dir(c.home.real)
	}
	for _, path := range s.near(dir) {
		if name := filepath.Base(path); path == base || strings.Contains(shape, ownName) && !strings.Contains(name, stem) {
			continue
		}
		if s.shape(path, base) == shape {
			paths = append(paths, path)
		}
	}
	return paths
}

// numberedFor returns the files near a log that have its name with numbers, and look like no other
// writer's logs: they are archives, lie below and not beside a log of that name, or have appeared as it went on.
func (s *survey) numberedFor(base string, known bool) (paths []string) {
	dir := filepath.Dir(base)
	if s.numbered[dir] == nil {
		byName, there := map[string][]string{}, map[string]bool{}
		for _, path := range s.near(dir) {
			there[path] = true
		}
		for _, path := range s.near(dir) {
			in, name := filepath.Split(path)
			if f := s.byPath[path]; f != nil && f.taken {
				continue
			}
			o := s.origin(name)
			for _, first := range withoutNumbers(o.Plain) {
				if in == dir+"/" || !there[in+first] {
					byName[first] = append(byName[first], path)
				}
			}
		}
		s.numbered[dir] = byName
	}
	all := s.numbered[dir][filepath.Base(base)]
	for _, path := range all {
		name, f := filepath.Base(path), s.byPath[path]
		switch {
		case f != nil && f.role == roleLive: // a known log has not merely ended
			if known && (s.byPath[base] != nil || slices.ContainsFunc(all, packedName.MatchString)) {
				paths = append(paths, path)
			}
		case s.origin(name).Plain != name || filepath.Dir(path) != dir:
			paths = append(paths, path)
		}
	}
	return paths
}
