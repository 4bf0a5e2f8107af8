//go:build !format1 && !format2 && !format3 && !format4

package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"sync"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/compat/scenario"
)

func init() {
	from := flag.String("from", "", "with -drain: begin from this savepoint instead, and be killed at the first output")
	pauses := flag.Bool("pauses", false, "with -drain: the sources pause, so only such sources can begin from the savepoint")
	runDrained = func(e *scenario.Env, name string) error {
		s, err := scenario.Named(name)
		if err != nil {
			return err
		}
		drain := make(chan struct{})
		begin := sync.OnceFunc(func() { close(drain) })
		e.Pauses = *pauses // a wrapper would hide the position of its source
		e.Read = func(_ string, n int64) {
			if time.Sleep(time.Millisecond); n >= e.Size/4 {
				begin()
			}
		}
		if *from != "" {
			return runBegun(s, e, *from)
		}
		if s.Prepare != nil {
			if err := s.Prepare(e); err != nil {
				return err
			}
		}
		if e.Fails = s.Fails; s.Fails {
			if _, err := askback.Run(context.Background(), s.Build(e), s.Options(e)...); err == nil {
				return errors.New("the run has not failed")
			}
			return nil
		}
		r, err := askback.Run(context.Background(), s.Build(e), append(s.Options(e), askback.WithDrain(drain, 0))...)
		if err == nil && !r.Drained {
			return errors.New("the run ended before it was drained")
		}
		return err
	}
}

// runBegun returns only if the process was not killed, which it is before a snapshot is due.
func runBegun(s scenario.Scenario, e *scenario.Env, file string) error {
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		return err
	}
	e.Read = func(string, int64) { time.Sleep(5 * time.Millisecond) }
	counts := map[uint64]bool{} // of the sink, which takes only its first frame on probation
	kill := askback.OnProgress(func(p askback.Progress) {
		if counts[p.Tasks[len(p.Tasks)-1].Counts.Consumed] = true; len(counts) > 3 {
			_ = self.Kill() // if it fails, the run ends and says so
		}
	})
	_, err = askback.Run(context.Background(), s.Build(e), append(s.Options(e), askback.WithSavepoint(file), askback.WithSnapshotEvery(time.Hour), kill)...)
	return errors.Join(errors.New("the run ended before it was killed"), err)
}
