package results

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A chore is a value that tells a clerk what to do with its key.
type chore struct {
	Key string
	Do  int
	At  time.Time
}

const clerkKeeps = 5 * time.Second

// A clerk does all that a processor can do with expiring state and with timers of two names, and tells what it sees. Its
// state and timers are those of package stream, or those of a plain program.
type clerk struct {
	counts interface {
		At(string) *int
		Get(string) (int, bool)
		Delete(string) bool
		Len() int
		All() func(func(string, int) bool)
	}
	timers [2]interface {
		Set(string, time.Time)
		Delete(string) bool
	}
}

func (k *clerk) Open(c *stream.Context) error {
	var errs [3]error
	k.counts, errs[2] = stream.OpenExpiringState[string, int](c, "counts", clerkKeeps)
	for i := range k.timers {
		k.timers[i], errs[i] = stream.OpenTimers(c, fmt.Sprint("timers", i), func(c *stream.Context, key string, at time.Time, out func(string)) error {
			if !c.EventTime().Equal(at) {
				return fmt.Errorf("event time is %v in a timer of %v", c.EventTime(), at)
			}
			k.fire(i, key, at, out)
			return nil
		})
	}
	return errors.Join(errs[:]...)
}

func (k *clerk) take(_ *stream.Context, v chore, out func(string)) error {
	switch v.Do {
	case 0:
		out(fmt.Sprint("deleted ", k.counts.Delete(v.Key), k.timers[0].Delete(v.Key)))
	case 1, 2:
		k.timers[v.Do-1].Set(v.Key, v.At.Add(clerkKeeps))
		fallthrough
	case 3, 4:
		*k.counts.At(v.Key)++
	}
	k.tell("value", v.Key, v.At, out)
	return nil
}

func (k *clerk) fire(name int, key string, at time.Time, out func(string)) {
	k.tell(fmt.Sprint("timer", name), key, at, out)
	if name == 1 {
		*k.counts.At(key) += 10
		k.timers[0].Set(key, at.Add(time.Second))
	}
}

func (k *clerk) tell(what, key string, at time.Time, out func(string)) {
	n, ok := k.counts.Get(key)
	all := map[string]int{}
	for key, n := range k.counts.All() {
		all[key] = n
	}
	out(fmt.Sprintln(what, key, at.Sub(noon), n, ok, k.counts.Len(), all))
}

// A plainClerk runs a clerk in a plain program.
type plainClerk struct {
	clerk
	at, horizon time.Time // of the running call
	values      map[string]*int
	written     map[string]time.Time
	set         []plainTimer
	ended       bool
	told        []string
}

type plainTimer struct {
	of   *plainClerk
	name int
	key  string
	at   time.Time
}

func (t plainTimer) Set(key string, at time.Time) {
	if t.key, t.at = key, at; slices.Contains(t.of.set, t) {
		return
	}
	if t.Delete(key); !t.of.ended {
		t.of.set = append(t.of.set, t)
	}
}

func (t plainTimer) Delete(key string) bool {
	n := len(t.of.set)
	t.of.set = slices.DeleteFunc(t.of.set, func(o plainTimer) bool { return o.name == t.name && o.key == key })
	return len(t.of.set) < n
}

func (p *plainClerk) Get(key string) (int, bool) {
	if p.values[key] == nil || !p.written[key].Add(clerkKeeps).After(p.horizon) {
		return 0, false
	}
	return *p.values[key], true
}

func (p *plainClerk) At(key string) *int {
	if _, ok := p.Get(key); !ok {
		p.values[key], p.written[key] = new(int), p.at
	}
	if p.at.After(p.written[key]) {
		p.written[key] = p.at
	}
	return p.values[key]
}

func (p *plainClerk) Delete(key string) bool {
	_, ok := p.Get(key)
	if ok {
		delete(p.values, key)
	}
	return ok
}

func (p *plainClerk) Len() (n int) {
	for range p.All() {
		n++
	}
	return n
}

func (p *plainClerk) All() func(func(string, int) bool) {
	return func(yield func(string, int) bool) {
		for key := range p.values {
			if n, ok := p.Get(key); ok && !yield(key, n) {
				return
			}
		}
	}
}

