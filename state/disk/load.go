package disk

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"regexp"
	"sync"
	"sync/atomic"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/stored"
)

// plainName matches the names of pebble's files, and none that leads out of a directory.
var plainName = regexp.MustCompile(`^[0-9A-Za-z][-.0-9A-Za-z]{0,99}$`)

func errName(name string) error {
	return fmt.Errorf("%w: a base of state on disk has a file called %.100q", changelog.ErrDamaged, name)
}

// load puts the files of a base where pebble will find them.
func (e *engine) load(base []changelog.File, from changelog.Source) error {
	seen := make(map[string]bool)
	for _, f := range base {
		if seen[f.Name] || f.Name != "" && !(plainName.MatchString(f.Name) && isTable(f.Name)) {
			return errName(f.Name)
		}
		seen[f.Name] = true
	}
	if len(base) == 0 { // base/ stays: this may be a Prepare that writes much, before the restore
		return nil
	}
	if err := e.fs.MkdirAll(liveDir, 0o700); err != nil {
		return err
	}
	e.home.keepOnly(base)

	var taken atomic.Int64
	var first atomic.Pointer[error]
	work := func() {
		for i := taken.Add(1); i <= int64(len(base)) && first.Load() == nil; i = taken.Add(1) {
			if err := e.loadFile(base[i-1], changelog.Source{Fetch: from.Fetch}); err != nil {
				first.CompareAndSwap(nil, &err)
			}
		}
	}
	var others sync.WaitGroup
	for range from.Ahead {
		others.Go(work)
	}
	work()
	if others.Wait(); first.Load() != nil {
		return *first.Load()
	}
	return nil
}

func (e *engine) loadFile(f changelog.File, from changelog.Source) error {
	if f.Name == "" {
		return from.Each([]changelog.File{f}, e.unpack)
	}
	name := path.Join(liveDir, f.Name)
	if to := e.fs.onDisk(name); !e.home.reuse(f.Content, to) {
		if err := e.download(f, from, to); err != nil {
			return err
		}
		e.home.keep(f.Content, to)
	}
	e.fs.contents.Store(name, f.Content)
	return e.fs.put(name, nil)
}

func (e *engine) download(f changelog.File, from changelog.Source, to string) error {
	file, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return e.fs.check(err)
	}
	err = from.Copy(f, localWriter{file, e.fs})
	e.fs.fail(file.Close())
	return cmp.Or(e.Err(), err)
}

// A localWriter tells faults of the disk from those of the source.
type localWriter struct {
	file *os.File
	fs   *files
}

func (w localWriter) Write(p []byte) (int, error) {
	n, err := w.file.Write(p)
	return n, w.fs.check(err)
}

// unpack makes the files that are no tables.
func (e *engine) unpack(data []byte) error {
	for r := (stored.Reader{B: data}); len(r.B) > 0; {
		name, content := string(r.Text()), r.Text()
		if r.Bad {
			return fmt.Errorf("%w: a file in a base of state on disk is cut short", changelog.ErrDamaged)
		}
		if !plainName.MatchString(name) || isTable(name) {
			return errName(name)
		}
		if err := e.fs.put(path.Join(liveDir, name), content); err != nil {
			return err
		}
	}
	return nil
}
