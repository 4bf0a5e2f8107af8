package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/askback/askback/internal/base/failure"
)

// A selection says which files a source reads.
type selection struct {
	patterns []string
	match    []string
	exclude  []string
	entered  func(dir string)  // if not nil, it is told where find looks
	linked   func(path string) // if not nil, it is told of the links there
}

func (s selection) check() error {
	if len(s.patterns) == 0 {
		return fmt.Errorf("%w: the source was given no pattern", ErrNoFiles)
	}
	for _, m := range s.match {
		if !doublestar.ValidatePattern(m) {
			return fmt.Errorf("Match(%q) is not a glob", m)
		}
	}
	for _, x := range s.exclude {
		if !doublestar.ValidatePattern(x) {
			return fmt.Errorf("Exclude(%q) is not a glob", x)
		}
	}
	return nil
}

// find returns the paths that one pattern names, directories and other things perhaps among them. Excluded files are
// among them too, but no excluded directory is entered.
func (s selection) find(pattern string) ([]string, error) {
	info, err := os.Stat(pattern)
	switch {
	case err == nil && info.IsDir():
		return s.below(pattern)
	case err == nil || s.excludes(filepath.Clean(pattern)):
		return []string{filepath.Clean(pattern)}, nil
	case !strings.ContainsAny(pattern, `*?[{\`):
		return nil, outage(failure.WithCause(err, failure.Setting))
	}
	base, glob := doublestar.SplitPattern(filepath.ToSlash(filepath.Clean(pattern)))
	// Without NoFollow a link to a directory above itself would be walked dozens of times.
	paths, err := doublestar.Glob(tree{base, s}, glob, doublestar.WithNoFollow(), doublestar.WithFailOnIOErrors())
	if err != nil {
		return nil, outage(fmt.Errorf("expand %q: %w", pattern, err))
	}
	for i, p := range paths {
		paths[i] = filepath.Join(base, p)
	}
	return paths, nil
}

// below returns the files below a directory.
func (s selection) below(dir string) (paths []string, err error) {
	err = fs.WalkDir(tree{dir, s}, ".", func(rel string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		wanted := func(m string) bool { return doublestar.MatchUnvalidated(m, rel) }
		if len(s.match) == 0 || slices.ContainsFunc(s.match, wanted) {
			paths = append(paths, filepath.Join(dir, rel))
		}
		return nil
	})
	if err != nil {
		return nil, outage(fmt.Errorf("list %s: %w", dir, err))
	}
	return paths, nil
}

// excludes reports whether Exclude names a path, or a directory between it and the place where a pattern begins.
func (s selection) excludes(path string) bool {
	if len(s.exclude) == 0 {
		return false
	}
	path = filepath.ToSlash(path)
	fits := func(before, after, path string) bool {
		return slices.ContainsFunc(s.exclude, func(x string) bool { return doublestar.MatchUnvalidated(before+x+after, path) })
	}
	if fits("", "", path) || fits("", "/**", path) {
		return true
	}
	for _, p := range s.patterns {
		base := filepath.ToSlash(filepath.Clean(p))
		if !strings.HasPrefix(path, base+"/") { // it is no directory
			base, _ = doublestar.SplitPattern(base)
		}
		rel, below := strings.CutPrefix(path, strings.TrimSuffix(base, "/")+"/")
		if (below || base == ".") && (fits("**/", "", rel) || fits("**/", "/**", rel)) {
			return true
		}
	}
	return false
}

// selects reports whether find would return a path.
func (s selection) selects(path string) bool {
	return !s.excludes(path) && slices.ContainsFunc(s.patterns, func(p string) bool {
		if rel, err := filepath.Rel(p, path); err == nil && filepath.IsLocal(rel) && rel != "." {
			return len(s.match) == 0 || slices.ContainsFunc(s.match, func(m string) bool { return doublestar.MatchUnvalidated(m, filepath.ToSlash(rel)) })
		}
		return doublestar.PathMatchUnvalidated(filepath.Clean(p), path)
	})
}

// spells reports whether a pattern is the very path of a file.
func (s selection) spells(path string) bool {
	return slices.ContainsFunc(s.patterns, func(p string) bool { return filepath.Clean(p) == path })
}

func (s selection) noFiles(pattern string) error {
	info, err := os.Stat(pattern)
	switch {
	case err != nil:
		return fmt.Errorf("%w: no regular file matches %q", ErrNoFiles, pattern)
	case !info.IsDir():
		return fmt.Errorf("%w: %s is not a regular file", ErrNoFiles, pattern)
	case len(s.match) > 0:
		return fmt.Errorf("%w: no regular file below %s matches %q", ErrNoFiles, pattern, s.match)
	}
	return fmt.Errorf("%w: there is no regular file below %s", ErrNoFiles, pattern)
}

// A tree is the file system below a directory. Unlike os.DirFS it takes names that are not UTF-8. A directory that is
// excluded, or is removed while the tree is walked, is empty.
type tree struct {
	root string
	of   selection
}

// path leaves ".." in the root to the system, which follows links before it.
func (t tree) path(name string) string {
	if name == "." {
		return t.root
	}
	return strings.TrimSuffix(t.root, "/") + "/" + name
}

func (t tree) enter(name string) {
	if t.of.entered != nil {
		t.of.entered(t.path(name))
	}
}

func (t tree) Open(name string) (fs.File, error) { return os.Open(t.path(name)) }

func (t tree) Stat(name string) (fs.FileInfo, error) {
	t.enter(filepath.Dir(name))
	info, err := os.Stat(t.path(name))
	if err != nil && (absent(err) || t.of.excludes(filepath.Join(t.root, name))) {
		return nil, fs.ErrNotExist
	}
	return info, err
}

func (t tree) ReadDir(name string) ([]fs.DirEntry, error) {
	if name != "." && t.of.excludes(filepath.Join(t.root, name)) {
		return nil, nil
	}
	t.enter(name)
	entries, err := os.ReadDir(t.path(name))
	for _, e := range entries {
		if t.of.linked != nil && e.Type()&fs.ModeSymlink != 0 {
			t.of.linked(filepath.Join(t.root, name, e.Name()))
		}
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case errors.Is(err, fs.ErrPermission) && name != ".":
		return nil, fmt.Errorf("enter a directory that Exclude does not leave out: %w", err)
	}
	return entries, err
}
