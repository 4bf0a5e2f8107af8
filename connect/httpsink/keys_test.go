package httpsink_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/httpsink"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
)

// write gives a new writer values, as the first tuples of the task with that run.
func write[T any](t *testing.T, s stream.Sink[T], run uint64, values ...T) error {
	w, ctx := s.New(), bolttest.NewContext("out", 0, 1)
	defer func() { must.Do(t, guard.Close(w)) }()
	ctx.Who.Run = run
	must.Do(t, w.(bolt.Preparer).Prepare(ctx))
	for i, v := range values {
		w.(stream.Identifier).Identify(must.Get(msgid.ParseID("in.0>out.0#" + strconv.Itoa(i+1))))
		if err := w.Write(t.Context(), v); err != nil {
			return err
		}
	}
	return nil
}

// Receivers remember keys across our releases.
func TestKeyNeverChanges(t *testing.T) {
	const want = "7d6d347b-3caa-880c-bd30-01dc0fafa6bb"
	s := receive(t, nil)
	must.Do(t, write(t, s.sink(httpsink.Config{}), 7, event{N: 1}))
	if _, has := s.seen[want]; !has {
		t.Errorf("%v, want %s", s.seen, want)
	}
	const distinct = "4da8cdf7-9198-8802-a7c9-1ae102bc1278"
	must.Do(t, write(t, s.sink(httpsink.Config{Distinct: "events"}), 8, event{N: 1}))
	if _, has := s.seen[distinct]; !has {
		t.Errorf("%v, want %s", s.seen, distinct)
	}
}

// That happens when a log has gone back, or a program was changed without a drain.
func TestAnotherValueUnderTheSameID(t *testing.T) {
	s := receive(t, nil)
	for _, n := range []int{1, 2, 1} {
		must.Do(t, write(t, s.sink(httpsink.Config{}), 7, event{N: n}))
	}
	s.has([]event{{N: 1}, {N: 2}})
}

func TestKillsWithRejections(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	in, bad := events(1500, 20), func(e event) bool { return e.N%50 == 0 }
	good, rejected := split(in, bad)
	s := receive(t, refusing(400, bad))
	j := &job{Topology: stream.New("test"), t: t} // each key is of one source task
	j.step = stream.To(stream.From(j.Topology, "in", stream.Slice(in...)).Parallel(2), "out", s.sink(modes["lines"]).Key(keyOf)).Parallel(2)
	j.withDeadLetters().start(faults.Kill(6, seed), askback.WithFrameSize(100), j.noteWarnings()).finish()
	if s.has(good); !slices.Equal(j.letters(), rejected) {
		t.Errorf("dead letters: %v", j.letters())
	}
	if all := j.warned("twice"); len(all) > 0 {
		t.Errorf("warnings: %q", all)
	}
}

// same is a source of n equal events, so that only their keys tell them apart. It waits at until.
type same struct {
	n, next  int64
	until    *atomic.Int64
	numbered bool          // they differ after all
	read     *atomic.Int64 // how many it has emitted; may be nil
}

func (s same) declare(t *testing.T, to stream.Sink[event], tasks int) *job {
	j := &job{Topology: stream.New("test"), t: t}
	j.step = stream.To(stream.From(j.Topology, "in", s).Parallel(1).Rebalance(), "out", to).Parallel(tasks)
	return j
}

func (s same) New() stream.Reader[event] { return &s }

func (s *same) Next(_ context.Context, out func(event)) error {
	switch {
	case s.next == s.n:
		return io.EOF
	case s.next >= s.until.Load():
		return spout.ErrIdle
	}
	if s.next++; s.numbered {
		out(event{Key: "a", N: int(s.next)})
	} else {
		out(event{})
	}
	if s.read != nil {
		s.read.Store(s.next)
	}
	return nil
}

func (s *same) Position(dst []byte) []byte { return strconv.AppendInt(dst, s.next, 10) }

func (s *same) Seek(position []byte) (err error) {
	s.next, err = strconv.ParseInt(string(position), 10, 64)
	return err
}

var writeAgain = askback.WithWriteAgain("out")

func save(j *job) (file string) {
	file = filepath.Join(j.t.TempDir(), "savepoint")
	j.await("a savepoint", func() bool { return j.Savepoint(j.t.Context(), file) == nil })
	j.halt()
	return file
}

func TestOtherStartsHaveOtherKeys(t *testing.T) {
	t.Parallel()
	s, source := receive(t, nil), same{n: 20, until: new(atomic.Int64)}
	source.until.Store(10)
	j := source.declare(t, s.sink(httpsink.Config{}), 1).start()
	j.await("ten events", func() bool { return len(s.events()) == 10 })
	file := save(j)
	source.until.Store(20)
	from := askback.WithSavepoint(file)
	if !source.declare(t, s.sink(httpsink.Config{}), 2).start(from).failsWith("--write-again out") {
		t.Error("a start from a savepoint is not refused")
	}
	source.declare(t, s.sink(httpsink.Config{RiskDuplicates: true}), 2).start(from).finish()
	for _, options := range [][]askback.Option{{from, writeAgain}, nil, nil} {
		source.declare(t, s.sink(httpsink.Config{}), 2).start(options...).finish()
	}
	if _, repeats := s.counts(); len(s.events()) != 10+10+10+20+20 || repeats > 0 {
		t.Errorf("%d events are stored, and %d dropped", len(s.events()), repeats)
	}
}

