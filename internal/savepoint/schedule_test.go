package savepoint

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/askback/askback/internal/testkit/must"
)

// A schedule survives a failure, and removes no backup for it. It removes only its own older files.
func TestSchedule(t *testing.T) { runSchedule(t) }

func TestDirectoryThatCannotBeSynced(t *testing.T) {
	answer := syscall.EINVAL
	defer func() { fsync = (*os.File).Sync }()
	fsync = func(f *os.File) error {
		if must.Get(f.Stat()).IsDir() {
			return &os.PathError{Op: "sync", Path: f.Name(), Err: answer}
		}
		return nil
	}
	runSchedule(t)
	answer = syscall.EIO
	if _, err := File(filepath.Join(t.TempDir(), "f")).Write(t.Context(), smallSavepoint()); !errors.Is(err, answer) {
		t.Errorf("a fault of the disk gives %v", err)
	}
}

func runSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // it is midnight of 1 January 2000
		dir := t.TempDir()
		foreign := []string{
			"notes", "words.savepoint", "words-2-19990101T000000.000Z.savepoint", "other-19990101T000000.000Z.savepoint",
			"19990101T000000.000Z.savepoint", "words-19990101T000000.000Z.savepoint.copy", "words-20300101T000000.000Z.savepoint",
		}
		const old, part = "words-19990101T000000.000Z.savepoint", ".words-19990102T000000.000Z.savepoint.part-1"
		for _, name := range append([]string{old, part}, foreign...) {
			must.Get(File(filepath.Join(dir, name)).Write(t.Context(), smallSavepoint()))
		}
		const other, unreadable = "words-19970101T000000.000Z.savepoint", "words-19980101T000000.000Z.savepoint"
		var blocks listed
		m := twoSteps()
		m.History = "another"
		NewWriter(m, Options{Task: "a.0", Tasks: 1, Put: func(b []byte) { blocks = append(blocks, b) }}).End(m)
		must.Get(File(filepath.Join(dir, other)).Write(t.Context(), blocks))
		must.Do(t, os.WriteFile(filepath.Join(dir, unreadable), nil, 0o600))
		foreign = append(foreign, other, unreadable)
		own := func() (names []string) {
			all, _ := os.ReadDir(dir)
			for _, e := range all {
				if !slices.Contains(foreign, e.Name()) {
					names = append(names, e.Name())
				}
			}
			if len(all)-len(names) != len(foreign) {
				t.Errorf("files of others are gone: %v is left", all)
			}
			return names
		}
		at := func(clock string) string { return "words-20000101T" + clock + "00.000Z.savepoint" }
		want := [][]string{{old}, {old, at("0001")}, {at("0001"), at("0101")}, {at("0001"), at("0101")}, {at("0101"), at("0202")}}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		turn, began := 0, time.Now()
		s := Schedule{Dir: dir, Name: "words", Every: time.Hour, Keep: 2}
		s.Take = func(ctx context.Context, f File) error {
			if slices.Contains(own(), part) {
				t.Error("what a killed process has left may take the room of this file")
			}
			if turn%3 == 0 {
				return errors.New("no nimbus")
			}
			_, err := f.Write(ctx, smallSavepoint())
			return err
		}
		s.Report = func(is Turn) error {
			if got := own(); !slices.Equal(got, want[turn]) || (is.Err != nil) != (turn%3 == 0) || is.Stuck != nil {
				t.Errorf("turn %d: %+v leaves %v, want %v", turn, is, got, want[turn])
			}
			if turn++; turn == len(want) {
				stop()
			}
			return nil
		}
		if err := s.Run(ctx); err != nil || time.Since(began) != 122*time.Minute {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
