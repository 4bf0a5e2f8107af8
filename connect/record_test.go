package connect_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A second has no valid time if it is 0, and no encoding if it is 13.
type second int64

func (s second) time() time.Time {
	if s == 0 {
		return time.Time{}
	}
	return tick{N: int64(s)}.time()
}

func (s second) MarshalText() ([]byte, error) {
	if s == 13 {
		return nil, errors.New("unlucky")
	}
	return strconv.AppendInt(nil, int64(s), 10), nil
}

func (s *second) UnmarshalText(b []byte) error {
	n, err := strconv.ParseInt(string(b), 10, 64)
	*s = second(n)
	return err
}

// secondsIn returns a source of the files a, b and so on, with a line for each word of a text.
func secondsIn(t *testing.T, texts ...string) stream.Source[second] {
	dir := t.TempDir()
	for i, text := range texts {
		must.Do(t, os.WriteFile(filepath.Join(dir, string(rune('a'+i))), []byte(strings.ReplaceAll(text, " ", "\n")), 0o600))
	}
	return files.Read(format.Func(func(b []byte) (s second, err error) { err = s.UnmarshalText(b); return s, err }, nil), filepath.Join(dir, "*"))
}

func perMinute(timed stream.Stream[second]) stream.Stream[string] {
	counts := stream.WindowAll(timed, stream.Tumbling(time.Minute)).DropLate().Count("count")
	return stream.Map(counts, "text", func(r stream.Result[struct{}, int64]) string { return fmt.Sprint(r.Start.UTC().Minute(), "=", r.Value) })
}

// lettersOf returns the dead letters of a step as texts. They pass a channel first.
func lettersOf[T any](of stream.Stream[second], name, verb string) stream.Stream[string] {
	return stream.Map(stream.DeadLetters[T](of).Rebalance(), name, func(d stream.Dead[T]) string {
		return fmt.Sprintf("%s %s "+verb, name, filepath.Base(d.ID), d.Value)
	})
}

func sameTexts(t testing.TB, got []string, want ...string) {
	t.Helper()
	if got, want := slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)); !slices.Equal(got, want) {
		t.Errorf("\n got %.2000s\nwant %.2000s", strings.Join(got, "|"), strings.Join(want, "|"))
	}
}

func TestPoliciesBeforeEventTime(t *testing.T) {
	t.Parallel()
	type texts = stream.Stream[string]
	type seconds = stream.Stream[second]
	assign := func(in seconds) seconds { return stream.AssignTime(in, "time", second.time, 0) }
	source := secondsIn(t, "1 0 013 61 130 190", "2 0 62") // one watermark for both would make b late
	for name, c := range map[string]struct {
		declare       func(seconds) texts
		dropped, dead uint64
		letters       []string
	}{
		"source drops": {func(in seconds) texts { return perMinute(assign(in.Drop())) }, 3, 0, nil},
		"emitted as rows": {func(in seconds) texts {
			return perMinute(stream.Filter(assign(in.Drop()).Broadcast(), "all", func(second) bool { return true }))
		}, 3, 0, nil},
		"step drops": {func(in seconds) texts { return perMinute(assign(in).Drop()) }, 3, 0, nil},
		"a letter that cannot be sent": {func(in seconds) texts {
			timed := assign(in)
			return stream.Merge(perMinute(timed), lettersOf[second](timed, "value", "%d"), lettersOf[[]byte](in, "raw", "%s"))
		}, 0, 3, []string{"value a:2 0", "raw a:3 013", "value b:2 0"}},
		"another branch gets all": {func(in seconds) texts {
			counts := perMinute(assign(in.Drop()))
			zeros := stream.Filter(in, "zeros", func(s second) bool { return s == 0 })
			return stream.Merge(counts, stream.Map(zeros, "zero", func(second) string { return "zero" }))
		}, 3, 0, []string{"zero", "zero"}},
		"output is taken back, and a replay does not judge anew": {func(in seconds) texts {
			calls := 0
			valid := stream.TryFlatMap(in, "valid", func(_ context.Context, s second, out func(second)) error {
				if out(max(s, 1)); s != 0 {
					return nil
				}
				calls++
				return fmt.Errorf("call %d", calls)
			})
			return stream.Merge(perMinute(assign(valid).Drop()), lettersOf[second](valid, "value", "%d"))
		}, 1, 2, []string{"value a:2 0", "value b:2 0"}},
	} {
		t.Run(name, func(t *testing.T) {
			streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
				out := streamtest.Out(h, "out", c.declare(stream.From(h.Topology(), "in", source)))
				h.Finish()
				sameTexts(t, out.Values(), append([]string{"0=2", "1=2", "2=1", "3=1"}, c.letters...)...)
				if h.Dropped() != c.dropped || h.Dead() != c.dead {
					t.Errorf("%d dropped and %d dead, want %d and %d", h.Dropped(), h.Dead(), c.dropped, c.dead)
				}
			})
		})
	}
}

