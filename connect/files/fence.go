package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/bmatcuk/doublestar/v4"
)

// errOutside occurs for a path that leads out of a fence.
var errOutside = errors.New("a link leads out of the folder")

// A fence keeps the access to files within a directory, whatever links others put there. The directory itself may be a
// link. The zero fence lets all through.
//
// We resolve a path first, since os.Root refuses an absolute link even if it stays inside. Then os.Root walks the
// result, and so refuses a link that was swapped in meanwhile.
type fence struct {
	dir string
	// The part of a glob that follows dir. If it is also the name of a directory, and no link, that is the fence.
	// Whoever writes to dir can make a link of that name.
	rest string
}

// fenceOf returns the fence of a directory, or of the place where a glob begins.
func fenceOf(pattern string) fence {
	pattern = filepath.Clean(pattern)
	if !strings.ContainsAny(pattern, `*?[{`) {
		return fence{dir: pattern}
	}
	base, rest := doublestar.SplitPattern(filepath.ToSlash(pattern))
	return fence{filepath.FromSlash(base), filepath.FromSlash(rest)}
}

// A yard is the directory of a fence while it is open.
type yard struct {
	root *os.Root
	real string // absolute, and without links
}

func (f fence) enter() (yard, error) {
	real, err := realPath(f.dir)
	if err != nil {
		return yard{}, err
	}
	root, err := os.OpenRoot(real)
	if err != nil || f.rest == "" {
		return yard{root, real}, err
	}
	if info, err := root.Lstat(f.rest); err != nil || !info.IsDir() {
		return yard{root, real}, nil
	}
	defer root.Close()
	inner, err := root.OpenRoot(f.rest)
	return yard{inner, filepath.Join(real, f.rest)}, err
}

// open is openFile within the fence.
func (f fence) open(path string) (*os.File, error) {
	if f.dir == "" {
		return openFile(path)
	}
	y, err := f.enter()
	if err != nil {
		return nil, err
	}
	defer y.root.Close()
	return y.open(path)
}

// remove removes a file, or a link and not its target.
func (f fence) remove(path string) error {
	if f.dir == "" {
		return os.Remove(path)
	}
	y, err := f.enter()
	if err != nil {
		return err
	}
	defer y.root.Close()
	dir, err := y.resolve(filepath.Dir(path))
	if err == nil {
		err = y.root.Remove(filepath.Join(dir, filepath.Base(path)))
	}
	return pathError("remove", path, err)
}

// makeDir makes a directory and those above it, and opens it.
func (f fence) makeDir(path string) (*os.File, error) {
	y, err := f.enter()
	if err != nil {
		return nil, err
	}
	defer y.root.Close()
	there, missing := path, ""
	name, err := y.resolve(there)
	for errors.Is(err, fs.ErrNotExist) && there != filepath.Dir(there) {
		missing = filepath.Join(filepath.Base(there), missing)
		there = filepath.Dir(there)
		name, err = y.resolve(there)
	}
	if err == nil {
		err = y.root.MkdirAll(filepath.Join(name, missing), 0o777)
	}
	if err != nil {
		return nil, pathError("mkdir", path, err)
	}
	return y.open(path)
}

func (y yard) open(path string) (*os.File, error) {
	name, err := y.resolve(path)
	if err != nil {
		return nil, pathError("open", path, err)
	}
	file, err := y.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	return file, pathError("open", path, err)
}

// resolve returns the name within the yard of what a path leads to.
func (y yard) resolve(path string) (string, error) {
	real, err := realPath(path)
	if err != nil {
		return "", err
	}
	name, err := filepath.Rel(y.real, real)
	if err != nil || !filepath.IsLocal(name) {
		return "", errOutside
	}
	return name, nil
}

// realPath returns an absolute path without links.
func realPath(path string) (string, error) {
	if !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = dir + string(filepath.Separator) + path // Join would apply ".." before the links of dir
	}
	return filepath.EvalSymlinks(path)
}

// pathError gives an error the path that the user knows. Package os does not export the error of a path that leaves
// a Root, so any counts as that which does not come from the system.
func pathError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return &fs.PathError{Op: op, Path: path, Err: errno}
	}
	return &fs.PathError{Op: op, Path: path, Err: errOutside}
}
