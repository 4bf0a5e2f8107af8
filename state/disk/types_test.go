package disk_test

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

// reopen runs an incarnation whose map has some types, and stores what it has changed.
func reopen[K state.Key, V any](j *job, use func(*state.Map[K, V])) (err error) {
	k := j.start()
	defer k.log.Close()
	m := must.Get(state.Open[K, V](k.Within("step"), "m"))
	if j.chain != nil {
		err = k.restore()
	}
	if err == nil && use != nil {
		err = errors.Join(try(func() { use(m) }), k.snapshot())
	}
	return err
}

func TestTypesEvolve(t *testing.T) {
	type first struct{ A int64 }
	type renamed struct {
		Note string
		B    int64 `askback:"A"`
	}
	type untagged struct {
		B    int64
		Note string
	}
	j := newJob(t, withCache(1))
	refused := func(what string, err error) {
		t.Helper()
		if !errors.Is(err, state.ErrKind) {
			t.Errorf("%s: %v, want ErrKind", what, err)
		}
	}
	must.Do(t, reopen(j, func(m *state.Map[int64, first]) {
		for _, k := range []int64{math.MinInt32 - 1, math.MinInt32, math.MaxInt32, 1, 1000} {
			m.Put(k, first{k})
		}
	}))
	refused("text keys", reopen[string, first](j, nil))
	refused("narrow keys", reopen[int32, first](j, nil))
	refused("a lost field", reopen[int64, untagged](j, nil))
	refused("a narrow field", reopen(j, func(m *state.Map[int64, struct{ A int8 }]) { m.Get(1000) }))
	must.Do(t, reopen(j, func(m *state.Map[int64, renamed]) {
		m.Entry(1).Note = "+"
		m.Delete(math.MinInt32 - 1)
	}))
	refused("a field that old rows still have", reopen[int64, untagged](j, nil))
	refused("the first type again", reopen[int64, first](j, nil))
	must.Do(t, reopen(j, func(m *state.Map[int32, renamed]) {
		for k := range m.All() {
			m.Entry(k).Note += "+"
		}
	}))

	k := j.start()
	must.Do(t, k.restore())
	if !slices.Equal(k.Unopened(), []string{"step.m"}) || !k.Used() || !k.Within("step").Used() || k.Within("other").Used() || k.Len() != 0 {
		t.Errorf("before Open: Unopened is %v, Used %t, Len %d", k.Unopened(), k.Used(), k.Len())
	}
	var got []untagged
	for _, v := range must.Get(state.Open[int32, untagged](k.Within("step"), "m")).All() {
		got = append(got, v)
	}
	if want := []untagged{{math.MinInt32, "+"}, {math.MaxInt32, "+"}, {1, "++"}, {1000, "+"}}; !slices.Equal(got, want) || k.Unopened() != nil {
		t.Errorf("got %v, want %v; not open: %v", got, want, k.Unopened())
	}
}

type unwritable struct{}

func (unwritable) MarshalBinary() ([]byte, error) { return nil, errors.New("no") }
func (*unwritable) UnmarshalBinary([]byte) error  { return nil }

func TestValueThatCannotBeWritten(t *testing.T) {
	for _, cache := range []int64{1, 1 << 20} { // at an eviction, and at a snapshot
		j := newJob(t, withCache(cache))
		err := reopen(j, func(m *state.Map[int, unwritable]) {
			for k := range 20 {
				m.Entry(k)
			}
		})
		if !errors.Is(err, state.ErrEncode) || j.chain != nil {
			t.Errorf("cache %d: %v, and %d snapshots", cache, err, len(j.chain))
		}
	}
}
