package postgres

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

func TestEmptiedCategoryLeavesPostgres(t *testing.T) {
	suite.System(t)
	t.Parallel()
	type total struct {
		Category string
		N        int64
	}
	seed := rand.Uint64()
	t.Log("seed", seed)
	w, r, now := newWorld(t), rand.New(rand.NewPCG(seed, 0)), map[string]int64{}
	totals := make([]total, 2000)
	for i := range totals {
		category := fmt.Sprintf("c%03d", r.IntN(200))
		if now[category] > 0 && r.IntN(3) > 0 {
			now[category]--
		} else {
			now[category]++
		}
		totals[i] = total{category, now[category]}
	}
	var want []string
	for _, category := range slices.Sorted(maps.Keys(now)) {
		if now[category] > 0 {
			want = append(want, fmt.Sprint(category, ":", now[category]))
		}
	}
	emptied := If(func(v total) bool { return v.N == 0 })

	modes(t, "with kills", func(t *testing.T, hold bool) {
		c, top := w.typed(t, "category varchar(4) PRIMARY KEY, n bigint NOT NULL CHECK (n > 0)", hold), stream.New("totals")
		c.Key, c.Batch, c.Delete = []string{"category"}, 50, emptied
		in := stream.From(top, "in", stream.Generate(int64(len(totals)), func(i int64) total { return totals[i] }))
		stream.To(in.Rebalance(), "out", Sink[total](c)).Parallel(1)
		_, err := run(t, top, faults.Kill(3, seed), askback.WithSnapshotEvery(20*time.Millisecond))
		check(t, err)
		w.is(t, c, "SELECT string_agg(category || ':' || n, ' ' ORDER BY category) FROM %s", strings.Join(want, " "))
	})

	modes(t, "under a policy a delete frees a unique value, and a bad key costs only its tuple", func(t *testing.T, hold bool) {
		c, top := w.typed(t, "category numeric(3,1) PRIMARY KEY, n bigint NOT NULL UNIQUE", hold), stream.New("totals")
		c.Key, c.Batch, c.Delete = []string{"category"}, 2, emptied
		values := []total{{"1.01", 7}, {"2", 8}, {"1.02", 0}, {"x", 0}, {"3", 7}, {"4", 8}, {"5", 0}, {"5", 9}}
		in := stream.From(top, "in", stream.Generate(int64(len(values)), func(i int64) total { return values[i] }))
		stream.To(in, "out", Sink[total](c)).Drop()
		_, err := run(t, top)
		check(t, err)
		w.is(t, c, "SELECT string_agg(category || ':' || n, ' ' ORDER BY category) FROM %s", "2.0:8 3.0:7 5.0:9")
	})

	t.Run("a bolt, and a key that is too long for its column", func(t *testing.T) {
		c := w.table(t, "n bigint, word varchar(2) PRIMARY KEY")
		c.Key, c.Delete = []string{"word"}, If(func(v tuple.Tuple) bool { return v.Any(0) == int64(0) })
		s := w.task(t, c, 1)
		row(t, s, 1, int64(1), "to")
		row(t, s, 2, int64(2), "be")
		row(t, s, 3, int64(0), "too")
		row(t, s, 4, int64(0), "be")
		check(t, s.Finish(t.Context(), nil))
		w.has(t, c, "1 to")
	})
}

func TestDeleteIsVerified(t *testing.T) {
	c := Config{Open: opener(""), Table: "t", Delete: If(func(number) bool { return true })}
	failsWith(t, Sink[number](c).New().(bolt.Verifier).Verify(bolt.Strategy{}), "needs Config.Key")
	failsWith(t, Sink[account](c).New().(bolt.Verifier).Verify(bolt.Strategy{}), "have it take postgres.account")
}
