//go:build !quick

package stream

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// inPeriods returns how many keys the maps of periods have.
func (j *indexedJob) inPeriods() (n int) {
	j.store.Sizes(func(name string, entries, _ int) {
		if strings.HasPrefix(name, "it.periods.") && len(name) == len("it.periods.0") {
			n += entries
		}
	})
	return n
}

// A passedSet has the entries of the table "passed", as an import would leave them.
type passedSet map[string]bool

func (s passedSet) take(e *operator.Entry) {
	if name := fmt.Sprint(e.Key, e.Notes); e.Table == "passed" && e.Gone {
		delete(s, name)
	} else if e.Table == "passed" {
		s[name] = true
	}
}

func (j *indexedJob) exported(t *testing.T) (all []operator.Entry, passed passedSet) {
	passed = passedSet{}
	must.Do(t, j.Export("it", func(e operator.Entry) { all = append(all, e); passed.take(&e) }))
	return all, passed
}

// Deduplicate on disk has the results and the state of one in memory, however that is read, through
// restores and imports, and with clocks that are wrong.
func TestPeriodsChangeNoResult(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	want, got := &indexedJob{kind: "deduplicate", span: time.Second}, &indexedJob{kind: "deduplicate", span: time.Second, large: 8 << 10, cache: 8 << 10}
	both, r := []*indexedJob{want, got}, rand.New(rand.NewPCG(seed, 0))
	var copying *operator.Copy
	copied, most := passedSet{}, 0
	for _, j := range both {
		j.restart(t)
	}
	for i := range 6000 {
		user, at := r.IntN(600), 2*i+r.IntN(500)-150
		if r.IntN(100) == 0 {
			at += (r.IntN(40) - 20) * 700
		}
		for _, j := range both {
			if j.push(i, user, at); i%10 == 0 {
				j.advance(afterMillis(2 * i))
			}
		}
		if most = max(most, got.inPeriods()); copying != nil {
			must.Get(copying.Ahead())
		}
		if i%100 != 99 {
			continue
		}
		_, passed := want.exported(t)
		all, exported := got.exported(t)
		listed, found := passedSet{}, passedSet{}
		for from, more := uint64(0), true; more; {
			var err error
			from, more, err = got.List(passedKeys, from, 1+r.IntN(50), listed.take)
			must.Do(t, err)
		}
		for _, e := range all {
			must.Do(t, got.Find("it", e.Key, found.take))
		}
		if !maps.Equal(exported, passed) || !maps.Equal(listed, passed) || !maps.Equal(found, passed) {
			t.Fatalf("after %d: %d keys are exported, %d listed and %d found: want %d", i, len(exported), len(listed), len(found), len(passed))
		}
		switch {
		case copying != nil:
			must.Do(t, copying.Rest())
			copying.Close()
			for name := range passed {
				if !copied[name] {
					t.Fatalf("after %d: the copy lacks %s", i, name)
				}
			}
			copying, copied = nil, passedSet{}
		case i%1000 == 299:
			copying = must.Get(got.Copy(200, copied.take))
		case i%1000 == 599:
			got.restart(t)
		case i%1000 == 899:
			got.begun, got.chain = 0, nil
			got.restart(t)
			must.Do(t, got.Import(t.Context(), slices.Values(all), savepoint.Choices{}, nil))
		}
	}
	if !slices.Equal(got.results, want.results) || most < 300 {
		t.Errorf("%d results are not the %d in memory; periods had up to %d keys", len(got.results), len(want.results), most)
	}
}

func TestPeriodsEndWithoutReads(t *testing.T) {
	const users = 5000
	for _, under := range []rules.Rules{rules.Latest, rules.Sixth} {
		j := indexedJob{kind: "deduplicate", span: time.Hour, large: 8 << 10, cache: 32 << 10, rules: under}
		j.restart(t)
		for i := range users {
			j.push(i, i, i)
		}
		if n := j.inPeriods(); n <= users-100 {
			t.Errorf("rules %d: periods have %d keys", under, n)
		}
		j.rules = rules.Latest
		j.restart(t)
		j.push(0, 7, 1000)
		if j.advance(afterMillis(1e7)); j.misses() > 200 || j.store.Len() > 10 || len(j.results) != users {
			t.Errorf("rules %d: %d reads, %d entries are left, %d results", under, j.misses(), j.store.Len(), len(j.results))
		}
	}
}

// Keys that have expired are not listed, and a call passes only a few of them.
func TestListOfExpiredKeysTakesManyCalls(t *testing.T) {
	const users = 3000
	j := indexedJob{kind: "deduplicate", span: time.Hour, large: 1, cache: 32 << 10}
	j.restart(t)
	for i := range users {
		j.push(i, i, i)
	}
	j.advance(afterMillis(3_600_000 + users))
	calls, listed := 0, passedSet{}
	for from, more := uint64(0), true; more; calls++ {
		var err error
		from, more, err = j.List(passedKeys, from, 30, listed.take)
		must.Do(t, err)
	}
	if j.inPeriods() != users || len(listed) > 0 || calls < users/40 {
		t.Errorf("%d calls have listed %d of %d keys", calls, len(listed), j.inPeriods())
	}
}

var passedKeys = operator.Listing{Of: operator.Place{Step: "it", Table: "passed"}}
