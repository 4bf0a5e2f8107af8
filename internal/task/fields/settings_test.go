package fields_test

import (
	"strings"
	"testing"

	"github.com/askback/askback/internal/task/fields"
)

type bucket struct{ Limit, used int }

// rolling makes values from its settings, as Storm's rolling count does.
type rolling struct {
	slots, limit, top int
	rings             map[string][]int64
	buckets           map[string]*bucket
	best              []string
}

func (r *rolling) count(word string) {
	r.rings[word] = make([]int64, r.slots)
	r.buckets[word] = &bucket{Limit: r.limit, used: 1}
	r.best = append(r.best, word)
}

func newRolling(slots, limit, top int) func() *rolling {
	return func() *rolling {
		return &rolling{slots: slots, limit: limit, top: top, rings: map[string][]int64{}, buckets: map[string]*bucket{}}
	}
}

func TestValuesMadeFromAChangedSettingAreRefused(t *testing.T) {
	r, set := start(newRolling(5, 100, 3))
	for _, word := range []string{"a", "b", "c"} {
		r.count(word)
	}
	data := save(t, set)

	// The type has the same fields, and copes with rings of any size.
	type coping struct {
		slots, limit, top int `askback:"transient"`
		rings             map[string][]int64
		buckets           map[string]*bucket
		best              []string
	}
	type forgetting struct {
		slots, limit, top int
		rings             map[string][]int64 `askback:"transient"`
		buckets           map[string]*bucket
		best              []string
	}
	copes, forgets := &coping{slots: 6, limit: 50, top: 3}, &forgetting{slots: 6, limit: 100, top: 3}
	for name, c := range map[string]struct {
		user any
		want []string // in the error
	}{
		"nothing changes":            {user: newRolling(5, 100, 3)()},
		"the limit of a list":        {user: newRolling(5, 100, 4)()},
		"the size of the rings":      {newRolling(6, 100, 3)(), []string{"field rings ", "setting slots"}},
		"a setting that was copied":  {newRolling(5, 50, 3)(), []string{"field buckets.Limit ", "setting limit"}},
		"the settings are transient": {user: copes},
		"the rings are given up":     {user: forgets},
	} {
		err := fields.New(c.user, fields.NewShared()).Restore(data)
		if (err != nil) != (c.want != nil) {
			t.Errorf("%s: the restore returned %v", name, err)
			continue
		}
		for _, want := range c.want {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %q is not in: %v", name, want, err)
			}
		}
	}
	if len(copes.rings["a"]) != 5 || len(copes.buckets) != 3 || len(copes.best) != 3 {
		t.Errorf("with transient settings, the restore gave %+v", copes)
	}
	if len(forgets.rings) != 0 || len(forgets.buckets) != 3 || len(forgets.best) != 3 {
		t.Errorf("with transient rings, the restore gave %+v", forgets)
	}

	// A task that has restored the values, and has made none, protects them too.
	_, again := move(t, set, newRolling(5, 100, 3))
	if err := fields.New(newRolling(6, 100, 3)(), fields.NewShared()).Restore(save(t, again)); err == nil {
		t.Error("restored rings went to a program with another size")
	}
}

// Prepare gives such a field another value in each incarnation, and recovery must not depend on it.
func TestCopyOfWhatPrepareSetsIsRestored(t *testing.T) {
	type entry struct{ began int64 }
	type stamper struct {
		began   int64
		entries []entry
	}
	prepare := func(began int64) (*stamper, *fields.Set) {
		s, shared := new(stamper), fields.NewShared()
		shared.Find(s, new(stamper))
		s.began = began
		return s, fields.New(s, shared)
	}
	first, set := prepare(1000)
	first.entries = append(first.entries, entry{first.began})
	second, next := prepare(2000)
	if err := next.Restore(save(t, set)); err != nil || len(second.entries) != 1 || second.entries[0].began != 1000 {
		t.Errorf("restored %v, with the error %v", second.entries, err)
	}
}
