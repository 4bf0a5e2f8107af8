package askback_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A source that reads fast waits for a slow one where their values meet. Without MaxDrift it reads to its end at once.
func TestMaxDrift(t *testing.T) {
	type reading struct {
		Fast bool
		Time time.Time
	}
	const fast, slow = 400_000, 1_000 // seconds of event time
	ahead := func(drift time.Duration) (most int64) {
		top := stream.New("drift")
		if drift > 0 {
			top.MaxDrift(drift)
		}
		source := func(name string, n int64, is bool, rate float64) stream.Stream[reading] {
			g := stream.Generate(n, func(i int64) reading { return reading{is, time.Unix(i, 0)} })
			if rate > 0 {
				g = g.Rate(rate)
			}
			return stream.AssignTime(stream.From(top, name, g), name+"-time", func(r reading) time.Time { return r.Time }, 0)
		}
		var newest, behind atomic.Int64
		stream.Map(stream.Merge(source("fast", fast, true, 0), source("slow", slow, false, slow)), "meet", func(r reading) int64 {
			if r.Fast {
				newest.Store(r.Time.Unix())
			} else if r.Time.Unix() < slow-slow/10 { // at its end it holds nobody back
				behind.Store(max(behind.Load(), newest.Load()-r.Time.Unix()))
			}
			return r.Time.Unix()
		}).Parallel(1)
		must.Get(askback.Run(t.Context(), top))
		return behind.Load()
	}
	free, bounded := ahead(0), ahead(time.Minute)
	if bounded > fast/4 { // on a slow machine it is not far ahead without a bound either
		t.Errorf("the fast source was %d s ahead, and with MaxDrift %d s", free, bounded)
	}
	t.Logf("%d s ahead, with MaxDrift %d s", free, bounded)
}
