package jetstream

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// fails wants a permanent error with a text, or with "" none.
func (g *stage) fails(err error, text string) {
	g.Helper()
	if (err == nil) != (text == "") || err != nil && (!bolt.IsPermanent(err) || !strings.Contains(err.Error(), text)) {
		g.Errorf("error %v, want %q", err, text)
	}
}

func (a *actor) snapshotError() error {
	_, err := a.Snapshot()
	return err
}

// restore begins an incarnation, and takes a snapshot.
func (g *stage) restore(incarnation msgid.Incarnation, snapshot []byte) error {
	a := g.task(0, incarnation)
	a.task.Run = 0
	if err := a.Restore(snapshot); err != nil {
		return err
	}
	return a.snapshotError()
}

// prepare begins the first incarnation.
func (g *stage) prepare() error {
	ctx := bolttest.NewContext("sink", 0, 1)
	ctx.Who.Rules = int(g.rules)
	return newPublisher(g.config, newRun(), true).Prepare(ctx)
}

func (g *stage) recreate() {
	config := g.stream().CachedInfo().Config
	time.Sleep(time.Second)
	check(g, g.js.DeleteStream(g.Context(), "out"))
	time.Sleep(time.Second) // the server removes its files in the background, and the clock waits for that
	_, err := g.js.CreateStream(g.Context(), config)
	check(g, err)
}

const lost = "has lost messages that it had acknowledged"

func TestFailsForLostMessages(t *testing.T) {
	for _, others := range []int{0, 20} {
		for name, goOn := range map[string]func(a *actor, snapshot []byte) error{
			"busy":     func(a *actor, _ []byte) error { return a.step(6, 9) },
			"idle":     func(a *actor, _ []byte) error { return a.snapshotError() },
			"restored": func(a *actor, snapshot []byte) error { return a.g.restore(2, snapshot) },
		} {
			for _, want := range []string{"", lost} {
				onStage(t, fmt.Sprint(name, " ", others, " ", want), nil, func(g *stage) {
					a := g.task(0, 1).write(1, 5)
					data := a.snapshot()
					if want != "" {
						g.recreate()
					}
					g.others(others)
					g.fails(goOn(a, data), want)
				})
			}
		}
	}
	onStage(t, "a reader purges", nil, func(g *stage) {
		a := g.task(0, 1).write(1, 5)
		data := a.snapshot()
		g.consume()
		g.others(3)
		a.snapshot()
		g.task(0, 2, data).write(6, 9).snapshot()
	})
	onStage(t, "its own messages have filled the lost places", nil, func(g *stage) {
		a := g.task(0, 1).write(1, 1)
		data := a.snapshot()
		g.recreate()
		g.fails(a.step(2, 2), lost)
		g.fails(g.restore(2, data), "declared AtLeastOnce")
		g.config.AtLeastOnce = true
		data = g.task(0, 3, data).write(2, 3).snapshot()
		g.config.AtLeastOnce = false
		g.fails(g.restore(4, data), "")
	})
	onStage(t, "the log of release 0.4 is drained", nil, func(g *stage) {
		g.rules = rules.Eighth
		data := g.task(0, 1).write(1, 5).snapshot()
		g.recreate()
		g.task(0, 2, data).write(6, 9).snapshot()
	})
}

func TestAtLeastOnceFailsForLostMessages(t *testing.T) {
	for _, others := range []int{0, 20} {
		for name, c := range map[string]struct {
			meanwhile func(*stage)
			want      string
		}{
			"nothing":   {func(*stage) { time.Sleep(time.Second) }, ""},
			"purged":    {(*stage).consume, ""},
			"recreated": {(*stage).recreate, lost},
		} {
			onStage(t, fmt.Sprint(name, " ", others), nil, func(g *stage) {
				g.config.AtLeastOnce = true
				idle := g.task(0, 2, g.task(0, 1).write(1, 5).snapshot())
				data, backup := idle.snapshot(), g.backup(idle)
				c.meanwhile(g)
				g.others(others)
				g.fails(g.entered(backup, "next", 0, 1, false).Inspect(g.Context()), c.want)
				g.fails(idle.snapshotError(), c.want)
				g.fails(g.restore(3, data), c.want)
				g.fails(g.heir(backup, "again", 0, 1, true).step(6, 9), "")
			})
		}
	}
}

// A drained job is refused before it publishes, and the flag that its error names lets it continue.
func TestWriteAgainAcceptsALostStream(t *testing.T) {
	nc, js := embedded(t)
	c, dir := newStream(t, nc, js, nil), t.TempDir()
	check(t, publishUpTo(t, c, dir, "a", 2, false))
	config := must.Get(js.Stream(t.Context(), c.Stream)).CachedInfo().Config
	check(t, js.DeleteStream(t.Context(), c.Stream))
	must.Get(js.CreateStream(t.Context(), config))
	err := publishUpTo(t, c, dir, "a", 4, false)
	if err == nil || !strings.Contains(err.Error(), "give --write-again out") {
		t.Fatalf("error %v", err)
	}
	has(t, js, c)
	check(t, publishUpTo(t, c, dir, "a", 4, false, askback.WithWriteAgain("out")))
	has(t, js, c, "a2", "a3")
}

func TestFailsForChangedSettings(t *testing.T) {
	for text, edit := range map[string]func(*jetstream.StreamConfig){
		"":                       func(c *jetstream.StreamConfig) { c.MaxMsgs = 100 },
		"duplicate window is 1s": func(c *jetstream.StreamConfig) { c.Duplicates = time.Second },
		"when they are consumed": func(c *jetstream.StreamConfig) { c.Retention = jetstream.InterestPolicy },
	} {
		onStage(t, text, nil, func(g *stage) {
			a := g.task(0, 1).write(1, 3)
			config := g.stream().CachedInfo().Config
			edit(&config)
			_, err := g.js.UpdateStream(g.Context(), config)
			check(g, err)
			g.fails(a.snapshotError(), text)
		})
	}
}

func TestRefusesAStreamThatItCannotReadBack(t *testing.T) {
	refused := func(g *stage) {
		config := g.config
		g.fails(g.prepare(), "RiskDuplicates")
		g.config.RiskDuplicates = true
		g.fails(g.prepare(), "")
		g.config.RiskDuplicates, g.config.AtLeastOnce = false, true
		g.fails(g.prepare(), "")
		g.config, g.rules = config, rules.Eighth
		g.fails(g.prepare(), "")
	}
	onStage(t, "a work queue", workQueue, refused)
	onStage(t, "no permission", nil, func(g *stage) {
		g.start("$JS.API.STREAM.MSG.GET.>")
		refused(g)
	})
}

func TestReplayDropsARepeatedID(t *testing.T) {
	for name, c := range map[string]struct {
		id   string
		stop time.Duration
		want uint64
	}{
		"repeated":           {"in0-2", beyond, 8},
		"after a short stop": {"in0-2", time.Second, 8},
		"not repeated":       {"new", beyond, 9},
	} {
		onStage(t, name, nil, func(g *stage) {
			fourth := func(a *actor) *actor {
				id, m := a.tuple(4)
				m.ID = c.id
				check(g, a.publish(g.Context(), id, m))
				return a.write(5, 5)
			}
			a := g.task(0, 1)
			a.given = true
			data := a.write(1, 3).snapshot()
			fourth(a)
			time.Sleep(c.stop)
			a = g.task(0, 2, data)
			a.given = true
			fourth(a).write(6, 9)
			g.took(c.want)
		})
	}
}
