package checkpointtest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// A keeper is an incarnation with state in files. Its snapshots are manifests in JSON.
type keeper struct {
	t    testing.TB
	w    *checkpoint.Writer
	h    *checkpoint.History
	next changelog.ID
}

type manifest struct {
	Files []changelog.File
	Next  changelog.ID
}

func needsOf(snapshot []byte) (changelog.Needs, bool) {
	var m manifest
	err := json.Unmarshal(snapshot, &m)
	needs := changelog.Needs{Files: map[changelog.ID]bool{}, From: m.Next}
	for _, f := range m.Files {
		needs.Files[f.ID] = true
	}
	return needs, err == nil
}

func openKeeper(t testing.TB, log checkpoint.Log, alias msgid.Alias, opt checkpoint.Options) *keeper {
	t.Helper()
	opt.Needs = needsOf
	w, h := mustOpenAs(t, log, alias, opt)
	return &keeper{t, w, h, changelog.ID{Incarnation: uint32(h.Incarnation), Writer: h.Writer, Number: 1}}
}

// file makes the next file.
func (k *keeper) file(size int) changelog.Upload {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(k.next.Number), byte(k.next.Incarnation)}).Read(data)
	up := changelog.InMemory(data)
	up.ID = k.next
	k.next.Number++
	return up
}

func (k *keeper) finish(u *checkpoint.FileUpload) (err error) {
	for done := false; !done && err == nil; {
		done, err = u.Step(limited(k.t))
	}
	return err
}

func (k *keeper) store(size int) changelog.File {
	k.t.Helper()
	up := k.file(size)
	must.Do(k.t, k.finish(k.w.BeginFile(up)))
	return up.File
}

// commit stores a snapshot, and purges.
func (k *keeper) commit(full bool, files ...changelog.File) {
	k.t.Helper()
	text, _ := json.Marshal(manifest{files, k.next})
	mustUpload(k.t, k.w, full, string(text))
	must.Do(k.t, k.w.Purge(limited(k.t)))
}

// fetch reads a file, and checks its sum.
func (k *keeper) fetch(f changelog.File) error {
	return changelog.Source{Fetch: func(f changelog.File, w io.Writer) error { return k.h.Fetch(limited(k.t), f, w) }}.Copy(f, io.Discard)
}

func wantError(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("error %v, want %v", err, want)
	}
}

// errorOf returns the error of a call with two results.
func errorOf[V any](_ V, err error) error { return err }

func wantFiles(t testing.TB, log checkpoint.Log, want ...changelog.File) {
	t.Helper()
	got, err := log.Files(limited(t), count3)
	if err != nil || len(got) != len(want) || slices.ContainsFunc(want, func(f changelog.File) bool { return !slices.Contains(got, f.ID) }) {
		t.Fatalf("files %v, %v; want %v", got, err, want)
	}
}

