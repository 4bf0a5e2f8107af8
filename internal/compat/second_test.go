package compat

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/testkit/must"
)

// What release 0.2 has drained goes on from its log, and so does what it left on disk, with standbys.
func TestFormat6GoesOn(t *testing.T) {
	for fixture, name := range map[string]string{"routes" + savedSuffix: "routes-backtrack", "folds_on_disk-backtrack": "folds_on_disk-backtrack"} {
		t.Run(fixture, func(t *testing.T) {
			t.Chdir(unpack(t, must.Get(os.ReadFile(fixturePath(6, fixture)))))
			goOn(t, must.Get(scenario.Named(name)), false)
		})
	}
}

// A job whose sink cannot tell how far it has written keeps the earlier routing until its next drain.
func TestSwitchWaitsForUnsureSink(t *testing.T) {
	s := must.Get(scenario.Named("identified-backtrack"))
	for _, format := range []int{1, 6} {
		t.Run(fmt.Sprint("format", format), func(t *testing.T) {
			t.Chdir(unpack(t, must.Get(os.ReadFile(fixturePath(format, s.Name())))))
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			drain := make(chan struct{})
			var passed atomic.Int32
			e := &scenario.Env{Pauses: true, Read: func(_ string, n int64) { // without end
				if n/2 == scenario.Size/2 && passed.Add(1) == 2 {
					close(drain)
				}
			}}
			now, idle := make(chan struct{}), &scenario.Env{Pauses: true, Read: func(string, int64) {}}
			close(now)
			if _, err := askback.Run(ctx, s.Build(idle), append(s.Options(idle), askback.WithDrain(now, 0))...); !errors.Is(err, askback.ErrNotDrained) {
				t.Fatalf("a drain before the job has run: %v", err)
			}
			var log strings.Builder
			must.Get(askback.Run(ctx, s.Build(e), append(s.Options(e), askback.WithDrain(drain, 0), askback.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))...))
			if _, then, _ := strings.Cut(log.String(), "until the next drain"); !strings.Contains(then, "and upgraded") || strings.Contains(then, "not saved") {
				t.Errorf("want a warning, and then the upgrade:\n%s", &log)
			}
			times := map[string]int{}
			for _, line := range must.Get(s.Got(e)) {
				times[scenario.Unstamped(line)]++
			}
			for _, line := range s.Want(scenario.Size) {
				if times[line] != 1 {
					t.Fatalf("line %s is there %d times", line, times[line])
				}
			}
		})
	}
}

// goOn runs the job of the working directory to its end, with standbys.
func goOn(t *testing.T, s scenario.Scenario, pauses bool) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	e := &scenario.Env{Size: scenario.Size, Pauses: pauses, Read: func(source string, n int64) {
		if n == 0 {
			t.Errorf("source %s has begun anew", source)
		}
	}}
	report, err := askback.Run(ctx, s.Build(e).Builder().Standby(), s.Options(e)...)
	if must.Do(t, err); report.Moved {
		t.Error("the state has moved to another log")
	}
	compareResult(t, s, e)
}
