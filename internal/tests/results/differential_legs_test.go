package results

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/stream"
)

// legs add a step to a course, and its loop. Those with state are not commutative.
var legs = []func(*course){
	(*course).flatMap, (*course).flatMap, (*course).try, (*course).try, (*course).lookup, (*course).relay, (*course).global,
	(*course).process, (*course).running, (*course).lastTwo, (*course).window, (*course).sort, (*course).timers, (*course).join, (*course).retime,
}

func chained(sum *uint64, v link) { *sum = *sum*31 + v.N }

// laid draws how the step of a stream is run.
func laid[T any](c *course, s stream.Stream[T]) stream.Stream[T] {
	c.tasks = c.width()
	if c.IntN(4) == 0 {
		s.Isolate()
	}
	return s.Parallel(c.tasks)
}

// linked goes on with the results of a step.
func linked[T any](c *course, s stream.Stream[T], f func(T) link) {
	c.s = laid(c, stream.Map(laid(c, s), c.name("map"), f))
}

// each runs the loop of a step without state.
func (c *course) each(f func(link, func(link))) {
	in := c.want
	c.want = nil
	for _, v := range in {
		f(v, func(v link) { c.want = append(c.want, v) })
	}
}

// by draws a key, and runs a loop over the values of each.
func (c *course) by(loop func(key int64, values []link) []link) (stream.Keyed[int64, link], func(link) int64) {
	shift := c.finer()
	key := func(v link) int64 { return v.ID >> shift << shift }
	groups := byKey(c.want, key)
	c.shift, c.keyed, c.want = shift, true, nil
	for _, k := range slices.Sorted(maps.Keys(groups)) {
		c.want = append(c.want, loop(k, groups[k])...)
	}
	return stream.KeyBy(c.s.TimeBy(link.when), key), key
}

func (c *course) flatMap() {
	f := func(v link, out func(link)) {
		for i := range v.N % 3 {
			out(link{v.ID, v.At, v.N*7 + i})
		}
	}
	c.s = laid(c, stream.FlatMap(c.s, c.name("flat"), f))
	c.each(f)
}

func (c *course) try() {
	rest := c.Uint64N(5)
	bad := func(v link) bool { return v.N%5 == rest }
	c.s = laid(c, stream.TryFlatMap(c.s, c.name("try"), func(_ context.Context, v link, out func(link)) error {
		if out(v); bad(v) {
			return errors.New("bad")
		}
		return nil
	}))
	if c.IntN(3) == 0 {
		c.s.Retry(1, 0)
	}
	if c.IntN(2) == 0 {
		c.s.Drop()
	} else {
		tasks := c.tasks
		letters := laid(c, stream.Map(stream.DeadLetters[link](c.s), c.name("dead"), func(d stream.Dead[link]) link { return d.Value }))
		c.end(letters, slices.DeleteFunc(slices.Clone(c.want), func(v link) bool { return !bad(v) }))
		c.tasks = tasks
	}
	c.want = slices.DeleteFunc(slices.Clone(c.want), bad)
}

func (c *course) lookup() {
	c.s = laid(c, stream.Lookup(c.s, c.name("lookup"), func(_ context.Context, v link) (link, error) { return v, nil }))
}

var aside = stream.NewTag[link]("aside")

// relay passes values through the side output of a Process without a key.
func (c *course) relay() {
	take := func(_ struct{}, ctx *stream.Context, v link, _ func(link)) error { aside.Emit(ctx, v); return nil }
	c.s = stream.Side(laid(c, stream.Process(c.name("relay"), func() struct{} { return struct{}{} }, stream.On(c.s, take))), aside)
}

func (c *course) global() {
	c.s, c.tasks = stream.Map(c.s.Global(), c.name("global"), func(v link) link { return v }), 1
}

func (c *course) retime() {
	c.s = laid(c, stream.AssignTime(c.s, c.name("clock"), link.when, time.Hour))
}

// A chainer emits each value with a hash of those before it, and may emit the last hash of each key once more.
type chainer struct {
	key    func(link) int64
	sums   *stream.State[int64, uint64]
	timers func(*chainer, *stream.Context) error // opens them, and sets remind
	remind func(key int64)
}

// never is after all values.
const never = 1_800_000_000

func (p *chainer) Open(c *stream.Context) (err error) {
	if p.sums, err = stream.OpenState[int64, uint64](c, "sums"); err != nil || p.timers == nil {
		return err
	}
	return p.timers(p, c)
}

