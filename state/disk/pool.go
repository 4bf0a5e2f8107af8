package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/stored"
)

// A pool is the directory of a task's files that outlive its engines. It is empty if there is none.
//
//	SUM-SIZE.sst    a hard link to a table
//	LABEL.list      the files of a checkpoint
//	trusted         no engine has had a fault since all tables were verified
//
// All engines of the task share it without a lock. Any file may be missing or damaged: a list has a
// checksum, and pebble verifies each block that it reads.
type pool string

const (
	tableForm   = "%016x-%d.sst"
	listSuffix  = ".list"
	trustedName = "trusted"
)

func poolOf(dir string) pool {
	if dir == "" {
		return ""
	}
	return pool(filepath.Join(dir, keptDir))
}

func (p pool) path(name string) string { return filepath.Join(string(p), name) }

func tableName(c changelog.Content) string { return fmt.Sprintf(tableForm, c.Sum, c.Size) }

func (p pool) names() (names []string) {
	if p == "" {
		return nil
	}
	if dir, err := os.Open(string(p)); err == nil {
		names, _ = dir.Readdirnames(0) // what it misses is as if it were not there
		_ = dir.Close()
	}
	return names
}

// distrust has the next engine verify all tables. A removal works on a full disk too.
func (p pool) distrust() {
	if p != "" {
		_ = os.Remove(p.path(trustedName))
	}
}

// mend removes the damaged tables, unless the pool is trusted.
func (p pool) mend() error {
	if _, err := os.Stat(p.path(trustedName)); p == "" || err == nil {
		return nil
	}
	for _, name := range p.names() {
		var c changelog.Content
		if _, err := fmt.Sscanf(name, tableForm, &c.Sum, &c.Size); err != nil || verify(p.path(name), c) == nil {
			continue
		}
		if err := os.Remove(p.path(name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return os.WriteFile(p.path(trustedName), nil, 0o600)
}

// add adds a table. If that fails, it is downloaded when it is needed.
func (p pool) add(c changelog.Content, path string) {
	if p != "" {
		_ = os.Link(path, p.path(tableName(c)))
	}
}

// take links a table to a path, and reports whether it is there and has its size.
func (p pool) take(c changelog.Content, path string) bool {
	kept := p.path(tableName(c))
	if p == "" || os.Link(kept, path) != nil {
		return false
	}
	if info, err := os.Stat(path); err == nil && info.Size() == c.Size {
		return true
	}
	_, _ = os.Remove(path), os.Remove(kept)
	return false
}

// A list is a checkpoint of pebble: a local one, or a base, which has no label.
type list struct {
	label  string
	tables []changelog.Content
	rest   []byte // the other files, as in a base
}

// keepOnly removes all that some lists do not need, and returns the names of what is left.
func (p pool) keepOnly(lists ...list) (left map[string]bool) {
	needed, left := map[string]bool{trustedName: true}, map[string]bool{}
	for _, l := range lists {
		needed[l.label+listSuffix] = true
		for _, c := range l.tables {
			needed[tableName(c)] = true
		}
	}
	for _, name := range p.names() {
		if left[name] = needed[name]; !needed[name] {
			_ = os.Remove(p.path(name))
		}
	}
	return left
}

// labels implements keyed.Settings.Kept.
func labels(dir string) (all []string) {
	for _, name := range poolOf(dir).names() {
		if label, ok := strings.CutSuffix(name, listSuffix); ok {
			all = append(all, label)
		}
	}
	return all
}

// The file of a list is stored.Manifest, the label, the rest, then the name, size and checksum of each
// table, and the xxHash64 of all that. A write that fails leaves one that is refused.
func (p pool) write(l list) {
	b := stored.AppendText(stored.AppendText([]byte{stored.Manifest}, l.label), l.rest)
	for _, c := range l.tables {
		b = binary.AppendUvarint(binary.AppendUvarint(stored.AppendText(b, c.Name), uint64(c.Size)), c.Sum)
	}
	_ = os.WriteFile(p.path(l.label+listSuffix), binary.LittleEndian.AppendUint64(b, xxhash.Sum64(b)), 0o600)
}

var errList = errors.New("a local checkpoint is damaged, or lacks a table")

func (p pool) read(label string) (l list, err error) {
	b, err := os.ReadFile(p.path(label + listSuffix))
	body := len(b) - 8
	if err != nil || body < 1 || xxhash.Sum64(b[:body]) != binary.LittleEndian.Uint64(b[body:]) || b[0] != stored.Manifest {
		return l, errList
	}
	r := stored.Reader{B: b[1:body]}
	for l = (list{label: string(r.Text()), rest: r.Text()}); len(r.B) > 0; {
		l.tables = append(l.tables, changelog.Content{Name: string(r.Text()), Size: int64(r.Uvarint()), Sum: r.Uvarint()})
	}
	if r.Bad || l.label != label {
		return l, errList
	}
	return l, nil
}
