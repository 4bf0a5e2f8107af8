package savepoint

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/retry"
)

// A Schedule takes savepoints into a directory, one after the other, and keeps the newest. Its files are called
// "wordcount-20260102T150405.000Z.savepoint".
type Schedule struct {
	Dir   string        // it is made if need be
	Name  string        // of the topology
	Every time.Duration // from the beginning of one to that of the next
	Keep  int           // how many files of this name; 0: all

	// Take writes one savepoint, whole or not at all.
	Take func(context.Context, File) error
	// Report is called after each turn. An error ends the schedule. It may be nil.
	Report func(Turn) error
}

// A Turn is one attempt of a Schedule.
type Turn struct {
	File    File
	Err     error  // why the file was not written; nothing is removed then
	Removed []File // older ones
	Stuck   error  // why some older ones could not be removed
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
		if t.Err = s.Take(ctx, t.File); t.Err == nil {
			t.Removed, t.Stuck = s.prune(filepath.Base(string(t.File)))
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
	all, _ := os.ReadDir(s.Dir) // by name, and so by time
	for _, file := range all {
		if at, own := s.takenAt(file.Name()); own && !at.After(time.Now()) {
			due = at.Add(s.Every)
		}
	}
	return due
}

// prune removes the schedule's own files that are older than the newest one and beyond Keep, and what a process has left
// that was killed while it wrote an older one. Files with later names stay: the clock may have been set back.
func (s *Schedule) prune(newest string) (removed []File, err error) {
	all, err := os.ReadDir(s.Dir) // by name, and so by time
	kept := 1
	for i := len(all) - 1; i >= 0; i-- {
		name, path := all[i].Name(), filepath.Join(s.Dir, all[i].Name())
		whole, _, isPart := strings.Cut(name, partInfix)
		if isPart {
			whole, isPart = strings.CutPrefix(whole, ".")
		}
		switch {
		case !all[i].Type().IsRegular():
		case isPart && s.owns(whole) && whole < newest:
			err = errors.Join(err, os.Remove(path))
		case !s.owns(name) || name >= newest:
		case s.Keep == 0 || kept < s.Keep:
			kept++
		default:
			if failed := os.Remove(path); failed != nil {
				err = errors.Join(err, failed)
			} else {
				removed = append(removed, File(path))
			}
		}
	}
	return removed, err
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
