package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/filelock"
	"github.com/askback/askback/internal/keyed/changelog"
)

// A home is an engine's part of its task's directory:
//
//	lock         held while an engine makes its directory, or looks for dead ones
//	work-*/      the files of one engine, with a lock that it holds
//	base/        hard links to the tables of the last base, named after their checksums
//
// All engines of the task share base/. They trust nothing in it, so they need no lock for it.
type home struct {
	dir  string // the task's; empty if own is a temporary one
	own  string
	lock *filelock.Lock
}

const (
	lockName   = "lock"
	workPrefix = "work-"
	tempPrefix = "askback-disk-work-"
	keptDir    = "base"
)

var errHeld = errors.New("another process holds the lock of the directory")

// claim makes a home, and removes those whose engines are gone.
func claim(dir string) (h *home, err error) {
	if h = (&home{dir: dir}); dir == "" {
		for _, work := range abandoned(os.TempDir(), tempPrefix, settled) {
			_ = os.RemoveAll(work)
		}
		return h, h.make(os.TempDir(), tempPrefix)
	}
	if err := os.MkdirAll(filepath.Join(dir, keptDir), 0o700); err != nil {
		return nil, err
	}
	guard, err := filelock.Take(filepath.Join(dir, lockName), errHeld)
	if err != nil {
		return nil, err
	}
	dead := abandoned(dir, workPrefix, func(string) bool { return true })
	err = h.make(dir, workPrefix)
	_ = guard.Close()
	for _, work := range dead { // also after an error: they may be what fills the disk
		_ = os.RemoveAll(work)
	}
	return h, err
}

func (h *home) make(in, prefix string) (err error) {
	if h.own, err = os.MkdirTemp(in, prefix); err != nil {
		return err
	}
	lock := filepath.Join(h.own, lockName)
	if h.lock, err = filelock.Try(lock, errHeld); err == nil && filelock.Supported {
		if err = os.Link(lock, lock+"-link"); err != nil { // else the first base would find out
			err = fmt.Errorf("state on disk needs a file system with hard links: %w", err)
		}
	}
	if err != nil {
		h.leave()
	}
	return err
}

// settled reports whether a temporary home is old enough to have been locked: no lock guards its making.
func settled(work string) bool {
	info, err := os.Lstat(filepath.Join(work, lockName))
	return err == nil && info.Mode().IsRegular() && time.Since(info.ModTime()) > time.Minute
}

func abandoned(dir, prefix string, made func(work string) bool) (dead []string) {
	entries, _ := os.ReadDir(dir) // what it misses, the next engine finds
	for _, e := range entries {
		if !filelock.Supported || !e.IsDir() || !strings.HasPrefix(e.Name(), prefix) || !made(filepath.Join(dir, e.Name())) {
			continue
		}
		work := filepath.Join(dir, e.Name())
		if lock, err := filelock.Try(filepath.Join(work, lockName), errHeld); err == nil {
			_ = lock.Close()
			dead = append(dead, work)
		}
	}
	return dead
}

// quickFiles is how many files leave removes at most. To free gigabytes takes seconds, and a
// recovery may be waiting. The next engine of the task removes a larger home.
const quickFiles = 32

func (h *home) leave() {
	_ = h.lock.Close()
	if entries, _ := os.ReadDir(h.own); len(entries) <= quickFiles || h.dir == "" || !filelock.Supported {
		_ = os.RemoveAll(h.own)
	}
}

func (h *home) kept(c changelog.Content) string {
	return filepath.Join(h.dir, keptDir, fmt.Sprintf("%016x-%d.sst", c.Sum, c.Size))
}

// keep adds a table to base/. If that fails, it is downloaded when it is needed.
func (h *home) keep(c changelog.Content, path string) {
	if h.dir != "" {
		_ = os.Link(path, h.kept(c))
	}
}

// keepOnly removes the tables of all other bases.
func (h *home) keepOnly(base []changelog.File) {
	if h.dir == "" {
		return
	}
	needed := make(map[string]bool, len(base))
	for _, f := range base {
		needed[h.kept(f.Content)] = true
	}
	entries, _ := os.ReadDir(filepath.Join(h.dir, keptDir))
	for _, e := range entries {
		if path := filepath.Join(h.dir, keptDir, e.Name()); !needed[path] {
			_ = os.Remove(path)
		}
	}
}

// reuse links a table of base/ to a path, and reports whether it is there and whole.
func (h *home) reuse(c changelog.Content, path string) bool {
	if h.dir == "" || os.Link(h.kept(c), path) != nil {
		return false
	}
	if verify(path, c) == nil {
		return true
	}
	_, _ = os.Remove(path), os.Remove(h.kept(c))
	return false
}
