package files

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

var (
	packedName = regexp.MustCompile(`\.(gz|zst|bz2|xz|lz4|zip)(\.tmp)?$`)
	// a.log.1, a.1.log, a.log.old, a.log-20260131, a.log.20260131-120000, a-2026-01-31T12-00-00.000.log
	rotatedName = regexp.MustCompile(`^(.+?)(?:\.(\d{1,4})|\.old|[._-]\d{4}-?\d\d-?\d\d[\dT._:-]*?Z?)(\.[A-Za-z]+)?$`)
)

// An origin is what the name of a file says of its past.
type origin struct {
	plain  string // the name before compression
	first  string // and before rotation
	number int    // of a.log.3; the higher, the older
}

func originOf(name string) origin {
	o := origin{plain: packedName.ReplaceAllString(name, "")}
	o.first = o.plain
	if m := rotatedName.FindStringSubmatch(o.plain); m != nil {
		o.first = m[1] + m[3]
		o.number, _ = strconv.Atoi(m[2]) // 0 if there is none
	}
	return o
}

// A survey is one look at the files of a followed source: those that its patterns match, their
// rotated forms beside them, and wherever a known generation may have gone.
type survey struct {
	files   []*logFile
	byPath  map[string]*logFile // by real path; files also by that which a pattern has matched
	dirs    map[string][]string // the names in each directory that was read
	origins map[string]origin
	shaken  map[string]bool   // the logs of which a file has moved meanwhile
	roots   []string          // of the patterns
	entered map[string]string // the real paths of the directories in which a match could appear
	blind   bool              // one of them is missing, so it cannot be watched

	of      selection
	last    *survey
	inodes  map[inode]*logFile
	logs    map[string]followedLog // by base
	groupOf func(head []byte) (group string, partial bool)
}

type followedLog struct {
	path   string
	wanted bool // else only ended generations remember it
}

