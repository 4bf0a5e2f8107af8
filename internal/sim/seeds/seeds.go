// Package seeds runs simulations of many seeds, makes failed ones smaller, and names sets of faults. It is what the simulators of
// packages sim and clustersim have in common.
package seeds

import (
	"cmp"
	"fmt"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// Sweep calls run with n numbers from first on, on so many goroutines, and returns when all calls have returned. It calls add with
// each result, one call at a time. It ends early when add returns false, and when run fails, with that error.
func Sweep[R any](first, n uint64, parallel int, run func(seed uint64) (R, error), add func(R) (more bool)) error {
	defer debug.SetGCPercent(debug.SetGCPercent(gcPercent))
	var (
		mu     sync.Mutex
		failed error
		ended  bool
		next   = first
		group  sync.WaitGroup
	)
	take := func() (seed uint64, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		seed, ok = next, next-first < n && failed == nil && !ended
		next++
		return seed, ok
	}
	for range max(1, parallel) {
		group.Go(func() {
			for seed, ok := take(); ok; seed, ok = take() {
				r, err := run(seed)
				mu.Lock()
				switch {
				case err != nil:
					failed = err
				case !add(r):
					ended = true
				}
				mu.Unlock()
			}
		})
	}
	group.Wait()
	return failed
}

// gcPercent replaces GOGC while a sweep runs. Schedules make much garbage and keep little, so that half of the time would go into
// collecting it; the heap stays at a hundred megabytes.
const gcPercent = 800

// Keep adds a failure to those of a report, which keeps the ten with the lowest seeds.
func Keep[R any](failures []R, failed R, seed func(R) uint64) []R {
	failures = append(failures, failed)
	slices.SortFunc(failures, func(a, b R) int { return cmp.Compare(seed(a), seed(b)) })
	return failures[:min(len(failures), 10)]
}

// Add adds counts to a sum, field by field. T consists of exported integers, and structs of them.
func Add[T any](sum, counts *T) { add(reflect.ValueOf(sum).Elem(), reflect.ValueOf(counts).Elem()) }

func add(sum, n reflect.Value) {
	switch {
	case sum.CanInt():
		sum.SetInt(sum.Int() + n.Int())
	case sum.CanUint():
		sum.SetUint(sum.Uint() + n.Uint())
	default:
		for i := range sum.NumField() {
			add(sum.Field(i), n.Field(i))
		}
	}
}

// A Search looks for a smaller scenario that fails as a given one does.
type Search[S, R any] struct {
	Run  func(S) (R, error)
	Of   func(R) (scenario S, invariant string) // that it has violated; "": none
	Seed func(*S) *uint64
	// Steps make a scenario smaller in one way each, if they can.
	Steps []func(*S) bool
}

// Shrink applies the search's steps until none leads to a failure any more. A smaller scenario has another schedule, so each is tried
// with several seeds. It makes at most so many runs, and returns the smallest failure found.
func (s *Search[S, R]) Shrink(best R, runs int) R {
	_, want := s.Of(best)
	fails := func(r R) bool {
		_, got := s.Of(r)
		return got == want
	}
	try := func(smaller S) bool {
		seed := s.Seed(&smaller)
		first := *seed
		for k := uint64(0); k < 8 && runs > 0; k++ {
			runs--
			*seed = first + k*1_000_003
			if r, err := s.Run(smaller); err == nil && fails(r) {
				best = r
				return true
			}
		}
		return false
	}
	for again := true; again && runs > 0; {
		again = false
		for _, step := range s.Steps {
			if smaller, _ := s.Of(best); step(&smaller) {
				again = try(smaller) || again
			}
		}
	}
	return best
}

// Names are those of the members of a set, by bit.
type Names []string

// Text returns the names of a set's members, "drop,crash", or "none".
func (n Names) Text(set uint64) string {
	var names []string
	for i, name := range n {
		if set&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	if names == nil {
		return "none"
	}
	return strings.Join(names, ",")
}

// Parse reads the result of Text; "all" is all of them, and "" none.
func (n Names) Parse(text string) (set uint64, err error) {
	switch text {
	case "", "none":
		return 0, nil
	case "all":
		return 1<<len(n) - 1, nil
	}
	for name := range strings.SplitSeq(text, ",") {
		i := slices.Index(n, name)
		if i < 0 {
			return 0, fmt.Errorf("no fault is called %q: there are %s", name, strings.Join(n, ", "))
		}
		set |= 1 << i
	}
	return set, nil
}

// Members returns those of a set, each as a set of its own.
func Members[F ~uint32](set F) (all []F) {
	for ; set != 0; set &= set - 1 {
		all = append(all, set&-set)
	}
	return all
}

// Without returns a step for each member: it takes that out of a scenario's set.
func Without[S any, F ~uint32 | ~uint64](n Names, of func(*S) *F) (steps []func(*S) bool) {
	for i := range n {
		steps = append(steps, func(s *S) bool {
			set := of(s)
			has := *set&(1<<i) != 0
			*set &^= 1 << i
			return has
		})
	}
	return steps
}
