package rig

import (
	"cmp"
	"context"
	"iter"
	"slices"
)

// Rounds yields what plan returns for the rounds 1 to n, A B C A B C, so that other load on the
// machine hits all contenders alike. It ends after the first measurement that finds ctx ended.
func Rounds[T any](ctx context.Context, n int, plan func(round int) []T) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		for round := 1; round <= n; round++ {
			for _, m := range plan(round) {
				if !yield(round, m) || ctx.Err() != nil {
					return
				}
			}
		}
	}
}

// Median returns the middle of one or more values, or the mean of the two in the middle.
func Median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// Percentile returns the value that follows the least p percent of one or more values, for p below
// 100. Unlike a median it is always a value that was measured.
func Percentile[T cmp.Ordered](values []T, p int) T {
	return slices.Sorted(slices.Values(values))[len(values)*p/100]
}
