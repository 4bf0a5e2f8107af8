package bench

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// An input is the sequence of keys: each once, then random ones, and from sweep on each once more.
type input struct {
	keys    int64
	offered int64 // the records that exist
	sweep   int64
}

func newInput(keys int) input { return input{keys: int64(keys), sweep: math.MaxInt64} }

func (in input) key(i int64) uint32 {
	switch {
	case i < in.keys:
		return uint32(i)
	case i >= in.sweep:
		return uint32(i - in.sweep)
	}
	x := uint64(i) * 0x9e3779b97f4a7c15
	x = (x ^ x>>32) * 0xd6e8feb86659fd93
	return uint32(x >> 32 * uint64(in.keys) >> 32)
}

// A ledger checks results, and knows when they came.
type ledger struct {
	counts   []uint32 // by key
	versions []uint8  // of each key's last result
	received int64
	arrivals []time.Time
}

func newLedger(keys int) ledger {
	return ledger{counts: make([]uint32, keys), versions: make([]uint8, keys)}
}

// take fails unless each result counts its key on by one.
func (l *ledger) take(now time.Time, results []byte) error {
	if len(results) > 0 {
		l.arrivals = append(l.arrivals, now)
	}
	for ; len(results) >= tripleSize; results = results[tripleSize:] {
		key, count := binary.BigEndian.Uint32(results), binary.BigEndian.Uint32(results[4:])
		if int(key) >= len(l.counts) {
			return fmt.Errorf("wrong result: there is no key %d", key)
		}
		if l.counts[key]++; count != l.counts[key] {
			return fmt.Errorf("wrong result: key %d has the count %d, want %d", key, count, l.counts[key])
		}
		l.versions[key] = results[tripleSize-1]
		l.received++
	}
	return nil
}

// check fails unless each key has been counted as often as it was offered, and last by a version.
func (l *ledger) check(in input, version uint8) error {
	want := make([]uint32, in.keys)
	for i := range in.offered {
		want[in.key(i)]++
	}
	for key, n := range want {
		if l.counts[key] != n || l.versions[key] != version {
			return fmt.Errorf("wrong result: key %d ends with the count %d by version %d, want %d by version %d", key, l.counts[key], l.versions[key], n, version)
		}
	}
	return nil
}

// gap returns the longest time between two arrivals that overlaps a period, and when it began.
// Something must have arrived after the period.
func (l *ledger) gap(from, to time.Time) (longest time.Duration, began time.Time) {
	for i := 1; i < len(l.arrivals); i++ {
		if a, b := l.arrivals[i-1], l.arrivals[i]; b.After(from) && a.Before(to) && b.Sub(a) > longest {
			longest, began = b.Sub(a), a
		}
	}
	return longest, began
}

// A countObserver is the observer of the job life, and its oracle.
type countObserver struct {
	*observer
	in     input
	ledger ledger
}

func (t *trial) observeCounts(keys int) *countObserver {
	o := &countObserver{in: newInput(keys), ledger: newLedger(keys)}
	o.observer = t.observe(o)
	return o
}

func (o *countObserver) input() (int64, func(int64) uint32)       { return o.in.offered, o.in.key }
func (o *countObserver) take(now time.Time, results []byte) error { return o.ledger.take(now, results) }
func (o *countObserver) answered() int64                          { return o.ledger.received }

// fill offers the first keys at once, and waits for their results.
func (o *countObserver) fill(keys int) {
	o.do(func() { o.in.offered = int64(keys) })
	o.catchUp(0)
}

// drip offers one key at a time until stop is called. It sleeps in the kernel, since Go's timers
// round up to a millisecond.
func (o *countObserver) drip(rate float64) (stop func()) {
	ctx, cancel := context.WithCancel(o.ctx)
	var pacer sync.WaitGroup
	pacer.Go(func() {
		for due := time.Now(); rate > 0 && ctx.Err() == nil; due = due.Add(time.Duration(float64(time.Second) / rate)) {
			for rest := time.Until(due); rest > 0; rest = time.Until(due) {
				pause := unix.NsecToTimeval(int64(rest))
				_, _ = unix.Select(0, nil, nil, nil, &pause)
			}
			o.do(func() { o.in.offered++ })
		}
	})
	return func() { cancel(); pacer.Wait() }
}

// sweep offers each key once more, so that all state shows in the output, and checks it.
func (o *countObserver) sweep(version uint8) {
	o.do(func() { o.in.sweep, o.in.offered = o.in.offered, o.in.offered+o.in.keys })
	o.catchUp(0)
	o.do(func() { o.check(o.ledger.check(o.in, version)) })
}

func (o *countObserver) count(key int) (n uint32) {
	o.do(func() { n = o.ledger.counts[key] })
	return n
}

func (o *countObserver) gap(from, to time.Time) (longest time.Duration, began time.Time) {
	o.do(func() { longest, began = o.ledger.gap(from, to) })
	return longest, began
}
