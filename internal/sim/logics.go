package sim

import (
	"fmt"
	"strconv"
	"time"
)

// The logics. Each emits roots unchanged, so that they can be counted at the end.
var (
	// ordered depends on the order of all its inputs, and shows it.
	ordered = &logic{tuple: func(f *fold, in input, out output) {
		out.emit(in.root, f.mix(in.root, in.value))
	}}
	orderedKeyed = &logic{keyed: true, tuple: func(f *fold, in input, out output) {
		f.mix(in.root, in.value)
		out.emit(in.root, f.sum^f.keys.add(keyOf(in.root), 1))
	}}
	counting = &logic{keyed: true, tuple: func(f *fold, in input, out output) {
		out.emit(in.root, f.keys.add(keyOf(in.root), 1))
	}}
	totals = &logic{
		tuple: func(f *fold, in input, _ output) { f.keys.add(keyOf(in.root), f.mix(in.root, in.value)&0xff) },
		finish: func(f *fold, chance chance, out output) {
			f.keys.all(func(key string, n uint64) { out.emit(key, n^chance.rand()%8) })
			out.emit("all", f.mix("end", chance.now()))
		},
	}
	totalsKeyed = &logic{keyed: true, tuple: totals.tuple, finish: totals.finish}
	sink        = &logic{tuple: func(f *fold, in input, _ output) { f.mix(in.root, in.value) }}
	// transactional shows its input to the world outside, exactly once.
	transactional = &logic{commit: true, tuple: sink.tuple}
	named         = &logic{tuple: func(f *fold, in input, out output) {
		v := f.mix(in.root, in.value)
		if hashOf(in.root)%2 == 0 {
			out = out.on("odd")
		}
		out.emit(in.root, v)
	}}
	twice = &logic{tuple: func(f *fold, in input, out output) {
		v := f.mix(in.root, in.value)
		out.emit(in.root, v)
		out.on("side").emit(in.root, v+1)
	}}
	burst = &logic{tuple: func(f *fold, in input, out output) {
		v := f.mix(in.root, in.value)
		for i := range hashOf(in.root) % 12 {
			out.emit(in.root, v+i)
		}
	}}
	directed = &logic{tuple: func(f *fold, in input, out output) {
		v := f.mix(in.root, in.value)
		out.direct(in.root, v, int(hashOf(in.root)%3))
	}}
	ticking = &logic{
		tuple: func(f *fold, in input, out output) { out.emit(in.root, f.mix(in.root, in.value)) },
		tick: func(f *fold, now int64, chance chance, out output) {
			v := f.mix("tick", uint64(now))
			switch f.n % 6 {
			case 0, 3:
				out.emit(fmt.Sprintf("tick of %v", f.self), v)
			case 1:
				f.mix("draw", chance.rand()^chance.now())
			}
		},
	}
	// restless draws and emits on two streams in each of its calls.
	restless = &logic{
		tuple: func(f *fold, in input, out output) {
			v := f.mix(in.root, in.rand())
			out.on("side").emit(in.root, v)
			if in.value%3 == 0 {
				v ^= in.now()
			}
			out.emit(in.root, v)
			out.on("side").emit(in.root, f.mix(in.root, v))
		},
		tick: func(f *fold, now int64, chance chance, out output) {
			v := f.mix("tick", uint64(now)^chance.rand())
			if f.n%3 == 0 {
				out.emit(fmt.Sprintf("tick of %v", f.self), v^chance.now())
				out.on("side").emit("tick", v)
			}
		},
		finish: func(f *fold, chance chance, out output) {
			out.on("side").emit("end", f.mix("end", chance.now()))
			out.emit("end", f.mix("end", chance.rand()))
		},
	}
	stamping = &logic{tuple: func(f *fold, in input, out output) {
		v := f.mix(in.root, in.now())
		if in.value%3 == 0 {
			v ^= in.rand()
			v -= in.rand()
		}
		out.emit(in.root, v)
	}}
	lucky = &logic{tuple: func(f *fold, in input, out output) {
		v := f.mix(in.root, in.luck())
		out.emit(in.root, v)
	}}
	luckier = &logic{tuple: func(f *fold, in input, out output) {
		for range in.luck() % 4 {
			out.emit(in.root, f.mix(in.root, in.luck()))
		}
	}}
	luckyKeyed = &logic{keyed: true, tuple: func(f *fold, in input, out output) {
		v := f.mix(in.root, in.luck())
		f.keys.add(keyOf(in.root), v%100)
		out.emit(in.root, v)
	}}
)

func keyOf(root string) string { return "k" + strconv.Itoa(int(hashOf(root)%11)) }

// morgue takes dead letters: their fields are others than those of all other tuples.
var morgue = &logic{tuple: func(*fold, input, output) {}}

// every is a logic that is ticked on an interval.
func every(interval time.Duration) *logic { return timed(ticking, interval) }

func timed(logic *logic, interval time.Duration) *logic {
	l := *logic
	l.every = interval
	return &l
}
