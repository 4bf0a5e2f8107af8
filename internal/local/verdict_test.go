package local_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// rejectNine runs the numbers below 10, raised by shift, into a sink that makes a dead letter of a nine. Unless the
// run is the last, it is killed at that letter, and has no snapshot.
func rejectNine(t *testing.T, dir string, shift int64, last bool, options ...askback.Option) error {
	ctx, kill := context.WithTimeout(t.Context(), time.Minute)
	defer kill()
	top := stream.New("nines")
	raise := func(v int64) int64 { return v + shift }
	raised := stream.Map(stream.From(top, "in", upTo{n: 10, last: last}), "raise", raise)
	dead := stream.To(raised, "out", tickedSink[int64]{write: func(v int64) error {
		if v == 9 {
			return errors.New("a nine")
		}
		return nil
	}}).DeadLetters()
	stream.To(dead.Rebalance(), "lost", tickedSink[stream.Dead[int64]]{write: func(d stream.Dead[int64]) error {
		if !strings.HasSuffix(d.Reason, "a nine") || !utf8.ValidString(d.Reason) {
			t.Errorf("the reason is %q", d.Reason)
		}
		if !last {
			kill()
		}
		return nil
	}})
	return runWithoutSnapshots(ctx, top, dir, options...)
}

func runWithoutSnapshots(ctx context.Context, top *stream.Topology, dir string, options ...askback.Option) error {
	_, err := askback.Run(ctx, top, append(options, askback.WithDir(dir), askback.WithSnapshotEvery(time.Hour))...)
	return err
}

// The log says that the tenth tuple was given up, and a changed function makes that another one.
func TestVerdictOnAnotherTuple(t *testing.T) {
	for name, options := range map[string][]askback.Option{"another program": {calledWith("other")}, "the same": nil} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := rejectNine(t, dir, 0, false); !errors.Is(err, context.Canceled) {
				t.Fatal(err)
			}
			says(t, rejectNine(t, dir, 100, true, options...), "is not the one that was given up")
			must.Do(t, rejectNine(t, dir, 0, true))
		})
	}
}

// A step before AssignTime applies its policy inside the operator of its source, which logs the verdict with its reads.
func TestVerdictOfASourceOnAnotherValue(t *testing.T) {
	input := filepath.Join(t.TempDir(), "numbers")
	rest := strings.Repeat("11\n", 1<<20) // keeps the source from its end, where it would store a snapshot
	must.Do(t, os.WriteFile(input, []byte("8\n9\n10\n"+rest), 0o600))
	run := func(dir string, shift int64) error {
		ctx, kill := context.WithTimeout(t.Context(), time.Minute)
		defer kill()
		top := stream.New("nines")
		numbers := stream.From(top, "in", files.Read(format.JSON[int64](), input))
		raised := stream.Map(numbers, "raise", func(v int64) int64 { return v + shift })
		checked := stream.TryMap(raised, "check", func(_ context.Context, v int64) (int64, error) {
			if v == 9 {
				return 0, fmt.Errorf("%d is a nine", v)
			}
			return v, nil
		}).Drop()
		timed := stream.AssignTime(checked, "clock", func(v int64) time.Time { return time.Unix(1.7e9+v, 0) }, 0)
		stream.To(timed.Rebalance(), "out", tickedSink[int64]{write: func(v int64) error {
			if v >= 10+shift {
				kill()
			}
			return nil
		}})
		return runWithoutSnapshots(ctx, top, dir)
	}
	dir := t.TempDir()
	if err := run(dir, 0); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	says(t, run(dir, 100), "is not the one that was given up")
	if err := run(dir, 0); !errors.Is(err, context.Canceled) {
		t.Errorf("the earlier function does not resume: %v", err)
	}
}
