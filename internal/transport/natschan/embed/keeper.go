package embed

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback/internal/base/filelock"
	"github.com/askback/askback/internal/base/retry"
)

// A StoreError reports that the store takes no writes. The server is up, and starts again by itself when its directory can
// be written to.
type StoreError struct {
	Dir string
	Err error // why: the disk is full, a permission is missing
}

func (e *StoreError) Error() string {
	return fmt.Sprintf("the store of the NATS server in %s takes no writes: %v", e.Dir, e.Err)
}

// Unwrap returns why.
func (e *StoreError) Unwrap() error { return e.Err }

const (
	checkEvery  = 500 * time.Millisecond
	longestWait = 30 * time.Second // between two restarts
	probeSize   = 1 << 20
)

// keep restarts the server when its store has failed and can be written to again. A NATS server never writes again to a
// stream that has met a write error, and answers no publish to it; after a denied permission it ends JetStream as a whole.
func (s *Server) keep(ctx context.Context) {
	restarts := retry.Backoff{Min: checkEvery, Max: longestWait}
	shown := ""
	show := func(err error) {
		text := ""
		if err != nil {
			text = err.Error()
		}
		if s.opts.OnStore != nil && text != shown {
			s.opts.OnStore(err)
		}
		shown = text
	}
	for sound := 0; retry.Sleep(ctx, checkEvery) == nil; {
		failed := s.failure()
		if failed == nil {
			show(nil)
			if sound++; sound == soundChecks {
				restarts.Reset()
			}
			continue
		}
		sound = 0
		if errors.Is(failed, errRemoved) {
			show(&StoreError{s.dir, failed})
			if err := s.remake(); err != nil {
				show(&StoreError{s.dir, err})
				continue
			}
		}
		if err := s.Check(); err != nil {
			show(err)
			continue
		}
		if shown == "" {
			show(&StoreError{s.dir, failed})
		}
		if restarts.Wait(ctx) != nil {
			return
		}
		s.end()
		if err := s.run(); err != nil {
			show(&StoreError{s.dir, err})
		} else if s.failure() == nil {
			show(nil)
		}
	}
}

// soundChecks is how many checks in a row must find the store sound for the next restart to come soon again: a minute.
const soundChecks = 120

// errRemoved: the store was deleted under the server, as cleaners of /tmp do. The server notices nothing for some time, and
// then answers no publish.
var errRemoved = errors.New("its directory was removed")

// removed reports whether the store was deleted.
func (s *Server) removed() bool {
	there, err := os.Stat(s.lock.Name())
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	ours, err := s.lock.Stat()
	return err == nil && !os.SameFile(there, ours)
}

// remake ends the NATS server, and makes the directory of its store again.
func (s *Server) remake() error {
	s.end()
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	l, err := filelock.Try(s.lock.Name(), ErrLocked)
	if err != nil {
		return err
	}
	_ = s.lock.Close() // of a file that is gone
	if s.lock = l; s.temp {
		return nil
	}
	return s.prepareDir()
}

// failure returns why the NATS server has given up its store or a stream of it; nil if it has not.
func (s *Server) failure() error {
	if s.removed() {
		return errRemoved
	}
	n, said := running(s)
	err := Failure(n)
	if errors.Is(err, errEnded) {
		err = fmt.Errorf("%w: %s", err, said.last())
	}
	return err
}

// errEnded: the server has ended JetStream.
var errEnded = errors.New("JetStream has ended")

// Failure returns why a NATS server has given up its store or a stream of it; nil if it has not. Only a restart helps.
func Failure(n *server.Server) error {
	if !n.Running() || !n.JetStreamEnabled() {
		return errEnded
	}
	for _, e := range n.Healthz(&server.HealthzOptions{Details: true}).Errors {
		// A stream that is being made has no write error. In a cluster the metadata may have one, and then no stream is looked
		// at. A full disk also shows as the write error "expected sequence does not match store": a flush has failed, and the
		// store has gone back to what it had written.
		if strings.Contains(e.Error, "write error") {
			return errors.New(e.Error)
		}
	}
	return nil
}

// Check writes a megabyte to the store's directory and removes it. It returns a *StoreError if it cannot.
func (s *Server) Check() error { return Probe(s.dir) }

// Probe is Check of any directory.
func Probe(dir string) error {
	f, err := os.Create(filepath.Join(dir, "askback.probe"))
	if err != nil {
		return &StoreError{dir, err}
	}
	_, err = f.Write(make([]byte, probeSize))
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close(), os.Remove(f.Name())); err != nil {
		return &StoreError{dir, err}
	}
	return nil
}
