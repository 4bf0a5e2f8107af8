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

// load puts the files of a local checkpoint, or else of a base, where pebble will find them. It
// returns the tables that have yet to be downloaded.
func (e *engine) load(label string, base []changelog.File, from changelog.Source) (missing []*table, err error) {
	if label == "" && len(base) == 0 { // the pool stays: this may be a Prepare that writes much, before the restore
		return nil, nil
	}
	var l list
	if label == "" {
		l, err = listOf(base, from)
	} else {
		l, err = e.home.pool.read(label)
	}
	if err = cmp.Or(err, e.fs.MkdirAll(liveDir, 0o700)); err != nil {
		return nil, err
	}
	inLog := make(map[changelog.Content]changelog.File, len(base))
	for _, f := range base {
		inLog[f.Content] = f
	}
	for _, c := range l.tables {
		if !plainName.MatchString(c.Name) || !isTable(c.Name) || e.fs.table(c.Name) != nil {
			return nil, errName(c.Name)
		}
		t := &table{content: c, names: 1}
		if !e.home.pool.take(c, e.fs.onDisk(c.Name)) {
			f, ok := inLog[c]
			if !ok {
				return nil, errList
			}
			t.download, missing = sync.OnceValue(func() error { return e.download(t, f, from) }), append(missing, t)
		}
		e.fs.tables.Store(c.Name, t)
		if err := e.fs.put(path.Join(liveDir, c.Name), nil); err != nil {
			return nil, err
		}
	}
	e.kept = []list{l}
	return missing, e.unpack(l.rest)
}

// listOf returns the list of a base.
func listOf(base []changelog.File, from changelog.Source) (l list, err error) {
	var others []changelog.File
	for _, f := range base {
		if f.Name != "" {
			l.tables = append(l.tables, f.Content)
		} else if others = append(others, f); len(others) > 1 {
			return l, errName("")
		}
	}
	err = from.Each(others, func(data []byte) error {
		l.rest = append(l.rest, data...)
		return nil
	})
	return l, err
}

// downloadAll gets some tables in the background. A read that needs one does not wait for its turn.
func (e *engine) downloadAll(missing []*table, at int) {
	var taken atomic.Int64
	for range min(at, len(missing)) {
		e.downloads.Go(func() {
			for i := taken.Add(1); i <= int64(len(missing)) && e.Err() == nil; i = taken.Add(1) {
				_ = missing[i-1].download() // the engine has the error
			}
		})
	}
}

func (e *engine) download(t *table, f changelog.File, from changelog.Source) error {
	if err := e.Err(); err != nil || !e.fs.hold(t) {
		return cmp.Or(err, os.ErrNotExist)
	}
	to := e.fs.onDisk(f.Name)
	file, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		err = from.Copy(f, localWriter{file, e.fs})
		e.fs.fail(file.Close())
	} else {
		e.fs.fail(err)
	}
	if err = cmp.Or(e.Err(), err); err == nil {
		e.home.pool.add(f.Content, to)
	}
	t.local.Store(err == nil)
	if e.fs.release(f.Name) { // else the log may have dropped it too
		e.fs.end(err)
	}
	return err
}

// A localWriter tells faults of the disk from those of the source.
type localWriter struct {
	file *os.File
	fs   *files
}

func (w localWriter) Write(p []byte) (int, error) {
	if err := w.fs.fault(); err != nil {
		return 0, err
	}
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
