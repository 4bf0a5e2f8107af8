package follow

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/askback/askback/connect/files/internal/fsys"
)

// A survey is one look at the files of a followed source: those that its patterns match, their
// rotated forms beside them, and wherever a known generation may have gone.
type survey struct {
	files   []*LogFile
	byPath  map[string]*LogFile // by real path; files also by that which a pattern has matched
	dirs    map[string][]string // the names in each directory that was read
	origins map[string]origin
	shaken  map[string]bool   // the logs of which a file has moved meanwhile
	roots   []string          // of the patterns
	entered map[string]string // the real paths of the directories in which a match could appear
	blind   bool              // one of them is missing, so it cannot be watched

	of       fsys.Selection
	links    *fsys.Selection // the same, for files that outlast the survey
	apart    bool            // see tracker
	last     *survey
	inodes   map[fsys.Inode]*LogFile
	logs     map[string]followedLog         // by base
	sources  map[string]*LogFile            // files that are being compressed under another name, by their plain path
	began    int64                          // see since
	loose    []string                       // archives beside logs, whose names tell none
	numbered map[string]map[string][]string // by directory; see numberedFor
	admitted bool                           // admit has made a file a rotated one, which may be a home
	byLog    map[string][]*LogFile
	nearby   map[string][]string
	stats    map[string]fsys.Stat // of nearby
	groupOf  func(head []byte) (group string, partial bool)
}

type followedLog struct {
	path   string
	wanted bool // else no pattern matches it, and only ended generations remember it
}

// next takes another survey. What it has read of a file that is unchanged is not read again.
func (last *survey) next(ctx context.Context, known []*claim) (*survey, error) {
	n := len(last.files)
	s := &survey{
		byPath: make(map[string]*LogFile, n), dirs: map[string][]string{}, origins: make(map[string]origin, n), shaken: map[string]bool{},
		entered: map[string]string{}, of: last.of, last: last, inodes: make(map[fsys.Inode]*LogFile, n), logs: make(map[string]followedLog, n), groupOf: last.groupOf,
		links: cmp.Or(last.links, new(last.of)),
		apart: last.apart, began: last.began, numbered: map[string]map[string][]string{}, sources: map[string]*LogFile{}, nearby: map[string][]string{}, stats: map[string]fsys.Stat{},
	}
	for _, c := range known {
		if s.began == 0 || c.file.Since != 0 && c.file.Since < s.began {
			s.began = cmp.Or(c.file.Since, time.Now().UnixNano())
		}
		base := string(c.file.Base)
		s.logs[base] = followedLog{string(c.file.Log), !c.ended || s.logs[base].wanted || s.of.Selects(string(c.file.Log))}
	}
	if err := s.addMatches(); err != nil {
		return nil, err
	}
	if err := s.addSiblings(); err != nil {
		return nil, err
	}
	for _, c := range known {
		s.addStrays(c)
	}
	for _, f := range s.files {
		s.read(ctx, f)
	}
	return s, ctx.Err()
}

// enter has a directory watched.
func (s *survey) enter(dir string) {
	real := s.entered[dir]
	if real == "" {
		real, _ = filepath.EvalSymlinks(dir) // if it is made later, its parent has an event
	}
	if s.entered[dir] = real; real != "" {
		s.dirs[real] = nil
	}
}

func (s *survey) addMatches() error {
	of := s.of
	of.Entered = s.enter
	for _, pattern := range s.of.Patterns {
		root := rootOf(pattern)
		s.enter(root)
		s.blind = s.blind || s.entered[root] == ""
		s.roots = append(s.roots, root)
		paths, err := of.Find(pattern)
		if fsys.Absent(err) { // between the rename and the new file, its rotated forms still count
			path := filepath.Clean(pattern)
			if dir, err := filepath.EvalSymlinks(filepath.Dir(path)); err == nil {
				s.logs[filepath.Join(dir, filepath.Base(path))] = followedLog{path, true}
			}
			continue
		} else if err != nil {
			return err
		}
		for _, path := range paths {
			if s.of.Excludes(path) || fsys.IsStaged(filepath.Base(path)) {
				continue
			}
			if f := s.add(&LogFile{path: path, log: path, role: roleLive}); f != nil {
				s.logs[f.real] = followedLog{f.path, true}
			} else if s.of.Spells(path) {
				if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
					return fmt.Errorf("%w: %s is a pipe, a socket or a device, which cannot be read again after a crash: let its writer write to a file", fsys.ErrNoFiles, path)
				}
			}
		}
	}
	return nil
}

