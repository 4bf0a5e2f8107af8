package sim

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// Bugs of keyed state in files.
const (
	FileMistaken Bug = "file_mistaken" // with a file, the next one is removed too
	FilesKept    Bug = "files_kept"    // no file is removed
)

// WithFiles returns the scenario with keyed state in tiny files: from the first snapshot on, or when it has grown.
func (s Scenario) WithFiles() Scenario {
	r := rand.New(rand.NewPCG(s.Seed, 71))
	s.Settings.FileSize = 100 << r.IntN(7)
	s.Settings.MaxRecord <<= r.IntN(6) // else few snapshots are complete before the next fault
	s.Settings.LargeState = []int{1, 1, 1, 1000 + r.IntN(8000)}[r.IntN(4)]
	s.Steps *= 2 // files take some
	return s
}

type file struct {
	era int
	changelog.Upload
}

// StoreFile implements task.FileEnv.
func (in *instance) StoreFile(era int, up changelog.Upload) {
	in.w.log(line{what: "store", who: in.task.Alias, inc: in.inc, a: uint64(up.Size), note: "file " + up.ID.String()})
	in.w.writes(in)
	if in.box.file != nil && in.box.file.era == era {
		in.w.violate("I9", "%v stores a file while another one waits", in.task.Alias)
	}
	in.box.file = &file{era, up}
}

// keyedOf returns the keyed part of a snapshot.
func keyedOf(snapshot []byte) []byte {
	_, rest := cut(snapshot)
	_, keyed := cut(rest)
	return keyed
}

// filesOf returns those that a history lists.
func (w *World) filesOf(t *topology.Task, h *checkpoint.History) []changelog.File {
	if h == nil || len(h.Chain) == 0 || !changelog.Is(keyedOf(h.Chain[0])) {
		return nil
	}
	var keyed [][]byte
	for _, snapshot := range h.Chain {
		keyed = append(keyed, keyedOf(snapshot))
	}
	m, err := changelog.Read(keyed)
	if err != nil {
		w.violate("I14", "%v: %v", t.Alias, err)
		return nil
	}
	return m.Files()
}

// checkFiles checks that the log has all files of a history, whatever it has lost at its end (I14).
func (w *World) checkFiles(t *topology.Task, h *checkpoint.History) {
	if m := &w.memory[t.Number]; m.damaged || m.spoilt {
		return
	}
	files, entries := w.filesOf(t, h), map[msgid.Alias][]checkpoint.Entry{}
	for _, f := range files {
		alias := checkpoint.FileAlias(t.Alias, f.ID)
		entries[alias] = w.store.Entries(alias)
	}
	ctx := context.Background()
	copied := must(checkpoint.Peek(ctx, memlog.Of(entries, checkpoint.End), t.Alias, checkpoint.Options{}))
	from := changelog.Source{Fetch: func(f changelog.File, to io.Writer) error { return copied.Fetch(ctx, f, to) }}
	for _, f := range files {
		if err := from.Copy(f, io.Discard); err != nil {
			w.violate("I14", "%v has a snapshot without its file: %v", t.Alias, err)
		}
	}
}

// judgeFiles lets each task purge all that it can. Then the log must have the files of its oldest and its newest
// snapshot, and none that no snapshot can need (I14).
func (w *World) judgeFiles() {
	if w.scenario.Settings.FileSize == 0 {
		return
	}
	ctx := context.Background()
	for _, s := range w.slots {
		t, in := s.task, s.current
		if in.writer == nil {
			continue
		}
		for range 40 + len(w.store.FilesOf(t.Alias)) {
			_ = in.log.Purge(ctx)
		}
		w.checkFiles(t, w.past(t).history)
		if w.damaged || in.log.Kept() == 0 { // it has had no occasion to remove any
			continue
		}
		log := w.logOf(t)
		oldest := must(checkpoint.Peek(ctx, log, t.Alias, checkpoint.Options{Until: must(checkpoint.Reach(ctx, log, t.Alias, true))}))
		if w.strategy.Base == nil { // else it may be one that was never accepted
			w.checkFiles(t, oldest)
		}
		needs, _ := changelog.NeedsOf(keyedOf(oldest.Chain[0]))
		for _, id := range w.store.FilesOf(t.Alias) {
			late := id.Incarnation != uint32(in.inc) && w.store.Entries(checkpoint.FileAlias(t.Alias, id))[0].Pos > in.begin
			if !needs.Has(id) && !late { // that of a zombie may have come after the last purge
				w.violate("I14", "%v keeps file %v, which no snapshot needs", t.Alias, id)
			}
		}
	}
}

// damageFile flips a bit in a file of a task, now and then, and reports whether it did.
func (w *World) damageFile(t *topology.Task) bool {
	ids := w.store.FilesOf(t.Alias)
	if len(ids) == 0 || w.chance(2) {
		return false
	}
	id := ids[w.rand.IntN(len(ids))]
	entries := w.store.Entries(checkpoint.FileAlias(t.Alias, id))
	e := entries[w.rand.IntN(len(entries))]
	w.memory[t.Number].spoilt = true
	w.lose("damage", func() string {
		w.store.Corrupt(e.Pos, w.rand.IntN(len(e.Data)), 1<<w.rand.IntN(8))
		return fmt.Sprintf("file %v of %v:", id, t.Alias)
	})
	return true
}