func fileSizes(t *testing.T, s Subject) {
	openKeeper(t, s.Log, msgid.Alias{Operator: "count", Index: 33}, small).store(1)
	k := openKeeper(t, s.Log, count3, small)
	files := []changelog.File{k.store(0), k.store(1), k.store(192), k.store(193), k.store(32 * 192)}
	mustRecord(t, k.w, "1")
	k = openKeeper(t, s.Log, count3, checkpoint.Options{})
	wantHistory(t, k.h, nil, []string{"1"})
	files = append(files, k.store(6<<20))
	var all sync.WaitGroup
	for _, f := range files {
		all.Go(func() {
			if err := k.fetch(f); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	wantFiles(t, s, files...)
}

// Each append of a file meets each fate: two chunks, the note and the seal.
func fileLostAnswers(t *testing.T, s Subject) {
	log := &Flaky{Log: s.Log}
	for _, opt := range []checkpoint.Options{small, once} {
		k := openKeeper(t, log, count3, opt)
		for at := range 4 {
			for _, fate := range []Fate{Lost, Dropped, Late, Full} {
				log.Fates = append(make([]Fate, at), fate)
				up := k.file(300)
				u := k.w.BeginFile(up)
				err := k.finish(u)
				if errors.Is(err, checkpoint.ErrUnknown) || errors.Is(err, checkpoint.ErrFull) {
					mustRecord(t, k.w, "between")
					err = k.finish(u)
				}
				if err = errors.Join(err, k.fetch(up.File)); err != nil || len(log.Fates) > 0 {
					t.Fatalf("fate %d of append %d: %v", fate, at, err)
				}
			}
		}
	}
}

func fileLocalFaults(t *testing.T, s Subject) {
	k := openKeeper(t, s.Log, count3, small)
	for _, spoil := range []func(*changelog.Upload){
		func(up *changelog.Upload) { up.Size++ },
		func(up *changelog.Upload) { up.Size-- },
		func(up *changelog.Upload) { up.Sum++ },
		func(up *changelog.Upload) { up.Open = func() (io.ReadCloser, error) { return nil, io.ErrClosedPipe } },
	} {
		up := k.file(500)
		spoil(&up)
		u := k.w.BeginFile(up)
		wantError(t, k.finish(u), changelog.ErrLocal)
		wantError(t, k.finish(u), changelog.ErrLocal)
		u.Close()
		wantError(t, k.finish(u), checkpoint.ErrAbandoned)
		wantError(t, k.fetch(up.File), checkpoint.ErrDamaged)
	}
}

func fetchFaults(t *testing.T, s Subject) {
	log := &Flaky{Log: s.Log}
	k := openKeeper(t, log, count3, small)
	f := k.store(2000)
	log.halts, log.Deaf = true, 2
	must.Do(t, k.fetch(f))

	log.halts = false
	r, closed := io.Pipe()
	r.CloseWithError(checkpoint.ErrUnknown) // no reason to try again
	if err := k.h.Fetch(limited(t), f, closed); err != checkpoint.ErrUnknown {
		t.Fatalf("%v, want the error of the writer", err)
	}
	log.Damage = map[checkpoint.Pos]int{k.w.Last() - 3: 1 << 20}
	wantError(t, k.h.Fetch(limited(t), f, new(bytes.Buffer)), checkpoint.ErrDamaged)
	mustOpen(t, s.Log)
	wantError(t, k.fetch(f), checkpoint.ErrFenced)
}

func fileOfZombie(t *testing.T, s Subject) {
	k := openKeeper(t, s.Log, count3, small)
	successor := openKeeper(t, s.Log, count3, small)
	wantError(t, k.finish(k.w.BeginFile(k.file(1))), checkpoint.ErrFenced)
	large := k.file(100 * 192)
	wantError(t, k.finish(k.w.BeginFile(large)), checkpoint.ErrFenced)
	wantError(t, successor.fetch(large.File), checkpoint.ErrDamaged) // it has stopped before the end
}

func fileVanished(t *testing.T, s Subject) {
	s.needVanish(t)
	k := openKeeper(t, s.Log, count3, small)
	f := k.store(1)
	u := k.w.BeginFile(k.file(500))
	_, err := u.Step(limited(t))
	must.Do(t, err)
	s.Vanish()
	wantError(t, k.finish(u), checkpoint.ErrGone)
	must.Do(t, s.Reopen(limited(t)))
	wantError(t, k.finish(u), checkpoint.ErrWentBack)
	wantError(t, k.fetch(f), checkpoint.ErrWentBack)
	must.Do(t, k.w.Rebegin(limited(t)))
	wantError(t, k.finish(u), checkpoint.ErrAbandoned)
	wantFiles(t, s, k.store(500))
}

func filesRemoved(t *testing.T, s Subject) {
	k := openKeeper(t, &Flaky{Log: s.Log}, count3, small)
	a, b := k.store(1), k.store(1)
	k.commit(true, a, b)
	c := k.store(1)
	k.commit(false, c)
	d := k.store(1)
	k.commit(true, b, d)
	wantFiles(t, s, a, b, c, d) // for the older of two chains
	e := k.store(1)
	k.commit(true, d)
	wantFiles(t, s, b, d, e)
}

// No incarnation lives until a snapshot that it knows is synced.
func filesAfterRestarts(t *testing.T, s Subject) {
	log := lagging{&Flaky{Log: s.Log, safe: checkpoint.End}}
	kept := openKeeper(t, log, count3, small)
	first := kept.store(1)
	kept.commit(true, first)
	for range 30 {
		k := openKeeper(t, log, count3, small)
		k.commit(true, first, k.store(1))
		k.store(1)
		must.Do(t, k.fetch(first))
	}
	if files, err := s.Files(limited(t), count3); err != nil || len(files) > 25 {
		t.Fatalf("%d of 61 files are left: %v", len(files), err)
	}
}

type lagging struct{ *Flaky }

func (lagging) Synced(context.Context, msgid.Alias, checkpoint.Pos) (bool, error) { return false, nil }

// A full log gets the room of files that no snapshot lists. A snapshot that is not accepted now may yet be.
func orphans(t *testing.T, s Subject) {
	k := openKeeper(t, s.Log, count3, small)
	a := k.store(1)
	k.commit(true, a)
	b, orphan := k.store(1), k.store(1)
	k.commit(false, b)

	flaky, opt := &Flaky{Log: s.Log}, small
	opt.Accept = func([]byte) bool { return false }
	k = openKeeper(t, flaky, count3, opt)
	own := k.store(1)
	fill := func() {
		flaky.Fates = []Fate{Full}
		wantError(t, k.w.Append(limited(t), nil), checkpoint.ErrFull)
		must.Do(t, k.w.Purge(limited(t)))
	}
	fill()
	wantFiles(t, s, a, b, orphan, own) // a power cut may let the first incarnation go on
	flaky.safe = checkpoint.End
	fill()
	wantFiles(t, s, a, b, own)
}