// addSiblings adds the rotated forms of the logs, and marks those that a pattern has matched.
func (s *survey) addSiblings() error {
	dirs := map[string]bool{}
	for base := range s.logs {
		dirs[filepath.Dir(base)] = true
	}
	byName := sync.OnceValue(func() map[string][]string {
		bases := map[string][]string{}
		for base := range s.logs {
			bases[filepath.Base(base)] = append(bases[filepath.Base(base)], base)
		}
		return bases
	})
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		names, err := namesIn(dir)
		if err != nil && !fsys.Absent(err) {
			return fsys.Outage(err)
		}
		if s.dirs[dir] = names; err != nil {
			delete(s.dirs, dir) // it cannot be watched
		}
		for _, name := range names {
			o, known := s.last.origins[name]
			if !known {
				o = OriginOf(name)
			}
			if s.origins[name] = o; o.first == name {
				continue
			}
			base := filepath.Join(dir, o.first)
			log, followed := s.logs[base]
			if !followed && strings.HasPrefix(name, o.first) && o.Plain != o.first && s.byPath[filepath.Join(dir, name)] != nil {
				// It is in logrotate's olddir: its log is in the directory above, or the only one of that name.
				if base = filepath.Join(dir, "..", o.first); len(byName()[o.first]) == 1 {
					base = byName()[o.first][0]
				}
				log, followed = s.logs[base]
			}
			if !followed {
				base = filepath.Join(dir, o.Plain)
				if log, followed = s.logs[base]; !followed || o.Plain == name {
					if o.Plain != name {
						s.addNumbered(dir, name)
					}
					continue
				}
			}
			real := filepath.Join(dir, name)
			if f := s.byPath[real]; f != nil {
				f.log, f.base, f.role = log.path, base, min(f.role, roleRotated)
				continue
			}
			f := &LogFile{path: real, real: real, log: log.path, base: base}
			if log.wanted && !s.excludes(f) {
				f.role = roleSibling
			}
			s.add(f)
		}
	}
	return nil
}

func namesIn(dir string) ([]string, error) {
	d, err := fsys.Open(dir)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return d.Readdirnames(0)
}

// addNumbered adds an archive that has the name of a log with numbers. Unless a pattern matches it,
// it is only a possible home: see addSuccessors.
func (s *survey) addNumbered(dir, name string) {
	for _, first := range withoutNumbers(s.origin(name).Plain) {
		base, real := filepath.Join(dir, first), filepath.Join(dir, name)
		log, followed := s.logs[base]
		if !followed {
			continue
		}
		if f := s.byPath[real]; f != nil {
			f.log, f.base, f.role = log.path, base, min(f.role, roleRotated)
		} else {
			s.add(&LogFile{path: real, real: real, log: log.path, base: base})
		}
		return
	}
	s.loose = append(s.loose, filepath.Join(dir, name))
}

// addStrays adds the last home of a generation. If that is sought, it adds the files near its log that
// have its inode, or may be copies: by their names, or else by their times.
func (s *survey) addStrays(c *claim) {
	log, base := string(c.file.Log), string(c.file.Base)
	stray := func(path string, wanted func(fsys.Stat) bool) {
		if s.byPath[path] != nil {
			return
		}
		st, known := s.stats[path]
		if !known {
			st, _ = fsys.StatFile(path) // then it is not regular
			s.stats[path] = st
		}
		if st.Regular && wanted(st) {
			s.add(&LogFile{path: path, real: path, log: log, base: base})
		}
	}
	if c.was != nil {
		stray(c.was.real, func(fsys.Stat) bool { return true })
	}
	if !c.sought {
		return
	}
	stem := StemOf(base)
	for _, path := range s.near(filepath.Dir(base)) {
		name := filepath.Base(path)
		stray(path, func(st fsys.Stat) bool {
			return st.Inode.Number == c.file.Inode || strings.HasPrefix(name, stem) && (name != filepath.Base(base) || c.file.Size >= Telling) ||
				max(st.Modified, st.Born) >= c.file.Since && (c.file.Size >= Telling || s.origin(name).Plain != name)
		})
	}
}

// near returns the paths in a directory, and some of those up to two levels below: rotators move
// files into folders such as old, or archive/2026-01.
func (s *survey) near(dir string) []string {
	const levels, most = 2, 10_000
	paths, known := s.nearby[dir]
	for level, dirs := 0, []string{dir}; !known && level <= levels; level++ {
		var below []string
		for _, d := range dirs {
			if level > 0 && len(paths) > most {
				break
			}
			entries, _ := os.ReadDir(d) // it is only a search
			for _, e := range entries {
				if path := filepath.Join(d, e.Name()); e.IsDir() {
					below = append(below, path)
				} else {
					paths = append(paths, path)
				}
			}
		}
		dirs = below
	}
	s.nearby[dir] = paths
	return paths
}