// The receiver stores each request and loses the answer, so all that is sent stays in flight. Each plan
// begins at the same message ids.
func TestKeysThroughRescalesInAnOutage(t *testing.T) {
	t.Parallel()
	s, source := receive(t, nil), same{n: 40, until: new(atomic.Int64)}
	var options []askback.Option
	for round, tasks := range []int{2, 2, 3} {
		var lost atomic.Int32
		s.set(func(_ http.ResponseWriter, _ *http.Request, batch []keyedEvent) int {
			s.store(batch)
			if round == 1 && len(s.events()) <= 10 { // this plan gets further, to tuples of its own
				return http.StatusOK
			}
			lost.Add(1)
			return http.StatusBadGateway
		})
		source.until.Store(int64(min(20, 10*(round+1))))
		j := source.declare(t, s.sink(httpsink.Config{InFlight: 4}), tasks).start(append(options, askback.WithSnapshotEvery(time.Hour))...)
		j.await("an answer that is lost", func() bool { return lost.Load() > 0 })
		options = []askback.Option{askback.WithSavepoint(save(j)), writeAgain}
	}
	s.set(nil)
	source.until.Store(40)
	source.declare(t, s.sink(httpsink.Config{}), 1).start(options...).finish()
	if _, repeats := s.counts(); len(s.events()) != 40 || repeats == 0 {
		t.Errorf("%d events are stored, want 40; %d are dropped", len(s.events()), repeats)
	}
}

// No snapshot covers the dead letter, so the sink must repeat it while the server is down. With large
// frames it has left in the middle of one, and with two inputs in the middle of a recorded turn.
func TestSavepointInAnOutageAfterADeadLetter(t *testing.T) {
	t.Parallel()
	for _, x := range []struct{ frame, inputs int }{{16, 1}, {4096, 1}, {4096, 2}} {
		t.Run(fmt.Sprint(x), func(t *testing.T) {
			t.Parallel()
			in, bad := events(60, 4), func(e event) bool { return e.N == 2 }
			good, rejected := split(in, bad)
			var met atomic.Bool
			s := receive(t, func(_ http.ResponseWriter, _ *http.Request, batch []keyedEvent) int {
				switch e := batch[0].event; {
				case bad(e):
					met.Store(true)
					return http.StatusBadRequest
				case met.Load() && e.N%2 == 0 && e.N >= 20:
					return http.StatusServiceUnavailable
				}
				return 0
			})
			plan := func(to stream.Sink[event], tasks int) *job {
				j := &job{Topology: stream.New("test"), t: t} // each key is of one source task
				j.step = stream.To(stream.From(j.Topology, "in", stream.Slice(in...)).Parallel(x.inputs), "out", to).Parallel(tasks)
				return j.withDeadLetters()
			}
			j := plan(s.sink(httpsink.Config{}), 1).start(askback.WithFrameSize(x.frame), askback.WithSnapshotEvery(time.Hour))
			j.await("the dead letter", func() bool { return len(j.letters()) > 0 })
			j.outage()
			file := save(j)
			s.set(refusing(400, bad))
			next := plan(s.sink(httpsink.Config{}).Key(keyOf), 2).start(askback.WithSavepoint(file), writeAgain)
			next.finish()
			if s.has(good); !slices.Equal(append(j.letters(), next.letters()...), rejected) {
				t.Errorf("dead letters: %v, and then %v", j.dead, next.dead)
			}
		})
	}
}

func TestGoingOnAfterARejection(t *testing.T) {
	t.Parallel()
	in, bad := events(200, 9), func(e event) bool { return e.N == 120 }
	good, rejected := split(in, bad)
	for _, remedy := range []string{"skip", "dead letters"} {
		t.Run(remedy, func(t *testing.T) {
			t.Parallel()
			s, dir := receive(t, refusing(422, bad)), askback.WithDir(t.TempDir())
			sink := s.sink(modes["array"]).Key(keyOf)
			err := declare(t, in, sink).start(dir, smallFrames).wait()
			failure, is := errors.AsType[*bolt.TupleError](err)
			if !is || failure.ID.Seq != 120 {
				t.Fatal(err)
			}
			j := declare(t, in, sink)
			if remedy == "skip" {
				s.set(nil) // it must not even be sent
				j.start(dir, smallFrames, askback.WithSkip(failure.Skip)).finish()
			} else {
				j.step.Parallel(2)
				if j.withDeadLetters().start(dir).finish(); !slices.Equal(j.letters(), rejected) {
					t.Errorf("dead letters: %v", j.dead)
				}
			}
			s.has(good)
		})
	}
}

