package changelog

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/askback/askback/internal/testkit/must"
)

// The tests of package keyed run real backends against a Log. These are of what they do not reach.

// named is a backend whose next base has files of these names, and that base.
type named struct {
	Backend
	next []string
}

func (*named) Freeze(bool) Base         { return nil }
func (*named) Encode(int) (bool, error) { return true, nil }
func (*named) Err() error               { return nil }

func (n *named) Rebase(_, _ int64) (b Base) {
	if n.next != nil {
		b, n.next = namedBase(n.next), nil
	}
	return b
}

type namedBase []string

func (namedBase) Close(bool) {}

func (b namedBase) Step(_ int, put func(Upload)) (Progress, error) {
	for _, name := range b {
		up := InMemory([]byte(name))
		up.Name = name
		put(up)
	}
	return Complete, nil
}

// takeOne takes a snapshot, and returns it with all bytes that were uploaded.
func takeOne(l *Log) (keyed []byte, uploaded string) {
	for l.Freeze(true); ; {
		if up, ok := l.Next(); ok {
			r := must.Get(up.Open())
			uploaded += string(must.Get(io.ReadAll(r)))
			_ = r.Close()
			l.Stored()
		} else if !must.Get(l.Work(1, false)) {
			return l.Take(), uploaded
		}
	}
}

func TestOnlyNewFilesAreUploaded(t *testing.T) {
	l, backend := New(Options{Incarnation: 2, Writer: 7}), new(named)
	l.Attach(backend)
	var keyed []byte
	for _, c := range [][2]string{{"a b", "ab"}, {"b c", "c"}, {"", ""}} {
		backend.next = strings.Fields(c[0])
		var uploaded string
		if keyed, uploaded = takeOne(l); uploaded != c[1] {
			t.Errorf("a base of %q has uploaded %q", c[0], uploaded)
		}
	}
	needs, _ := NeedsOf(keyed)
	for id, want := range map[ID]bool{
		{2, 7, 1}: false, {2, 7, 2}: true, {2, 7, 3}: true, // a, b, c
		{2, 7, 4}: true, {3, 1, 1}: true, {2, 8, 1}: true, // later ones, and a twin's
		{1, 9, 9}: false, // an orphan
	} {
		if needs.Has(id) != want {
			t.Errorf("file %v is needed: %t", id, !want)
		}
	}
}

func TestRunsSpill(t *testing.T) {
	l, dir := New(Options{FileSize: 8}), t.TempDir()
	l.Attach(new(named))
	l.SpillTo(dir)
	takeOne(l)
	fill := func() {
		for range 10 {
			l.Append([]byte("a piece"))
		}
	}
	if fill(); len(must.Get(os.ReadDir(dir))) != 10-mostRuns {
		t.Errorf("on disk: %v", must.Get(os.ReadDir(dir)))
	}
	if _, uploaded := takeOne(l); strings.Count(uploaded, "a piece") != 10 || len(must.Get(os.ReadDir(dir))) > 0 {
		t.Errorf("uploaded %q, and left %v", uploaded, must.Get(os.ReadDir(dir)))
	}
	l.SpillTo(filepath.Join(dir, "gone"))
	if fill(); !errors.Is(l.Err(), ErrLocal) {
		t.Errorf("without its directory: %v", l.Err())
	}
}

func FuzzManifest(f *testing.F) {
	file := File{ID{1, 2, 3}, Content{"name", 4, 5}}
	seed := (&Manifest{base: []File{file}, runs: []run{{file, 6, 7}}, tail: []byte("tail"), head: mark{8, 9}}).encode(true)
	f.Add(seed[:len(seed)-8])
	f.Fuzz(func(t *testing.T, body []byte) {
		m, err := Read([][]byte{binary.LittleEndian.AppendUint64(body[:len(body):len(body)], xxhash.Sum64(body))})
		if errors.Is(err, ErrDamaged) {
			return
		}
		once := m.encode(true)
		if twice := must.Get(Read([][]byte{once})).encode(true); string(once) != string(twice) {
			t.Errorf("%x became %x", once, twice)
		}
	})
}
