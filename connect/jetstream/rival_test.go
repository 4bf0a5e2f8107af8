package jetstream

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/stream"
)

// A backup is a savepoint of a sink.
type backup struct {
	left        [][]byte
	incarnation msgid.Incarnation
}

func (g *stage) backup(tasks ...*actor) (b backup) {
	g.Helper()
	for _, a := range tasks {
		left, err := a.Leave()
		check(g, err)
		b = backup{append(b.left, left), max(b.incarnation, a.task.Incarnation)}
	}
	return b
}

// moving is the context of a task that begins from a savepoint.
type moving struct {
	bolt.Context
	move gather.Move
}

func (m moving) Adopt(string, gather.Heir) gather.Move { return m.move }

// from starts a job from a savepoint, a second after what came before, and lets it pass its probation.
func (g *stage) from(b backup, name string, tasks int, again bool) (all []*actor) {
	g.Helper()
	for index := range tasks {
		time.Sleep(time.Second)
		all = append(all, g.heir(b, name, index, tasks, again))
	}
	return all
}

func (g *stage) heir(b backup, name string, index, tasks int, again bool) *actor {
	g.Helper()
	a := g.entered(b, name, index, tasks, again)
	check(g, a.Inspect(g.Context()))
	check(g, a.TakeOver(g.Context()))
	return a
}

// entered is a task that has its state from a savepoint, and is yet to look at the stream.
func (g *stage) entered(b backup, name string, index, tasks int, again bool) *actor {
	g.Helper()
	a := &actor{publisher: newPublisher(g.config, newRun(), true), g: g, input: "in"}
	ctx := bolttest.NewContext("sink", index, tasks)
	ctx.Who.Job, ctx.Who.Topology, ctx.Who.Incarnation, ctx.Who.Run = ctx.Who.Topology, name, b.incarnation+1, stored.NewWriter(time.Now())
	move := gather.Move{Begins: true, Incarnation: b.incarnation, Again: again, Probation: func() bool { return true }, Warn: func(string) {}}
	check(g, a.Prepare(moving{ctx, move}))
	check(g, a.Enter(b.left, again))
	return a
}

// step writes tuples, and takes a snapshot.
func (a *actor) step(from, to int) error {
	if err := a.try(from, to); err != nil {
		return err
	}
	_, err := a.Snapshot()
	return err
}

// ends wants the error with which a job leaves the stream to another one.
func (g *stage) ends(err error) {
	g.Helper()
	if !errors.Is(err, bolt.ErrOutputExists) || !bolt.IsPermanent(err) ||
		!strings.Contains(err.Error(), "stream out") || !strings.Contains(err.Error(), "--write-again sink") {
		g.Fatalf("error %v, want %v with the stream and the remedy", err, bolt.ErrOutputExists)
	}
}

// together has two tasks publish a tuple, each before it can see the other's message.
func together(first, second *actor, n int) {
	js := second.js
	second.js = &delayed{js, func() { first.write(n, n) }}
	second.write(n, n).js = js
}

