// Package deploy has a job in versions with other functions, and the sequential program that its output
// is compared with. The job is an endless generator, a keyed sum, a window and two file sinks.
package deploy

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/stream"
)

// A Job is one version of the job.
type Job struct {
	Dir     string // of its output
	Version int64  // 1 or 2
	Rate    int    // values a second; 0: as many as it can
	// Pass is called for each value on its way to a sink, and may hold it up. It may be nil.
	Pass func(ctx context.Context, i int64) error
}

// A value is an input with what the first function has made of it.
type value struct{ I, Version, Amount int64 }

type sum struct {
	Last  value
	Total int64
}

// An adder emits the total of its key after each value.
type adder struct{ totals *stream.State[int64, int64] }

func (a *adder) Open(c *stream.Context) (err error) {
	a.totals, err = stream.OpenState[int64, int64](c, "totals")
	return err
}

func (a *adder) Add(_ *stream.Context, v value, out func(sum)) error {
	total := a.totals.At(v.I % keys)
	*total += v.Amount
	out(sum{v, *total})
	return nil
}

const (
	keys   = 8
	window = 1000 // values, and milliseconds
)

func amount(version, i int64) int64 { return i%100*version + 1 }

// kept is the Filter that only version 2 has.
func kept(version, i int64) bool { return version == 1 || i%7 != 0 }

// Topology returns the job. Both of its functions write their version, in tasks of their own.
func (j Job) Topology() *stream.Topology {
	t := stream.New("deploy")
	numbers := stream.Generate(0, func(i int64) int64 { return i })
	if j.Rate > 0 {
		numbers = numbers.Rate(float64(j.Rate))
	}
	values := stream.Map(stream.From(t, "in", numbers), "first", func(i int64) value { return value{i, j.Version, amount(j.Version, i)} })
	if j.Version == 2 {
		values = stream.Filter(values, "some", func(v value) bool { return kept(v.Version, v.I) })
	}
	values = stream.AssignTime(values, "time", func(v value) time.Time { return time.UnixMilli(v.I) }, 0)
	key := func(v value) int64 { return v.I % keys }

	sums := stream.Process("sum", func() *adder { return new(adder) }, stream.OnKeyed(stream.KeyBy(values, key), (*adder).Add)).Parallel(2)
	lines := stream.TryMap(sums, "second", func(ctx context.Context, s sum) (line string, err error) {
		if j.Pass != nil {
			err = j.Pass(ctx, s.Last.I)
		}
		return sumLine(s.Last.I, s.Last.Version, j.Version, s.Total), err
	})
	stream.To(lines.Global(), "out", files.Sink[string](filepath.Join(j.Dir, "sums")))

	windows := stream.Window(stream.KeyBy(values, key), stream.Tumbling(window*time.Millisecond)).DropLate()
	totals := stream.AggregateWindow(windows, "window", stream.Sum(func(v value) int64 { return v.Amount })).Parallel(2)
	texts := stream.Map(totals, "text", func(r stream.Result[int64, int64]) string { return windowLine(r.Start.UnixMilli(), r.Key, r.Value) })
	stream.To(texts.Global(), "windows", files.Sink[string](filepath.Join(j.Dir, "windows")))
	return t
}

func sumLine(i, first, second, total int64) string {
	return fmt.Sprintf("%012d %d %d %d", i, first, second, total)
}

func windowLine(start, key, total int64) string { return fmt.Sprintf("%012d %d %d", start, key, total) }

// Check compares the output of a drained job with that of a sequential program that changes its version where
// the first function did. It returns how often that was.
func Check(dir string) (switches int, err error) {
	sums, err := read(dir, "sums")
	if err != nil {
		return 0, err
	}
	var wantSums, wantWindows []string
	var totals, open [keys]int64
	version, next := int64(1), int64(0)
	for _, line := range sums {
		var i, of int64
		if _, err := fmt.Sscan(strings.TrimLeft(line[:11], "0")+line[11:], &i, &of); err != nil {
			return 0, fmt.Errorf("line %q: %w", line, err)
		}
		if i == next+1 && !kept(max(version, of), next) { // version 2 has read it, before or after a switch
			next++
		}
		if i != next || !kept(of, i) {
			return 0, fmt.Errorf("the line after that of value %d is %q", next-1, line)
		}
		if of != version {
			version, switches = of, switches+1
		}
		if start := (i/window - 1) * window; i%window <= 1 && len(wantWindows) < int(i/window)*keys {
			for key, total := range open {
				wantWindows = append(wantWindows, windowLine(start, int64(key), total))
			}
			open = [keys]int64{}
		}
		totals[i%keys] += amount(version, i)
		open[i%keys] += amount(version, i)
		wantSums, next = append(wantSums, sumLine(i, version, version, totals[i%keys])), i+1
	}
	if err := compare("sums", sums, wantSums); err != nil {
		return 0, err
	}
	windows, err := read(dir, "windows")
	if err != nil {
		return 0, err
	}
	if len(windows) == len(wantWindows)-keys { // the watermark behind the last values comes with the next ones
		wantWindows = wantWindows[:len(windows)]
	}
	return switches, compare("windows", windows, wantWindows)
}

// read returns the committed lines of a sink, sorted.
func read(dir, sink string) (lines []string, err error) {
	parts, err := filepath.Glob(filepath.Join(dir, sink+".*"))
	for _, part := range parts {
		if strings.HasSuffix(part, ".tmp") {
			continue
		}
		text, err := os.ReadFile(part)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			lines = append(lines, strings.TrimSuffix(line, "\n"))
		}
	}
	slices.Sort(lines)
	return lines, err
}

func compare(sink string, got, want []string) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("%s: line %q, want %q", sink, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("%s: %d lines, want %d", sink, len(got), len(want))
	}
	return nil
}
