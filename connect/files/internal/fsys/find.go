package fsys

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
)

// A Selection says which files a source reads.
type Selection struct {
	Patterns []string
	Match    []string
	Exclude  []string
	// FollowLinks lets a link lead out of its folder, whoever has made it.
	FollowLinks bool

	Entered func(dir string)       // if not nil, it is told where find looks
	Linked  func(path string)      // if not nil, it is told of the links there
	Keep    func(path string) bool // if not nil, find passes over the entries of a directory that it does not keep
}

func (s Selection) check() error {
	if len(s.Patterns) == 0 {
		return fmt.Errorf("%w: the source was given no pattern", ErrNoFiles)
	}
	for _, m := range s.Match {
		if !doublestar.ValidatePattern(m) {
			return fmt.Errorf("Match(%q) is not a glob", m)
		}
	}
	for _, x := range s.Exclude {
		if !doublestar.ValidatePattern(x) {
			return fmt.Errorf("Exclude(%q) is not a glob", x)
		}
	}
	return nil
}

// Find returns the paths that one pattern names, directories and other things perhaps among them. Excluded files are
// among them too, but no excluded directory is entered.
func (s Selection) Find(pattern string) ([]string, error) {
	info, err := os.Stat(pattern)
	switch {
	case err == nil && info.IsDir():
		return s.below(pattern)
	case err == nil || s.Excludes(filepath.Clean(pattern)):
		return []string{filepath.Clean(pattern)}, nil
	case !strings.ContainsAny(pattern, `*?[{\`):
		return nil, Outage(failure.WithCause(err, failure.Setting))
	}
	base, glob := doublestar.SplitPattern(filepath.ToSlash(filepath.Clean(pattern)))
	// Without NoFollow a link to a directory above itself would be walked dozens of times.
	paths, err := doublestar.Glob(tree{base, s}, glob, doublestar.WithNoFollow(), doublestar.WithFailOnIOErrors())
	if err != nil {
		return nil, Outage(fmt.Errorf("expand %q: %w", pattern, err))
	}
	for i, p := range paths {
		paths[i] = filepath.Join(base, p)
	}
	return paths, nil
}

// below returns the files below a directory.
func (s Selection) below(dir string) (paths []string, err error) {
	err = fs.WalkDir(tree{dir, s}, ".", func(rel string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		wanted := func(m string) bool { return doublestar.MatchUnvalidated(m, rel) }
		if len(s.Match) == 0 || slices.ContainsFunc(s.Match, wanted) {
			paths = append(paths, filepath.Join(dir, rel))
		}
		return nil
	})
	if err != nil {
		return nil, Outage(fmt.Errorf("list %s: %w", dir, err))
	}
	return paths, nil
}

// Excludes reports whether Exclude names a path, or a directory between it and the place where a pattern begins.
func (s Selection) Excludes(path string) bool {
	if len(s.Exclude) == 0 {
		return false
	}
	path = filepath.ToSlash(path)
	fits := func(before, after, path string) bool {
		return slices.ContainsFunc(s.Exclude, func(x string) bool { return doublestar.MatchUnvalidated(before+x+after, path) })
	}
	if fits("", "", path) || fits("", "/**", path) {
		return true
	}
	for _, p := range s.Patterns {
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

// Selects reports whether find would return a path.
func (s Selection) Selects(path string) bool {
	return !s.Excludes(path) && slices.ContainsFunc(s.Patterns, func(p string) bool {
		if rel, err := filepath.Rel(p, path); err == nil && filepath.IsLocal(rel) && rel != "." {
			return len(s.Match) == 0 || slices.ContainsFunc(s.Match, func(m string) bool { return doublestar.MatchUnvalidated(m, filepath.ToSlash(rel)) })
		}
		return doublestar.PathMatchUnvalidated(filepath.Clean(p), path)
	})
}

// Spells reports whether a pattern is the very path of a file.
func (s Selection) Spells(path string) bool {
	return slices.ContainsFunc(s.Patterns, func(p string) bool { return filepath.Clean(p) == path })
}

func (s Selection) noFiles(pattern string) error {
	info, err := os.Stat(pattern)
	switch {
	case err != nil:
		return fmt.Errorf("%w: no regular file matches %q", ErrNoFiles, pattern)
	case !info.IsDir():
		return fmt.Errorf("%w: %s is not a regular file", ErrNoFiles, pattern)
	case len(s.Match) > 0:
		return fmt.Errorf("%w: no regular file below %s matches %q", ErrNoFiles, pattern, s.Match)
	}
	return fmt.Errorf("%w: there is no regular file below %s", ErrNoFiles, pattern)
}

// A tree is the file system below a directory. Unlike os.DirFS it takes names that are not UTF-8. A directory that is
// excluded, or is removed while the tree is walked, is empty.
type tree struct {
	root string
	of   Selection
}

// path leaves ".." in the root to the system, which follows links before it.
func (t tree) path(name string) string {
	if name == "." {
		return t.root
	}
	return strings.TrimSuffix(t.root, "/") + "/" + name
}

func (t tree) enter(name string) {
	if t.of.Entered != nil {
		t.of.Entered(t.path(name))
	}
}

func (t tree) Open(name string) (fs.File, error) { return os.Open(t.path(name)) }

func (t tree) Stat(name string) (fs.FileInfo, error) {
	t.enter(filepath.Dir(name))
	info, err := os.Stat(t.path(name))
	if err != nil && (Absent(err) || t.of.Excludes(filepath.Join(t.root, name))) {
		return nil, fs.ErrNotExist
	}
	return info, err
}

func (t tree) ReadDir(name string) ([]fs.DirEntry, error) {
	if name != "." && t.of.Excludes(filepath.Join(t.root, name)) {
		return nil, nil
	}
	t.enter(name)
	entries, err := os.ReadDir(t.path(name))
	if t.of.Keep != nil {
		dir := filepath.Join(t.root, name)
		entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !t.of.Keep(filepath.Join(dir, e.Name())) })
	}
	for _, e := range entries {
		if t.of.Linked != nil && e.Type()&fs.ModeSymlink != 0 {
			t.of.Linked(filepath.Join(t.root, name, e.Name()))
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

// CheckFor refuses patterns that cannot work where a task runs.
func (s Selection) CheckFor(task bolt.Task) error {
	for _, p := range s.Patterns {
		if task.Strategy.InCluster && !filepath.IsAbs(p) {
			return fmt.Errorf("pattern %q: a cluster's worker has a working directory of its own: give an absolute path", p)
		}
	}
	return s.check()
}

// Title names the files for the web UI.
func (s Selection) Title() string { return strings.Join(s.Patterns, ", ") }
