package results

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/stream"
)

var stateFlag = regexp.MustCompile(`--(drop|keep|rename)-state ([\w.=-]*\w)`)

// followRemedies gives each flag that a refusal names. The flag must be accepted, and that refusal must be gone.
// Every change of these tests is followed so.
func followRemedies(t *testing.T, changes savepoint.Changes, given savepoint.Choices, compare func(savepoint.Choices) savepoint.Changes) {
	t.Helper()
	for _, refusal := range changes {
		if refusal.Action != savepoint.Refused || strings.HasPrefix(refusal.Detail, "--") { // that is a wrong flag
			continue
		}
		for _, flag := range stateFlag.FindAllStringSubmatch(refusal.Detail, -1) {
			with := given
			switch was, is, _ := strings.Cut(flag[2], "="); flag[1] {
			case "drop":
				with.Drop = append(slices.Clone(given.Drop), flag[2])
			case "keep":
				with.Keep = append(slices.Clone(given.Keep), flag[2])
			default:
				with.Rename = maps.Clone(given.Rename)
				with.Rename[was] = is
			}
			after := compare(with)
			if slices.ContainsFunc(after, func(c savepoint.Change) bool {
				return c == refusal || c.Action == savepoint.Refused && strings.HasPrefix(c.Detail, flag[0]+":")
			}) {
				t.Errorf("%s does not mend %q:\n%v", flag[0], refusal.Detail, after)
			}
		}
	}
}

// aggregated declares a step whose windows stay open until the input ends.
func aggregated[A, R any](agg stream.Aggregation[timedEvent, A, R]) func(*job) {
	return func(j *job) {
		rescaleStep(j, stream.AggregateWindow(stream.Window(j.keyed(0), stream.Tumbling(1000*time.Hour)).DropLate(), "step", agg))
	}
}

// converted adds a conversion to a declaration.
func converted[Old, New any](declare func(*job), f func(Old) New) func(*job) {
	return func(j *job) {
		declare(j)
		stream.Convert(j.top, "step", func(old Old) (New, error) { return f(old), nil })
	}
}

// Copies of the library's accumulators, as refusals print them.
type (
	bothCopy[A, B any] struct {
		Second B
		First  A
	}
	meanCopy struct {
		Sum   float64
		Count int
	}
	otherMean          meanCopy
	extremeCopy[V any] struct {
		Some  bool
		Value V
	}
	datedCopy struct {
		Some  bool
		At    int64
		Value timedEvent
	}
)

// Convert reaches the accumulator of each aggregation, to and from. The results are those of a job that never changed.
func TestAggregationsAreConverted(t *testing.T) {
	sum, count, mean := stream.Sum(timedEvent.n), stream.Count[timedEvent](), stream.Mean(timedEvent.n)
	most, last := stream.Max(timedEvent.n), stream.Last[timedEvent]()
	first := func(a, _ int64) int64 { return a }
	sumAndCount := aggregated(stream.Both(sum, count, first))
	for name, c := range map[string]struct{ before, plain, after func(*job) }{
		"to Both": {aggregated(sum), sumAndCount, converted(sumAndCount, func(n int64) bothCopy[int64, int64] {
			return bothCopy[int64, int64]{First: n}
		})},
		"from Both": {sumAndCount, aggregated(sum), converted(aggregated(sum), func(b bothCopy[int64, int64]) int64 { return b.First })},
		"to Mean": {sumAndCount, aggregated(mean), converted(aggregated(mean), func(b bothCopy[int64, int64]) meanCopy {
			return meanCopy{float64(b.First), int(b.Second)}
		})},
		"from Mean": {aggregated(mean), aggregated(sum), converted(aggregated(sum), func(m meanCopy) int64 { return int64(m.Sum) })},
		"from a Fold like Mean": {
			aggregated(stream.Fold(func(m *meanCopy, e timedEvent) { m.Sum, m.Count = m.Sum+float64(e.N), m.Count+1 }, nil)),
			aggregated(mean),
			converted(aggregated(mean), func(m meanCopy) otherMean { return otherMean(m) }),
		},
		"to Max": {
			aggregated(stream.Fold(func(n *int64, e timedEvent) { *n = max(*n, e.N) }, nil)), aggregated(most),
			converted(aggregated(most), func(n int64) extremeCopy[int64] { return extremeCopy[int64]{true, n} }),
		},
		"Last within Both": {
			aggregated(last), aggregated(stream.Both(last, most, func(e timedEvent, _ int64) int64 { return e.N })),
			converted(aggregated(stream.Both(last, most, func(e timedEvent, _ int64) int64 { return e.N })),
				func(d datedCopy) bothCopy[datedCopy, extremeCopy[int64]] {
					return bothCopy[datedCopy, extremeCopy[int64]]{First: d}
				}),
		},
	} {
		t.Run(name, func(t *testing.T) {
			if plan, _, _ := (change{before: c.before, after: c.plain}).run(t); !strings.Contains(plan, "stream.Convert") {
				t.Errorf("without a conversion:\n%s", plan)
			}
			plan, results, err := change{before: c.before, after: c.after}.run(t)
			if err != nil || len(results) == 0 {
				t.Fatalf("%v\n%s", err, plan)
			}
			rescaleSame(t, results, uninterrupted(t, c.plain, 0))
		})
	}
}