func TestTwoJobs(t *testing.T) {
	onStage(t, "the earlier job publishes first", nil, func(g *stage) {
		old := g.task(0, 1).write(1, 3)
		heir := g.from(g.backup(old), "next", 1, false)[0]
		check(g, old.step(4, 6))
		g.ends(heir.step(1, 3))
		check(g, old.step(7, 9))
		g.took(9)
	})
	onStage(t, "both publish at once", nil, func(g *stage) {
		old := g.task(0, 1).write(1, 3)
		heir := g.from(g.backup(old), "next", 1, false)[0]
		together(old, heir, 4)
		g.ends(old.step(5, 5))
		g.ends(heir.step(5, 5))
	})
	for name, tasks := range map[string]int{"next": 3, "upgraded": 1} { // on two clusters the names may agree
		onStage(t, "a backup from before an upgrade, as "+name, nil, func(g *stage) {
			old := g.task(0, 1).write(1, 3)
			backup := g.backup(old)
			upgraded := g.from(g.backup(old), "upgraded", tasks, false)[tasks-1]
			restored := g.from(backup, name, 1, false)[0]
			together(upgraded, restored, 1)
			g.ends(upgraded.step(2, 2))
			g.ends(restored.step(2, 2))
		})
	}
	onStage(t, "an upgraded job publishes before the one from a backup", nil, func(g *stage) {
		backup := g.backup(g.task(0, 1).write(1, 3))
		upgraded, restored := g.from(backup, "upgraded", 1, false)[0], g.from(backup, "next", 1, false)[0]
		check(g, upgraded.step(1, 3))
		g.ends(restored.step(1, 3))
		check(g, upgraded.step(4, 6))
	})
	onStage(t, "two starts within a second", nil, func(g *stage) {
		backup := g.backup(g.task(0, 1).write(1, 3))
		one, other := g.heir(backup, "one", 0, 1, true).write(1, 1), g.heir(backup, "other", 0, 1, true).write(1, 1)
		first, second := one.step(2, 2), other.step(2, 2)
		if g.ends(errors.Join(first, second)); first != nil && second != nil {
			g.Error("both fail")
		}
	})
	for name, earlier := range map[string]func(*stage, *actor, backup) *actor{
		"that has gone on": func(_ *stage, a *actor, _ backup) *actor { return a },
		"that was resumed": func(g *stage, a *actor, _ backup) *actor { return g.task(0, 2, a.snapshot()) },
		"that was upgraded twice": func(g *stage, _ *actor, b backup) *actor {
			return g.from(g.backup(g.from(b, "second", 1, false)...), "third", 1, false)[0]
		},
	} {
		for _, given := range []bool{false, true} {
			onStage(t, fmt.Sprint("--write-again beside a job ", name, "; own ids: ", given), nil, func(g *stage) {
				old := g.task(0, 1).write(1, 3)
				backup := g.backup(old)
				old = earlier(g, old, backup)
				old.given = given
				check(g, old.step(4, 6))
				heir := g.from(backup, "next", 1, true)[0]
				heir.given = given
				check(g, heir.step(4, 9))
				g.ends(old.step(7, 9))
				check(g, heir.step(10, 12))
			})
		}
	}
	onStage(t, "the job that has lost cannot be resumed", nil, func(g *stage) {
		backup := g.backup(g.task(0, 1).write(1, 3))
		lost := g.from(backup, "upgraded", 1, false)[0].write(1, 3)
		data := lost.snapshot()
		g.from(backup, "next", 1, true)[0].write(1, 6)
		ctx := bolttest.NewContext("sink", 0, 1)
		ctx.Who = lost.task
		ctx.Who.Incarnation, ctx.Who.Run = 3, 0
		lost.publisher = newPublisher(g.config, newRun(), true)
		check(g, lost.Prepare(ctx))
		check(g, lost.Restore(data))
		g.ends(lost.try(4, 4))
	})
	onStage(t, "among many messages on other subjects", nil, func(g *stage) {
		noise := func() {
			for range 500 {
				_, err := g.js.Publish(g.Context(), "out.noise", nil)
				check(g, err)
			}
		}
		old := g.task(0, 1).write(1, 3)
		backup := g.backup(old)
		check(g, old.step(4, 4))
		noise()
		g.from(backup, "next", 1, true)[0].write(1, 1)
		noise()
		g.ends(old.step(5, 5))
	})
	onStage(t, "among many messages of another task", nil, func(g *stage) {
		old, other := g.task(0, 1), g.task(1, 1)
		backup := g.backup(old, other)
		other.write(1, 1)
		old.write(1, 1)
		heir := g.from(backup, "next", 1, true)[0]
		for n := 2; n < 50; n++ {
			other.write(n, n)
			old.write(n, n)
		}
		heir.write(1, 100)
		g.ends(old.step(50, 50))
	})
}

// One message of the other job lies among many on the same subject.
func TestShortOverlap(t *testing.T) {
	amidOthers := func(g *stage, a *actor) {
		g.others(200)
		a.write(4, 4)
		g.others(200)
	}
	begin := func(g *stage) (old, heir *actor) {
		old = g.task(0, 1).write(1, 3)
		return old, g.from(g.backup(old), "next", 1, false)[0]
	}
	onStage(t, "before the later job looks", nil, func(g *stage) {
		old, heir := begin(g)
		amidOthers(g, old)
		g.ends(heir.step(4, 4))
	})
	onStage(t, "after the later job has looked", nil, func(g *stage) {
		old, heir := begin(g)
		heir.js = &delayed{heir.js, func() { amidOthers(g, old) }}
		g.ends(heir.step(4, 4))
	})
	onStage(t, "after the earlier job has looked", nil, func(g *stage) {
		old, heir := begin(g)
		old.js = &delayed{old.js, func() { amidOthers(g, heir) }}
		g.ends(old.step(4, 4))
	})
	onStage(t, "only others publish", nil, func(g *stage) {
		_, heir := begin(g)
		heir.js = &delayed{heir.js, func() { g.others(200) }}
		check(g, heir.step(4, 4))
	})
}