func newPlainClerk() *plainClerk {
	p := &plainClerk{values: map[string]*int{}, written: map[string]time.Time{}}
	p.counts, p.timers[0], p.timers[1] = p, plainTimer{of: p}, plainTimer{of: p, name: 1}
	return p
}

func (p *plainClerk) out(line string) { p.told = append(p.told, line) }

func (p *plainClerk) value(v chore) {
	p.at, p.horizon = v.At, v.At
	_ = p.take(nil, v, p.out)
}

func (p *plainClerk) pass(until time.Time) {
	for len(p.set) > 0 {
		t := slices.MinFunc(p.set, func(a, b plainTimer) int { return cmp.Or(a.at.Compare(b.at), a.name-b.name) })
		if !t.at.Before(until) {
			return
		}
		t.Delete(t.key)
		p.at, p.horizon = t.at, t.at.Add(-1)
		p.fire(t.name, t.key, t.at, p.out)
	}
}

func (p *plainClerk) finish() []string {
	p.ended = true
	p.pass(noon.AddDate(100, 0, 0))
	return p.told
}

// chores returns values that are at most late out of order, with ties and silences.
func chores(r *rand.Rand, n, late int) (all []chore) {
	for second := 0; len(all) < n; second += []int{0, 0, 1, 1, 2, 20}[r.IntN(6)] {
		all = append(all, chore{string(rune('a' + r.IntN(4))), r.IntN(6), noon.Add(time.Duration(second-r.IntN(late+1)) * time.Second)})
	}
	return all
}

// Behind one channel a Process takes values as they come, and each call sees the state at its own time. Behind two it
// takes them in the order of their times, whichever source is read first.
func TestProcessAgreesWithAPlainProgram(t *testing.T) {
	when := func(v chore) time.Time { return v.At }
	for seed := range nightly.Seeds[uint64](40, 2000) {
		r := rand.New(rand.NewPCG(seed, 24))
		sources, late := 1+r.IntN(2), r.IntN(3)*4
		h := streamtest.New(t, streamtest.WithStrategy([]strategy.Strategy{strategy.Backtrack, strategy.Barrier}[r.IntN(2)]))
		var ins []*streamtest.Input[chore]
		var inputs []stream.Input[*clerk, string]
		var values [][]chore
		for i := range sources {
			in := streamtest.In[chore](h, fmt.Sprint("in", i))
			timed := stream.AssignTime(in.Stream(), fmt.Sprint("clock", i), when, time.Duration(late)*time.Second)
			inputs = append(inputs, stream.OnKeyed(stream.KeyBy(timed, func(v chore) string { return v.Key }), (*clerk).take))
			ins, values = append(ins, in), append(values, chores(r, 10+r.IntN(50), late))
		}
		out := streamtest.Out(h, "out", stream.Process("clerk", func() *clerk { return new(clerk) }, inputs...))

		plain, all := newPlainClerk(), slices.Concat(values...)
		if sources > 1 {
			slices.SortStableFunc(all, func(a, b chore) int { return a.At.Compare(b.At) })
		}
		for i, v := range all {
			if sources > 1 {
				plain.pass(v.At)
			}
			if plain.value(v); sources == 1 && i > 0 {
				plain.pass(slices.MaxFunc(all[:i+1], func(a, b chore) int { return a.At.Compare(b.At) }).At.Add(-time.Duration(late) * time.Second))
			}
		}
		if sources > 1 {
			plain.pass(all[len(all)-1].At.Add(1))
		}

		for range r.IntN(4) {
			h.KillAt(r.IntN(300), []string{"in0", "clerk"}[r.IntN(2)])
		}
		for len(slices.Concat(values...)) > 0 {
			i := r.IntN(sources)
			if len(values[i]) == 0 {
				ins[i].Close()
				continue
			}
			n := 1 + r.IntN(len(values[i]))
			ins[i].Send(values[i][:n]...)
			values[i] = values[i][n:]
			if h.Settle(); r.IntN(3) == 0 {
				restore(h)
			}
		}
		h.Finish()
		if got, want := out.Values(), plain.finish(); !slices.Equal(got, want) {
			i := 0
			for i < min(len(got), len(want))-1 && got[i] == want[i] {
				i++
			}
			t.Fatalf("seed %d, %d sources, %d s late: line %d of %d is\n%swant, of %d,\n%s", seed, sources, late, i, len(got), got[i], len(want), want[i])
		}
	}
}
