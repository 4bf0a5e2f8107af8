package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/askback/askback/internal/keyed/changelog"
)

// A base is a checkpoint of pebble. Each table is a file under its name. The last file has no name,
// and holds all the rest: names and contents in turn, each after its length as a varint.
type base struct {
	e      *engine
	dir    string
	made   chan struct{} // closed when files is set, or the engine has failed
	files  []changelog.Upload
	list   list
	next   int // the first that was not put
	closed atomic.Bool
}

func (e *engine) Checkpoint(exact bool, wake func()) changelog.Checkpoint {
	e.Commit()
	e.bases++
	b := &base{e: e, dir: fmt.Sprint("base", e.bases)}
	if b.made = e.later(func() { e.fs.fail(b.make()) }); exact {
		e.exact = b.made
	}
	if wake == nil {
		<-b.made
	} else {
		e.later(wake)
	}
	return b
}

func (b *base) make() error {
	flushed, err := b.e.db.AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-flushed:
	case <-b.e.fs.failed:
		return b.e.Err()
	}
	if err := b.e.db.Checkpoint(b.dir); err != nil {
		return err
	}
	names, err := b.e.fs.List(b.dir)
	slices.Sort(names)
	for _, name := range names {
		if err != nil {
			break
		}
		if isTable(name) {
			err = b.addTable(path.Join(b.dir, name))
		} else if path.Ext(name) != ".log" { // it is empty, and with it Open would wait for a compaction
			b.list.rest, err = b.appendFile(b.list.rest, name)
		}
	}
	b.files = append(b.files, changelog.InMemory(b.list.rest))
	return err
}

func (b *base) addTable(name string) error {
	fs := b.e.fs
	t := fs.table(name)
	if t == nil || t.content.Name == "" {
		return fmt.Errorf("table %s has no checksum", name)
	}
	content := t.content
	b.list.tables = append(b.list.tables, content)
	b.files = append(b.files, changelog.Upload{File: changelog.File{Content: content}, Open: func() (io.ReadCloser, error) {
		if err := t.await(); err != nil {
			return nil, err
		}
		return openChecked(fs.onDisk(name), content, func(err error) error {
			if b.closed.Load() { // its files are gone, by no fault of the disk
				return err
			}
			return fs.check(err)
		})
	}})
	return nil
}

func (b *base) appendFile(dst []byte, name string) ([]byte, error) {
	f, err := b.e.fs.Open(path.Join(b.dir, name))
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(f)
	dst = append(binary.AppendUvarint(dst, uint64(len(name))), name...)
	return append(binary.AppendUvarint(dst, uint64(len(data))), data...), errors.Join(err, f.Close())
}

func (b *base) Step(_ int, put func(changelog.Upload)) (changelog.Progress, error) {
	select {
	case <-b.made:
	default:
		return changelog.Waiting, nil
	}
	if err := b.e.Err(); err != nil {
		return changelog.Working, err
	}
	put(b.files[b.next]) // one at a time, so that the runs of snapshots get their turns
	if b.next++; b.next < len(b.files) {
		return changelog.Working, nil
	}
	return changelog.Complete, nil
}

func (b *base) Close(kept bool) { b.end(kept) }

func (b *base) Keep(label string) {
	b.list.label = label
	b.end(true)
}

func (b *base) end(kept bool) {
	b.closed.Store(true)
	b.e.later(func() {
		if kept {
			b.keep()
		}
		_ = b.e.fs.RemoveAll(b.dir) // it may never have been made
	})
}

// keep puts its tables into the pool. The snapshot that makes it exact may never be stored, so the
// one before stays. A base may be older than the last checkpoint, and replaces only a base.
func (b *base) keep() {
	e := b.e
	if n := len(e.kept); b.list.label != "" && n > 0 {
		newest := slices.MaxFunc(e.kept, func(x, y list) int { return strings.Compare(x.label, y.label) })
		e.kept = []list{newest}
	} else if n > 0 {
		e.kept = slices.DeleteFunc(e.kept, func(l list) bool { return l.label == "" })
	}
	e.kept = append(e.kept, b.list)
	left := e.home.pool.keepOnly(e.kept...)
	for _, c := range b.list.tables {
		if !left[tableName(c)] && e.fs.table(c.Name).onHost() {
			e.home.pool.add(c, e.fs.onDisk(c.Name))
		}
	}
	if b.list.label != "" {
		e.home.pool.write(b.list)
	}
}