// excludes reports whether Exclude names a rotated file, by its real path or as the user knows it.
func (s *survey) excludes(f *LogFile) bool {
	return s.of.Excludes(f.real) || s.of.Excludes(filepath.Join(filepath.Dir(f.log), filepath.Base(f.real)))
}

func (s *survey) origin(name string) origin {
	o, known := s.origins[name]
	if !known {
		o = OriginOf(name)
		s.origins[name] = o
	}
	return o
}

// ofLog returns the files of a log, once all are matched.
func (s *survey) ofLog(log string) []*LogFile {
	if s.byLog == nil {
		s.byLog = map[string][]*LogFile{}
		for _, f := range s.files {
			s.byLog[f.log] = append(s.byLog[f.log], f)
		}
	}
	return s.byLog[log]
}

// add adds a file, unless it is no regular one, or is there under another name.
func (s *survey) add(f *LogFile) *LogFile {
	var err error
	if f.Stat, err = fsys.StatFile(f.path); err == nil && !f.Regular {
		return nil
	}
	before := s.last.byPath[f.path]
	if before != nil && before.path == f.log {
		f.log = before.path // readers keep that of an earlier survey
	}
	if before != nil && before.path == f.path {
		f.path = before.path
	}
	switch {
	case err != nil || f.real != "":
	case before != nil && before.Stat == f.Stat && before.path == f.path:
		f.real = before.real
	default:
		if f.real, err = filepath.EvalSymlinks(f.path); f.real == f.path {
			f.real = f.path // one string, not two
		}
	}
	if fsys.Absent(err) {
		if _, err := os.Readlink(f.path); err != nil { // a link to nowhere may stay so
			s.shaken[f.log] = true
		}
		return nil
	}
	if f.err = err; err != nil {
		f.real = f.path
	} else if s.byPath[f.real] != nil || f.Inode != (fsys.Inode{}) && s.inodes[f.Inode] != nil {
		return nil
	}
	f.of = s.links
	if f.base == "" {
		f.base = f.real
	}
	s.files, s.byPath[f.path], s.byPath[f.real], s.inodes[f.Inode] = append(s.files, f), f, f, f
	return f
}

// read gives a file its content. Times of files are coarse, so that of a plain file is only kept if
// it was read well after the last write.
func (s *survey) read(ctx context.Context, f *LogFile) {
	if f.err != nil {
		return
	}
	before := s.last.inodes[f.Inode]
	if f.Inode == (fsys.Inode{}) {
		before = s.last.byPath[f.real]
	}
	if before != nil && before.content != nil && before.Stat == f.Stat &&
		(before.packed || before.since.Sub(time.Unix(0, f.Modified)).Abs() > time.Second) {
		f.content = before.content
	} else if f.err = f.probe(ctx, s.groupOf); f.err != nil {
		return
	}
	if f.packed {
		f.role = min(f.role, roleRotated)
	} else if dir, name := filepath.Split(f.real); strings.HasSuffix(name, ".tmp") && !f.partial && s.byPath[dir+s.origin(name).Plain] == nil {
		s.sources[dir+s.origin(name).Plain] = f
	}
}

// twin returns the file from which an archive has its name; nil if there is none.
func (s *survey) twin(f *LogFile) *LogFile {
	dir, name := filepath.Split(f.real)
	if plain := s.origin(name).Plain; plain != name && s.sources[dir+plain] != f {
		return cmp.Or(s.sources[dir+plain], s.byPath[dir+plain])
	}
	return nil
}

var digestSeed = maphash.MakeSeed()

// digest sums up for each log what a survey has made of it. A survey takes time, and may see half of
// a rotation. So its verdict on a log counts only if the survey before had the same.
func (s *survey) digest(claims []*claim, fresh []*LogFile) map[string]uint64 {
	type fact struct {
		what, path string
		inode      fsys.Inode
	}
	sums := make(map[string]uint64, len(s.logs))
	for _, f := range s.files {
		if f.role != roleStray || strings.HasPrefix(filepath.Base(f.real), StemOf(f.base)) {
			sums[f.log] += maphash.Comparable(digestSeed, fact{"", f.real, f.Inode})
		}
		if f.err == errMoved {
			s.shaken[f.log] = true
		}
	}
	for _, f := range fresh {
		sums[f.log] += maphash.Comparable(digestSeed, fact{f.group, f.real, f.Inode})
	}
	for _, c := range claims {
		log, verdict := string(c.file.Log), fact{what: c.name}
		if c.home != nil {
			verdict.path, verdict.inode = c.home.real, c.home.Inode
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
