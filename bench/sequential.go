package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"time"

	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/tools/words"
)

// Sequential is what is measured beside the strategies: the program that a user would write who needs no engine, a plain loop
// on one core that does what the workload does. An engine that is slower on all cores has a COST of more than these (McSherry, Isard,
// Murray: "Scalability! But at what COST?", HotOS 2015).
const Sequential = "sequential"

// plain reports whether a contender is a program without an engine.
func plain(strategy string) bool { return strategy == Sequential || strategy == ByHand }

// A loop does the work of the inputs from, from+1, … to-1, and returns how many results that is.
type loop func(from, to int64) (results int64)

// loopBatch is how many inputs are processed between two looks at the clock.
const loopBatch = 1 << 12

// measureLoop is Measure for a plain loop.
func measureLoop(ctx context.Context, s *Spec, w *Workload, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var run loop
	var err error
	if s.Strategy == ByHand {
		run, err = w.byHand(ctx, s)
	} else {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
		run, err = w.loop(s)
	}
	if err != nil {
		return err
	}
	input := rig.Resident()
	var failed error
	send := func(m message) { failed = cmp.Or(failed, json.NewEncoder(out).Encode(m)) }
	began := time.Now()
	zero := began.Add(s.Warmup)
	send(message{Begin: &begin{Due: began, Input: input}})
	var from, results, before int64
	var steadyCPU time.Duration
	since, sampled := zero, began
	warm := s.Warmup == 0
	for now := began; ctx.Err() == nil && failed == nil && now.Sub(zero) < s.Duration; now = time.Now() {
		if !warm && !now.Before(zero) {
			warm, since, before, steadyCPU = true, now, results, rig.CPU()
		}
		if now.Sub(sampled) >= sampleEvery {
			sampled = now
			send(message{Sample: &Sample{At: now.Sub(zero).Microseconds(), Results: results}})
		}
		results += run(from, from+loopBatch)
		from += loopBatch
	}
	now := time.Now()
	send(message{Steady: &steady{Seconds: now.Sub(since).Seconds(), Results: results - before, CPU: rig.CPU() - steadyCPU}})
	send(message{End: &end{Elapsed: now.Sub(began), Memory: rig.Resident(), Interrupted: ctx.Err() != nil}})
	return failed
}

// relayLoop does with each number what the sink does.
func relayLoop(s *Spec) (loop, error) {
	a := &arrivals{m: newMeter(s, 1, 1, true)}
	return func(from, to int64) int64 {
		for n := from; n < to; n++ {
			a.print += uint64(n)
			a.tick()
		}
		return to - from
	}, nil
}

// wordLoop counts words in a Go map.
func wordLoop(s *Spec) (loop, error) {
	text, err := s.text()
	if err != nil {
		return nil, err
	}
	if text.Len() == 0 {
		return nil, fmt.Errorf("bench: there is no line within %d bytes of Go's own source", s.TextLimit)
	}
	counts := make(map[string]*int64)
	return func(from, to int64) (results int64) {
		for n := from; n < to; n++ {
			for w := range words.Of(text.Line(int(n % int64(text.Len())))) {
				count := counts[string(w)]
				if count == nil {
					count = new(int64)
					counts[string(w)] = count
				}
				*count++
				results++
			}
		}
		return results
	}, nil
}

// keyLoop counts keys in a Go map.
func keyLoop(s *Spec) (loop, error) {
	table := zipf(s.Seed, s.draws())
	counts := make(map[int64]int64)
	return func(from, to int64) int64 {
		for n := from; n < to; n++ {
			counts[int64(table[n&int64(len(table)-1)])]++
		}
		return to - from
	}, nil
}
