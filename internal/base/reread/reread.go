// Package reread keeps what a file says up to date, so that keys and certificates can be replaced while a program
// runs.
package reread

import (
	"os"
	"sync"
)

// A File is the parsed content of a file. Its methods may be called from any goroutine.
type File[T any] struct {
	path    string
	read    func(path string) (T, error)
	changed func(error)

	mu     sync.Mutex
	seen   os.FileInfo // nil: the file was missing
	failed bool        // to read it; the cause may pass while the file stays the same
	value  T
}

// Open reads a file. Changed is called after each later change, with the error if the new content cannot be used.
func Open[T any](path string, read func(path string) (T, error), changed func(error)) (*File[T], error) {
	seen, _ := os.Stat(path) // read reports the error in its own words
	value, err := read(path)
	if err != nil {
		return nil, err
	}
	return &File[T]{path: path, read: read, changed: changed, seen: seen, value: value}, nil
}

// Get returns the newest content that could be used. So a file that is being copied does no harm.
func (f *File[T]) Get() T {
	f.mu.Lock()
	defer f.mu.Unlock()
	now, _ := os.Stat(f.path)
	unchanged := same(f.seen, now)
	if unchanged && !f.failed {
		return f.value
	}
	value, err := f.read(f.path)
	if f.seen, f.failed = now, err != nil; err == nil {
		f.value = value
	}
	if err == nil || !unchanged {
		f.changed(err)
	}
	return f.value
}

func same(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size() && a.Mode() == b.Mode()
}
