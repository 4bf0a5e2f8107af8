package stream_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

func byTens(s stream.Stream[int64]) stream.Keyed[int64, int64] {
	return stream.KeyBy(s, func(n int64) int64 { return n / 10 })
}

func TestCountWindows(t *testing.T) {
	for _, c := range []struct {
		size, every int
		want        string
	}{
		{3, 3, "[{0 [1 2 3]} {0 [4 5 6]} {1 [11 12]} {0 [7]}]"},
		{2, 1, "[{0 [1]} {1 [11]} {0 [1 2]} {0 [2 3]} {0 [3 4]} {1 [11 12]} {0 [4 5]} {0 [5 6]} {0 [6 7]}]"},
		{3, 2, "[{0 [1 2]} {0 [2 3 4]} {1 [11 12]} {0 [4 5 6]} {0 [6 7]}]"},
		{6, 4, "[{0 [1 2 3 4]} {0 [3 4 5 6 7]} {1 [11 12]}]"},
	} {
		streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) {
			in := streamtest.In[int64](h, "numbers")
			out := streamtest.Out(h, "out", stream.AggregateLast(byTens(in.Stream()), "last", c.size, c.every, stream.Collect(slices.Clone[[]int64])))
			in.Send(1, 11, 2, 3, 4, 12, 5, 6, 7)
			h.Finish()
			if got := fmt.Sprint(out.Values()); got != c.want {
				t.Errorf("the last %d after every %d: %s, want %s", c.size, c.every, got, c.want)
			}
		})
	}
}

func TestCountWindowsRefused(t *testing.T) {
	all := stream.Collect(slices.Clone[[]int64])
	unmerged := stream.Fold(all.Add, nil)
	type keyed = stream.Keyed[int64, int64]
	for want, declare := range map[string]func(keyed){
		"a window of 0 values: take 1 or more": func(k keyed) { stream.AggregateLast(k, "last", 0, 0, all) },
		"after every 0: take 1 to 3":           func(k keyed) { stream.AggregateLast(k, "last", 3, 0, all) },
		"after every 4: take 1 to 3":           func(k keyed) { stream.AggregateLast(k, "last", 3, 4, all) },
		"more than 10000 slices":               func(k keyed) { stream.AggregateLast(k, "last", 10_001, 2, all) },
		"Merge of its aggregation is nil":      func(k keyed) { stream.AggregateLast(k, "last", 3, 1, unmerged) },
		"Add of its aggregation is nil":        func(k keyed) { stream.AggregateLast(k, "last", 3, 3, stream.Fold[int64](nil, all.Merge)) },
		"leave out Combine, Every":             func(k keyed) { stream.AggregateLast(k.Every(time.Second), "last", 3, 3, all) },
		"leave out Combine":                    func(k keyed) { stream.AggregateLast(k.Combine(), "last", 3, 3, all) },
		"Every and ExpireAfter":                func(k keyed) { stream.AggregateLast(k.ExpireAfter(time.Second), "last", 3, 3, all) },
	} {
		of := stream.New("refused")
		declare(byTens(stream.From(of, "numbers", stream.Slice[int64](1))))
		if _, err := of.Builder().Build(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