func TestFailureNamesItsRecord(t *testing.T) {
	failing := func(in stream.Stream[second], err error) stream.Stream[second] {
		return stream.TryMap(in, "valid", func(context.Context, second) (second, error) { return 0, err })
	}
	for want, before := range map[string]func(stream.Stream[second]) stream.Stream[second]{
		"a:2: event time is the zero": func(in stream.Stream[second]) stream.Stream[second] { return in },
		"a:3: tuple: ": func(in stream.Stream[second]) stream.Stream[second] {
			return stream.Filter(in, "some", func(s second) bool { return s != 0 })
		},
		"a:1: not the source's": func(in stream.Stream[second]) stream.Stream[second] {
			return failing(in.Drop(), errors.New("not the source's"))
		},
		"a:1: for good": func(in stream.Stream[second]) stream.Stream[second] {
			return failing(in, bolt.Permanent(errors.New("for good"))).Drop()
		},
	} {
		h := streamtest.New(t)
		perMinute(stream.AssignTime(before(stream.From(h.Topology(), "in", secondsIn(t, "1 0 13"))), "time", second.time, 0))
		if err := h.TryFinish(); !errors.As(err, new(*bolt.TupleError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// Drop can be added to a failed job. Steps with a policy elsewhere stay operators of their own.
func TestPlansOfPolicies(t *testing.T) {
	plan := func(declare func(in stream.Stream[tick])) (version string, operators int) {
		top := stream.New("plan")
		declare(stream.From(top, "in", newBoard().source()))
		p := must.Get(top.Builder().Build())
		return fmt.Sprint(p.Version), len(p.Operators)
	}
	assign := func(in stream.Stream[tick]) stream.Stream[tick] { return stream.AssignTime(in, "time", tick.time, 0) }
	dropping := func(in stream.Stream[tick]) stream.Stream[tick] {
		return stream.Filter(in, "valid", func(tick) bool { return true }).Drop()
	}
	without, _ := plan(func(in stream.Stream[tick]) { assign(in) })
	if with, _ := plan(func(in stream.Stream[tick]) { assign(dropping(in)).Drop() }); with != without {
		t.Errorf("version %s, and %s without Drop", with, without)
	}
	for name, declare := range map[string]func(stream.Stream[tick]){
		"behind":   func(in stream.Stream[tick]) { dropping(assign(in)) },
		"beside":   func(in stream.Stream[tick]) { dropping(in); assign(in) },
		"isolated": func(in stream.Stream[tick]) { assign(in.Isolate()).Drop() },
	} {
		if _, n := plan(declare); n != 2 {
			t.Errorf("%s: %d operators", name, n)
		}
	}
}

func TestLetterOfAValueWithoutItsRecord(t *testing.T) {
	b, h := newBoard("a"), streamtest.New(t)
	b.add("a", 7)
	b.final = true
	in := stream.From(h.Topology(), "in", b.source())
	stream.AssignTime(in, "time", func(tick) time.Time { return time.Time{} }, 0)
	out := streamtest.Out(h, "out", stream.Map(stream.DeadLetters[[]byte](in), "text", func(d stream.Dead[[]byte]) string { return d.ID + " " + string(d.Value) }))
	h.Finish()
	sameTexts(t, out.Values(), `partition a, before offset 1 {"Partition":"a","N":7}`)
}

func TestBadRecordsUnderKills(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance, counts, texts := rand.New(rand.NewPCG(seed, 0)), map[int]int{}, make([]string, 3)
	var want []string
	for i := range texts {
		var lines []string
		for line := 1; line <= 20_000; line++ {
			s := 20 + line/10
			switch chance.IntN(50) {
			case 0:
				s, want = 0, append(want, fmt.Sprintf("raw %c:%d 0", 'a'+i, line))
			case 1:
				s, want = -s, append(want, fmt.Sprintf("value %c:%d %d", 'a'+i, line, -s))
			default:
				counts[s/60]++
			}
			lines = append(lines, strconv.Itoa(s))
		}
		texts[i] = strings.Join(lines, " ")
	}
	dead := uint64(len(want))
	for minute, n := range counts {
		want = append(want, fmt.Sprint(minute, "=", n))
	}
	top, out := stream.New("bad"), new(ledger[string])
	in := stream.From(top, "in", secondsIn(t, texts...)).Parallel(2)
	valid := stream.TryMap(in, "valid", func(_ context.Context, s second) (second, error) {
		if s < 0 {
			return 0, fmt.Errorf("negative at %v", time.Now())
		}
		return s, nil
	})
	all := stream.Merge(perMinute(stream.AssignTime(valid, "time", second.time, 0)), lettersOf[second](valid, "value", "%d"), lettersOf[[]byte](in, "raw", "%s"))
	stream.To(all.Global(), "out", out.sink(connect.SinkOptions{}))
	report := must.Get(askback.Run(t.Context(), top, faults.Kill(8, seed)))
	if sameTexts(t, out.all(), want...); report.Totals().Dead != dead || report.Kills == 0 {
		t.Errorf("%d dead after %d kills, want %d", report.Totals().Dead, report.Kills, dead)
	}
}