// The other job's message is on another subject, among too many to wait for.
func TestOverlapInALongGap(t *testing.T) {
	begin := func(g *stage, overlaps bool) *actor {
		old := g.task(0, 1).write(1, 3)
		heir := g.from(g.backup(old), "next", 1, false)[0]
		if overlaps {
			old.Subject = "out.old"
			old.write(4, 4)
		}
		for i := range maxSearched {
			check(g, g.js.Conn().Publish("out.noise", nil))
			if i%4096 == 0 {
				g.others(1) // waits for the stream to take them
			}
		}
		g.others(1)
		check(g, g.stream().Purge(g.Context(), jetstream.WithPurgeSubject("out.noise"))) // holes are read quickly
		return heir
	}
	onStage(t, "there is one", nil, func(g *stage) {
		heir := begin(g, true)
		heir.write(4, 4).sweep.running.Wait()
		g.ends(heir.snapshotError())
	})
	onStage(t, "there is none", nil, func(g *stage) {
		heir := begin(g, false)
		check(g, heir.step(4, 4))
		heir.sweep.running.Wait()
		heir.snapshot()
	})
	onStage(t, "the job ends before its first snapshot", nil, func(g *stage) {
		old := g.task(0, 1).write(1, 3)
		heir := g.from(g.backup(old), "next", 1, false)[0]
		together(old, heir, 4)
		g.ends(heir.Finish(g.Context(), nil))
	})
	onStage(t, "the end of the job waits for the reading", nil, func(g *stage) {
		heir := g.from(g.backup(g.task(0, 1).write(1, 3)), "next", 1, false)[0]
		check(g, heir.step(4, 4))
		heir.sweep.left = unswept{After: 1, To: 3}
		heir.sweep.running.Go(func() {
			time.Sleep(sweepWait / 2) // of the bubble's clock
			heir.sweep.found.Store(true)
		})
		g.ends(heir.Finish(g.Context(), nil))
	})
	onStage(t, "a savepoint is taken before the task has read that far", nil, func(g *stage) {
		heir := g.from(g.backup(g.task(0, 1).write(1, 3)), "next", 1, false)[0]
		check(g, heir.step(4, 4))
		heir.sweep.left = unswept{After: 1, To: 3}
		g.backup(heir)
	})
	onStage(t, "the stream does not answer until the job has ended", nil, func(g *stage) {
		heir := g.from(g.backup(g.task(0, 1).write(1, 3)), "next", 1, false)[0]
		check(g, heir.step(4, 4))
		g.server.Shutdown()
		g.server.WaitForShutdown()
		heir.startSweep(unswept{After: 1, To: 3})
		check(g, heir.Finish(g.Context(), nil))
		heir.sweep.end()
	})
	onStage(t, "the task is restored before it has read that far", nil, func(g *stage) {
		old := g.task(0, 1).write(1, 3)
		heir := g.from(g.backup(old), "next", 1, false)[0]
		together(old, heir, 4)
		heir.sweep.left, heir.watch.opening = unswept{3, 4, heir.cut.Signatures}, gap{}
		data := heir.snapshot()
		ctx := bolttest.NewContext("sink", 0, 1)
		ctx.Who = heir.task
		ctx.Who.Incarnation, ctx.Who.Run = 3, 0
		heir.publisher = newPublisher(g.config, newRun(), true)
		check(g, heir.Prepare(ctx))
		check(g, heir.Restore(data))
		heir.sweep.running.Wait()
		g.ends(heir.snapshotError())
	})
}

