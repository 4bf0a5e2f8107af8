package disk_test

import (
	"encoding/gob"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

var record = flag.Bool("record", false, "write the fixture of this version of the format, unless there is one")

// A fixture is what a log held of history.
type fixture struct {
	Files map[changelog.ID][]byte
	Chain [][]byte
}

// history leaves a base, and pieces with each kind of record. Never change it.
func history(u *user, snapshot func()) {
	for i := range 90 {
		u.texts.Put(fmt.Sprint("key ", i%70), item{i, []int{i, -i}})
		if u.ids.Put(int32(i-70), int64(i)); i%7 == 0 {
			u.texts.Delete(fmt.Sprint("key ", i/2))
		}
		if i == 50 {
			(*keyed.Store)(u.store).RawMaps(true)[1].Clear()
		}
		if i%30 == 29 {
			snapshot()
		}
	}
}

func TestStoredFormats(t *testing.T) {
	latest := filepath.Join("testdata", fmt.Sprintf("manifest%d.gob", stored.Manifest))
	if *record {
		k := newJob(t, withCache(1)).start()
		history(newUser(k.Store, 0), func() { must.Do(t, k.snapshot()) })
		f := must.Get(os.OpenFile(latest, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644))
		must.Do(t, gob.NewEncoder(f).Encode(fixture{k.files, k.chain}))
		must.Do(t, f.Close())
	}
	names := must.Get(filepath.Glob("testdata/*.gob"))
	if !slices.Contains(names, latest) {
		t.Errorf("%s is missing: run this test with -record", latest)
	}
	for _, name := range names {
		var old fixture
		f := must.Get(os.Open(name))
		must.Do(t, gob.NewDecoder(f).Decode(&old))
		must.Do(t, f.Close())
		k := newJob(t, withCache(1)).start()
		k.files, k.chain = old.Files, old.Chain
		got, want := newUser(k.Store, 0), newUser(state.NewStore(), 0)
		must.Do(t, k.restore())
		history(want, func() {})
		got.all()
		if want.all(); !slices.Equal(got.seen, want.seen) || got.store.Len() != want.store.Len() || k.tables.Load() == 0 {
			t.Errorf("%s, with %d tables:\n got %v\nwant %v", name, k.tables.Load(), got.seen, want.seen)
		}
	}
}
