package jobs

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/stream"
)

// A pair is a program with two steps of one kind. One adds 1 for each sale, and the other 10.
type pair struct {
	ones, tens string // their names
	tensFirst  bool   // that step is declared first
	alike      bool   // both have the same reader
}

func (p pair) over(j *job, rounds int) *stream.Topology {
	type totals = stream.Stream[stream.Entry[string, int64]]
	top := stream.New("job")
	in := stream.KeyBy(from(j, top, "in", round(rounds)...), sale.shop).Running()
	adds := func(name string, n int64) totals {
		return stream.Aggregate(in, name, func(sum *int64, _ sale) { *sum += n })
	}
	text := func(e stream.Entry[string, int64]) string { return fmt.Sprint(e.Key, " ", e.Value) }
	var ones, tens totals
	if p.tensFirst {
		tens = adds(p.tens, 10)
		ones = adds(p.ones, 1)
	} else {
		ones = adds(p.ones, 1)
		tens = adds(p.tens, 10)
	}
	if p.alike {
		to(j, stream.Map(stream.Merge(ones, tens), "text", text))
	} else {
		to(j, stream.Merge(stream.Map(ones, "ones", text), stream.Map(tens, "tens", text)))
	}
	return top
}

// addsUp runs a program for one more round, in which each step must have its own state.
func (j *job) addsUp(p pair, rounds int, more ...askback.Option) {
	j.Helper()
	j.must(p.over(j, rounds), more...)
	ones, tens := eight("s%d "+strconv.Itoa(rounds)), eight("s%d "+strconv.Itoa(10*rounds))
	j.want(append(ones, tens...)...)
}

func swap() []askback.Option {
	return []askback.Option{askback.WithRenameState("a", "b"), askback.WithRenameState("b", "a")}
}

func TestRollbackOfSwappedNames(t *testing.T) {
	t.Parallel()
	j, earlier, later := newJob(t), pair{ones: "a", tens: "b"}, pair{ones: "b", tens: "a"}
	j.addsUp(earlier, 1)
	j.addsUp(later, 2, swap()...)
	if strings.Contains(j.told, "warning") {
		t.Errorf("the swap warns: %s", j.told)
	}
	j.addsUp(later, 3)
	j.addsUp(earlier, 4)
	j.reports("a renamed from b", "b renamed from a")
	j.crash(earlier.over(j, 5))
	j.must(earlier.over(j, 5))
	j.addsUp(later, 6, swap()...) // which is spent

	earlier.tensFirst = true // so the names are in the order of the later program
	j.addsUp(earlier, 7, swap()...)
}

func TestRollbackThatOnlyTheOrderShows(t *testing.T) {
	t.Parallel()
	j, earlier, later := newJob(t), pair{ones: "a", tens: "b", alike: true}, pair{ones: "b", tens: "a", alike: true}
	j.addsUp(earlier, 1)
	j.addsUp(later, 2, swap()...)
	j.addsUp(later, 3)
	j.mustFail(earlier.over(j, 4), "say --rename-state a=b; if only the code has moved, say --keep-state a")
	j.addsUp(earlier, 4, swap()...)

	earlier.tensFirst = true
	j.mustFail(earlier.over(j, 5), "have changed places")
	j.addsUp(earlier, 5, askback.WithKeepState("a"))
	j.addsUp(earlier, 6)
}

func TestSwapThatNothingShowsWarns(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.addsUp(pair{ones: "a", tens: "b", alike: true}, 1)
	j.addsUp(pair{ones: "b", tens: "a", alike: true, tensFirst: true}, 2, swap()...)
	j.reports("a rollback cannot be recognized: give it --rename-state a=b", "give it --rename-state b=a")
}

func TestSwapWithoutFlagsIsRefused(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.addsUp(pair{ones: "a", tens: "b"}, 1)
	swapped := pair{ones: "b", tens: "a"}
	j.mustFail(swapped.over(j, 2), "if the two have exchanged their names, say --rename-state a=b")
	j.addsUp(swapped, 2, swap()...)
}