// next takes another survey. What it has read of a file that is unchanged is not read again.
func (last *survey) next(ctx context.Context, known []*claim) (*survey, error) {
	n := len(last.files)
	s := &survey{
		byPath: make(map[string]*logFile, n), dirs: map[string][]string{}, origins: make(map[string]origin, n), shaken: map[string]bool{},
		entered: map[string]string{}, of: last.of, last: last, inodes: make(map[inode]*logFile, n), logs: make(map[string]followedLog, n), groupOf: last.groupOf,
	}
	defer func() { s.last = nil }()
	for _, c := range known {
		base := string(c.file.Base)
		s.logs[base] = followedLog{string(c.file.Log), !c.ended || s.logs[base].wanted}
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
	real := s.last.entered[dir]
	if real == "" {
		real, _ = filepath.EvalSymlinks(dir) // if it is made later, its parent has an event
	}
	if s.entered[dir] = real; real != "" {
		s.dirs[real] = nil
	}
}

func (s *survey) addMatches() error {
	of := s.of
	of.entered = s.enter
	for _, pattern := range s.of.patterns {
		root := rootOf(pattern)
		if dir, err := filepath.EvalSymlinks(root); err == nil {
			s.dirs[dir] = nil // to be watched
		} else {
			s.blind = true
		}
		s.roots = append(s.roots, root)
		paths, err := of.find(pattern)
		if absent(err) { // between the rename and the new file, its rotated forms still count
			path := filepath.Clean(pattern)
			if dir, err := filepath.EvalSymlinks(filepath.Dir(path)); err == nil {
				s.logs[filepath.Join(dir, filepath.Base(path))] = followedLog{path, true}
			}
			continue
		} else if err != nil {
			return err
		}
		for _, path := range paths {
			if s.of.excludes(path) || isStaged(filepath.Base(path)) {
				continue
			}
			if f := s.add(&logFile{path: path, log: path, role: roleLive}); f != nil {
				s.logs[f.real] = followedLog{path, true}
			} else if s.of.spells(path) {
				if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
					return fmt.Errorf("%w: %s is a pipe, a socket or a device, which cannot be read again after a crash: let its writer write to a file", ErrNoFiles, path)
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
		if err != nil && !absent(err) {
			return outage(err)
		}
		if s.dirs[dir] = names; err != nil {
			delete(s.dirs, dir) // it cannot be watched
		}
		for _, name := range names {
			o, known := s.last.origins[name]
			if !known {
				o = originOf(name)
			}
			if s.origins[name] = o; o.first == name {
				continue
			}
			base := filepath.Join(dir, o.first)
			log, followed := s.logs[base]
			if !followed && strings.HasPrefix(name, o.first) && o.plain != o.first && s.byPath[filepath.Join(dir, name)] != nil {
				// It is in logrotate's olddir: its log is in the directory above, or the only one of that name.
				if base = filepath.Join(dir, "..", o.first); len(byName()[o.first]) == 1 {
					base = byName()[o.first][0]
				}
				log, followed = s.logs[base]
			}
			if !followed {
				base = filepath.Join(dir, o.plain)
				if log, followed = s.logs[base]; !followed || o.plain == name {
					continue
				}
			}
			real := filepath.Join(dir, name)
			if f := s.byPath[real]; f != nil {
				f.log, f.base, f.role = log.path, base, min(f.role, roleRotated)
				continue
			}
			f := &logFile{path: real, real: real, log: log.path, base: base}
			if log.wanted && !s.of.excludes(real) && !s.of.excludes(filepath.Join(filepath.Dir(log.path), name)) {
				f.role = roleSibling
			}
			s.add(f)
		}
	}
	return nil
}

func namesIn(dir string) ([]string, error) {
	d, err := openFile(dir)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return d.Readdirnames(0)
}

// addStrays adds the last home of a generation. If that is sought, it adds the files beside its log
// that have its inode or a name like the log's.
func (s *survey) addStrays(c *claim) {
	log, base := string(c.file.Log), string(c.file.Base)
	stray := func(path string, wanted func(fileStat) bool) {
		if s.byPath[path] != nil {
			return
		}
		if st, err := statFile(path); err == nil && wanted(st) {
			s.add(&logFile{path: path, real: path, log: log, base: base})
		}
	}
	if c.was != nil {
		stray(c.was.real, func(fileStat) bool { return true })
	}
	if c.sought {
		dir, stem := filepath.Dir(base), strings.TrimSuffix(base, filepath.Ext(base))
		for _, name := range s.dirs[dir] {
			path := filepath.Join(dir, name)
			alike := strings.HasPrefix(path, base) || strings.HasPrefix(path, stem+"-") && packedName.MatchString(name)
			stray(path, func(st fileStat) bool { return alike || st.inode.number == c.file.Inode })
		}
	}
}

// add adds a file, unless it is no regular one, or is there under another name.
func (s *survey) add(f *logFile) *logFile {
	var err error
	if f.fileStat, err = statFile(f.path); err == nil && !f.regular {
		return nil
	}
	before := s.last.byPath[f.path]
	switch {
	case err != nil || f.real != "":
	case before != nil && before.fileStat == f.fileStat && before.path == f.path:
		f.real = before.real
	default:
		f.real, err = filepath.EvalSymlinks(f.path)
	}
	if absent(err) {
		if _, err := os.Readlink(f.path); err != nil { // a link to nowhere may stay so
			s.shaken[f.log] = true
		}
		return nil
	}
	if f.err = err; err != nil {
		f.real = f.path
	} else if s.byPath[f.real] != nil || f.inode != (inode{}) && s.inodes[f.inode] != nil {
		return nil
	}
	if f.base == "" {
		f.base = f.real
	}
	s.files, s.byPath[f.path], s.byPath[f.real], s.inodes[f.inode] = append(s.files, f), f, f, f
	return f
}

// read gives a file its content. Times of files are coarse, so that of a plain file is only kept if
// it was read well after the last write.
func (s *survey) read(ctx context.Context, f *logFile) {
	if f.err != nil {
		return
	}
	before := s.last.inodes[f.inode]
	if f.inode == (inode{}) {
		before = s.last.byPath[f.real]
	}
	if before != nil && before.content != nil && before.fileStat == f.fileStat &&
		(before.packed || before.since.Sub(time.Unix(0, f.modified)).Abs() > time.Second) {
		f.content = before.content
	} else if f.err = f.probe(ctx, s.groupOf); f.err != nil {
		return
	}
	if f.packed {
		f.role = min(f.role, roleRotated)
	}
}

// twin returns the file from which an archive has its name; nil if there is none.
func (s *survey) twin(f *logFile) *logFile {
	dir, name := filepath.Split(f.real)
	if plain := s.origins[name].plain; plain != name {
		return s.byPath[dir+plain]
	}
	return nil
}