func (p *chainer) take(_ *stream.Context, v link, out func(link)) error {
	sum := p.sums.At(p.key(v))
	chained(sum, v)
	if out(link{v.ID, v.At, *sum}); p.remind != nil {
		p.remind(p.key(v))
	}
	return nil
}

func (p *chainer) end(_ *stream.Context, out func(link)) error {
	for key, sum := range p.sums.All() {
		out(link{key, never, sum})
	}
	return nil
}

func reminders[K int64 | int32](p *chainer, c *stream.Context) error {
	timers, err := stream.OpenTimers(c, "end", func(_ *stream.Context, key K, _ time.Time, out func(link)) error {
		out(link{int64(key), never, *p.sums.At(int64(key))})
		return nil
	})
	p.remind = func(key int64) { timers.Set(K(key), time.Unix(never, 0)) }
	return err
}

func (c *course) process() { c.chain(c.IntN(4) == 0, nil) }

func (c *course) timers() {
	if c.timed {
		c.chain(true, []func(*chainer, *stream.Context) error{reminders[int64], reminders[int32]}[c.IntN(2)])
	}
}

func (c *course) chain(again bool, timers func(*chainer, *stream.Context) error) {
	keyed, key := c.by(func(key int64, values []link) (out []link) {
		var sum uint64
		for _, v := range values {
			chained(&sum, v)
			out = append(out, link{v.ID, v.At, sum})
		}
		if again {
			out = append(out, link{key, never, sum})
		}
		return out
	})
	inputs := []stream.Input[*chainer, link]{stream.OnKeyed(keyed, (*chainer).take)}
	if again && timers == nil {
		inputs = append(inputs, stream.OnEnd((*chainer).end))
	}
	c.timed = c.timed && !again
	c.s = laid(c, stream.Process(c.name("chain"), func() *chainer { return &chainer{key: key, timers: timers} }, inputs...))
}

func (c *course) running() {
	add := func(sum, v link) link { return link{v.ID, v.At, sum.N*31 + v.N} }
	keyed, _ := c.by(func(_ int64, values []link) []link {
		for i := 1; i < len(values); i++ {
			values[i] = add(values[i-1], values[i])
		}
		return values
	})
	linked(c, stream.Reduce(keyed.Running(), c.name("running"), add), func(e stream.Entry[int64, link]) link { return e.Value })
}

func (c *course) lastTwo() {
	keyed, _ := c.by(func(key int64, values []link) (out []link) {
		for i, v := range values {
			if i%2 == 0 {
				out = append(out, link{ID: key, At: never})
			}
			chained(&out[i/2].N, v)
		}
		return out
	})
	c.timed = false
	pairs := stream.AggregateLast(keyed, c.name("last"), 2, 2, stream.Aggregation[link, uint64, uint64]{Add: chained})
	linked(c, pairs, func(e stream.Entry[int64, uint64]) link { return link{e.Key, never, e.Value} })
}

func (c *course) window() {
	if !c.timed {
		return
	}
	keyed, _ := c.by(func(key int64, values []link) (out []link) {
		for _, v := range values {
			if end := v.At/10*10 + 10; len(out) == 0 || out[len(out)-1].At != end {
				out = append(out, link{ID: key, At: end})
			}
			chained(&out[len(out)-1].N, v)
		}
		return out
	})
	windows := stream.Window(keyed, stream.Tumbling(10*time.Second)).DropLate()
	sums := stream.AggregateWindow(windows, c.name("window"), stream.Aggregation[link, uint64, uint64]{Add: chained})
	linked(c, sums, func(r stream.Result[int64, uint64]) link { return link{r.Key, r.End.Unix(), r.Value} })
}

func (c *course) sort() {
	if c.timed {
		keyed, _ := c.by(func(_ int64, values []link) []link { return values })
		c.s = laid(c, keyed.Sort(c.name("sort")).DropLate())
	}
}

// join emits each value without a partner.
func (c *course) join() {
	if !c.timed {
		return
	}
	keyed, key := c.by(func(_ int64, values []link) []link { return values })
	none := stream.KeyBy(stream.Filter(c.s, c.name("none"), func(link) bool { return false }).TimeBy(link.when), key)
	left, right := keyed, none
	if c.IntN(2) == 0 {
		left, right = none, keyed
	}
	c.timed = false
	linked(c, stream.Join(left, right, stream.Between(0, 0)).DropLate().Full(c.name("join")), func(p stream.Pair[link, link]) link {
		if p.HasLeft {
			return p.Left
		}
		return p.Right
	})
}
