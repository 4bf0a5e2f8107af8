package savepoint

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/base/retry"
)

// A Schedule takes savepoints into a directory, one after the other, and keeps the newest. Its files are called
// "wordcount-20260102T150405.000Z.savepoint".
type Schedule struct {
	Dir   string        // it is made if need be
	Name  string        // of the topology
	Every time.Duration // from the beginning of one to that of the next
	Keep  int           // how many files of this name and of the present history; 0: all

	// Take writes one savepoint, whole or not at all.
	Take func(context.Context, File) error
	// Report is called after each turn. An error ends the schedule. It may be nil.
	Report func(Turn) error
}

// A Turn is one attempt of a Schedule.
type Turn struct {
	File    File
	Err     error  // why the file was not written; no older one is removed then
	Removed []File // older ones
	Stuck   error  // why some older ones could not be removed
	Others  []File // of other histories, oldest first; only with the first file of a history
	Next    time.Time
}

const (
	stampLayout = "20060102T150405.000Z"
	extension   = ".savepoint"
	// againAfter is when a failed turn is repeated, unless the next one is due before.
	againAfter = time.Minute
)

// Check returns an error, in the words of the flags, unless Every and Keep are valid.
func (s *Schedule) Check() error {
	switch {
	case s.Every <= 0:
		return fmt.Errorf("--every %v: want more than 0, such as 1h", s.Every)
	case s.Keep < 0:
		return fmt.Errorf("--keep %d: want 1 or more, or 0 for all", s.Keep)
	}
	return nil
}

// Run takes a savepoint now and at each interval. It returns nil when ctx has ended.
func (s *Schedule) Run(ctx context.Context) error {
	if err := s.Check(); err != nil {
		return err
	}
	if err := s.MakeDir(); err != nil {
		return err
	}
	for {
		began := time.Now()
		t := Turn{File: File(filepath.Join(s.Dir, s.Name+"-"+began.UTC().Format(stampLayout)+extension)), Next: began.Add(s.Every)}
		t.Stuck = s.removeParts(t.File.name()) // first, since the disk may lack their room
		if t.Err = s.Take(ctx, t.File); t.Err == nil {
			s.prune(&t)
		} else if ctx.Err() != nil {
			return nil
		} else if again := time.Now().Add(againAfter); again.Before(t.Next) {
			t.Next = again
		}
		if s.Report != nil {
			if err := s.Report(t); err != nil {
				return err
			}
		}
		if retry.Sleep(ctx, max(time.Until(t.Next), time.Millisecond)) != nil { // names differ by that
			return nil
		}
	}
}

// MakeDir makes the directory, if need be.
func (s *Schedule) MakeDir() error {
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return fmt.Errorf("make the directory for savepoints: %w", err)
	}
	return nil
}

// Due returns when the newest of its files is an interval old; the zero time if there is none.
func (s *Schedule) Due() (due time.Time) {
	for _, f := range s.Files() {
		if at, _ := s.takenAt(f.name()); !at.After(time.Now()) {
			due = at.Add(s.Every)
		}
	}
	return due
}

// Last returns when the newest file of a history was taken; the zero time if there is none.
func (s *Schedule) Last(history string) time.Time {
	for _, f := range slices.Backward(s.Files()) {
		if at, _ := s.takenAt(f.name()); !at.After(time.Now()) && f.isOf(history) {
			return at
		}
	}
	return time.Time{}
}

// Files returns those that have the schedule's names, of any history, oldest first.
func (s *Schedule) Files() (files []File) {
	all, _ := os.ReadDir(s.Dir) // by name, and so by time
	for _, e := range all {
		if e.Type().IsRegular() && s.owns(e.Name()) {
			files = append(files, File(filepath.Join(s.Dir, e.Name())))
		}
	}
	return files
}

// prune removes the files of a turn's history that are older than its own and beyond Keep. Files
// with later names stay: the clock may have been set back. So do those that cannot be read.
func (s *Schedule) prune(t *Turn) {
	history, err := t.File.history()
	if t.Stuck = errors.Join(t.Stuck, err); err != nil {
		return
	}
	var others []File
	own := 1
	for _, f := range slices.Backward(s.Files()) {
		if f >= t.File {
			continue
		}
		if !f.isOf(history) {
			others = append(others, f)
		} else if own++; s.Keep == 0 {
			return
		} else if own > s.Keep {
			t.remove(f)
		}
	}
	if slices.Reverse(others); own == 1 {
		t.Others = others
	}
}

func (t *Turn) remove(f File) {
	if err := os.Remove(string(f)); err != nil {
		t.Stuck = errors.Join(t.Stuck, err)
	} else {
		t.Removed = append(t.Removed, f)
	}
}

// removeParts removes what a process has left that was killed while it wrote an older file.
func (s *Schedule) removeParts(newest string) error {
	all, err := os.ReadDir(s.Dir)
	for _, e := range all {
		whole, _, isPart := strings.Cut(e.Name(), partInfix)
		whole, hidden := strings.CutPrefix(whole, ".")
		if isPart && hidden && e.Type().IsRegular() && s.owns(whole) && whole < newest {
			err = errors.Join(err, os.Remove(filepath.Join(s.Dir, e.Name())))
		}
	}
	return err
}

// OthersText describes Turn.Others, which are not none.
func OthersText(others []File) string {
	return fmt.Sprintf("the schedule never removes the %s of another history, up to %s", numeral.Plural(len(others), "backup"), others[len(others)-1])
}

// owns reports whether the schedule could have given a file that name.
func (s *Schedule) owns(name string) bool {
	_, own := s.takenAt(name)
	return own
}

func (s *Schedule) takenAt(name string) (at time.Time, own bool) {
	stamp := strings.TrimSuffix(strings.TrimPrefix(name, s.Name+"-"), extension)
	at, err := time.Parse(stampLayout, stamp)
	return at, err == nil && name == s.Name+"-"+at.Format(stampLayout)+extension
}