func TestOneJobAmongOthers(t *testing.T) {
	// round has the tasks and another publisher take turns.
	round := func(g *stage, tasks []*actor, from, to int) {
		for n := from; n <= to; n++ {
			for _, a := range tasks {
				a.write(n, n)
			}
			g.others(1)
		}
	}
	moved := func(g *stage, tasks int) []*actor {
		return g.from(g.backup(g.task(0, 1).write(1, 3)), "next", tasks, false)
	}
	onStage(t, "a snapshot reads a few messages, however many there are", nil, func(g *stage) {
		tasks := moved(g, 3)
		round(g, tasks, 1, 1)
		for _, a := range tasks {
			a.snapshot()
		}
		if n := g.requests(func() { round(g, tasks, 2, 100) }); n != 3*99 {
			g.Errorf("%d requests for %d tuples", n, 3*99)
		}
		for _, a := range tasks {
			if n := g.requests(func() { a.snapshot() }); n > 22 { // with the stream's state, and its own last message
				g.Errorf("%d requests", n)
			}
			if n := g.requests(func() { a.snapshot() }); n > 1 {
				g.Errorf("%d requests without a new message", n)
			}
		}
	})
	onStage(t, "the only publisher reads nothing", nil, func(g *stage) {
		a := moved(g, 1)[0].write(1, 50)
		if n := g.requests(func() { a.snapshot() }); n > 1 {
			g.Errorf("%d requests", n)
		}
	})
	onStage(t, "nor does a task of which there is no savepoint", nil, func(g *stage) {
		a := g.task(0, 1)
		round(g, []*actor{a}, 1, 5)
		if n := g.requests(func() { a.snapshot() }); n > 1 {
			g.Errorf("%d requests", n)
		}
	})
	onStage(t, "no permission to read", nil, func(g *stage) {
		g.start("$JS.API.STREAM.MSG.GET.>")
		g.config.RiskDuplicates = true
		tasks := g.from(g.backup(g.task(0, 1)), "next", 2, false)
		for n := 1; n <= 3; n++ {
			round(g, tasks, n, n)
			if requests := g.requests(func() { tasks[0].snapshot(); tasks[1].snapshot() }); n == 3 && requests > 2 {
				g.Errorf("%d requests after a refusal", requests)
			}
		}
		g.took(9)
	})
	onStage(t, "a work queue", workQueue, func(g *stage) {
		g.config.RiskDuplicates = true
		tasks := moved(g, 2)
		round(g, tasks, 1, 20)
		g.consume()
		tasks[0].snapshot()
	})
}

// Whole jobs of two tasks each: the earlier one ends, and the one that was told to write again goes on.
func TestWriteAgainEndsTheEarlierJob(t *testing.T) {
	nc, js := embedded(t)
	in, c, file := newStream(t, nc, js, nil), newStream(t, nc, js, nil), filepath.Join(t.TempDir(), "savepoint")
	start := func(options ...askback.Option) <-chan error {
		top := stream.New("copy")
		all := stream.From(top, "in", Messages(nc, in.Stream))
		stream.To(all, "out", Sink(c, func(m Message) Message { return Message{Data: m.Data} })).Parallel(2)
		options = append(options, askback.WithDir(t.TempDir()), askback.WithSnapshotEvery(50*time.Millisecond))
		ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
		ended := make(chan error, 1)
		go func() {
			defer close(ended)
			_, err := askback.Run(ctx, top, options...)
			ended <- err
		}()
		t.Cleanup(func() {
			stop()
			for range ended {
			}
		})
		return ended
	}
	// await gives the jobs input until something is done, and wants one of them to go on meanwhile.
	await := func(ended <-chan error, done func() bool) {
		for !done() {
			_, err := js.Publish(t.Context(), in.Subject, []byte("value"))
			check(t, err)
			select {
			case err := <-ended:
				t.Fatalf("the job has ended: %v", err)
			case <-time.After(10 * time.Millisecond):
			}
		}
	}
	var old, heir askback.Job
	oldEnded := start(askback.WithJob(&old))
	await(oldEnded, func() bool { return old.Savepoint(t.Context(), file) == nil })
	heirEnded := start(askback.WithJob(&heir), askback.WithSavepoint(file), askback.WithWriteAgain("out"))
	await(heirEnded, func() bool { return len(oldEnded) > 0 })
	if err := <-oldEnded; !errors.Is(err, bolt.ErrOutputExists) || !strings.Contains(err.Error(), "has taken the output over") {
		t.Fatalf("the earlier job: error %v, want %v", err, bolt.ErrOutputExists)
	}
	await(heirEnded, func() bool { return heir.Savepoint(t.Context(), file+"2") == nil })
}