// The later values are in the same frame and, with keys, in the same round.
func TestDeadLetterDoesNotWaitForAnOutage(t *testing.T) {
	t.Parallel()
	in, bad := events(60, 60), func(e event) bool { return e.N == 2 }
	good, rejected := split(in, bad)
	for _, mode := range []string{"in order", "keys", "keys and Retry-After"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			s := receive(t, func(w http.ResponseWriter, r *http.Request, batch []keyedEvent) int {
				if batch[0].N > 2 && mode == "keys and Retry-After" {
					w.Header().Set("Retry-After", "2")
				}
				return cmp.Or(refusing(400, bad)(w, r, batch), refusing(503, func(e event) bool { return e.N > 2 })(w, r, batch))
			})
			sink := s.sink(httpsink.Config{})
			if mode != "in order" {
				sink.Key(keyOf)
			}
			j := declare(t, in, sink).withDeadLetters().start()
			j.await("the dead letter", func() bool { return len(j.letters()) > 0 })
			j.outage()
			s.set(refusing(400, bad))
			j.finish()
			if s.has(good); !slices.Equal(j.letters(), rejected) {
				t.Errorf("dead letters: %v", j.dead)
			}
		})
	}
}

// Records that differ keep their keys in any start, so none is refused.
func TestDistinct(t *testing.T) {
	t.Parallel()
	s, source := receive(t, nil), same{n: 20, until: new(atomic.Int64), numbered: true}
	source.until.Store(10)
	var files [2]string
	dirs := [2]askback.Option{askback.WithDir(t.TempDir()), askback.WithDir(t.TempDir())}
	for i, distinct := range []string{"events", ""} {
		j := source.declare(t, s.sink(httpsink.Config{Distinct: distinct}), 1).start(dirs[i])
		j.await("ten events", func() bool { return len(s.events()) == 10*(i+1) })
		files[i] = save(j)
	}
	unsaved := askback.WithDir(t.TempDir())
	_, before := s.counts()
	j := source.declare(t, s.sink(httpsink.Config{Distinct: "events"}), 1).start(unsaved, askback.WithSnapshotEvery(time.Hour))
	j.await("a repeat", func() bool { _, repeats := s.counts(); return repeats > before })
	j.halt()
	source.until.Store(20)
	for i, x := range []struct {
		from  askback.Option
		tasks int
	}{{askback.WithSavepoint(files[0]), 2}, {askback.WithSavepoint(files[0]), 3}, {dirs[0], 1},
		{askback.WithFrameSize(3), 2}, {askback.WithSavepoint(files[1]), 2}, {dirs[1], 1}, {unsaved, 1}} {
		source.declare(t, s.sink(httpsink.Config{Distinct: "events"}), x.tasks).start(x.from).finish()
		if len(s.events()) != 30 {
			t.Errorf("start %d: %d events", i, len(s.events()))
		}
	}
}

// No deploy or rescale is refused or repeats a value. The test is not parallel, since it changes the digest of the
// program.
func TestDeploysKeepTheKeys(t *testing.T) {
	defer func(own func() string) { build.Program = own }(build.Program)
	type run struct {
		program string
		tasks   int
		crashes bool
	}
	for name, runs := range map[string][]run{
		"same program":            {{"a", 2, false}, {"a", 2, true}, {"a", 2, false}, {"a", 2, false}},
		"deploys after drains":    {{"a", 1, false}, {"b", 1, true}, {"b", 1, false}},
		"rescales after drains":   {{"a", 1, false}, {"a", 2, false}, {"b", 3, true}, {"b", 3, false}},
		"deploy after a crash":    {{"a", 2, true}, {"b", 2, false}},
		"rollback after a crash":  {{"a", 1, false}, {"b", 1, true}, {"a", 1, false}},
		"deploy soon after that":  {{"a", 1, true}, {"a", 1, false}, {"b", 1, false}},
		"rescale soon after that": {{"a", 1, true}, {"a", 1, false}, {"a", 2, false}},
	} {
		t.Run(name, func(t *testing.T) {
			s, source, dir := receive(t, nil), same{n: 100, until: new(atomic.Int64)}, askback.WithDir(t.TempDir())
			for i, r := range runs {
				build.Program = func() string { return r.program }
				drain, until := make(chan struct{}), 10*(i+1)
				source.until.Store(int64(until))
				j := source.declare(t, s.sink(httpsink.Config{}), r.tasks)
				j.start(dir, askback.WithDrain(drain, patience), askback.WithSnapshotEvery(time.Hour), j.noteWarnings())
				j.await("more events", func() bool { return len(s.events()) >= until })
				if r.crashes {
					j.halt()
				} else {
					close(drain)
					j.finish()
				}
				if all := j.warned("twice"); len(all) > 0 || len(s.events()) != until {
					t.Errorf("run %d warns %q, and has left %d events", i, all, len(s.events()))
				}
			}
		})
	}
}
