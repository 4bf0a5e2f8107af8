//go:build unix

package kafka_test

import (
	"fmt"
	"log"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

type textRow = kafka.Row[string, string]

func rowSink(b *kafkatest.Broker, topic string) *kafka.Producer[textRow] {
	return kafka.Sink(configOf(b), format.Func(nil, func(dst []byte, r textRow) ([]byte, error) { return append(dst, r.Value...), nil }), topic).Key(kafka.KeyOf)
}

func mirroring(b *kafkatest.Broker, from string, to *kafka.Producer[textRow]) *stream.Topology {
	top := stream.New("mirroring")
	table.To(kafka.Table(top, "rows", configOf(b), format.Text(), from), "out", kafka.Mirror(to))
	return top
}

// mirrors waits until a topic has the rows. No record may repeat what the topic has, as a duplicate would.
func mirrors(r *reading[string], b *kafkatest.Broker, topic string, want map[string]string) {
	r.t.Helper()
	r.until(fmt.Sprint("the topic has ", want), func() bool {
		got := map[string]string{}
		for _, record := range b.Committed(topic) {
			key := string(record.Key)
			if got[key] == string(record.Value) {
				r.t.Fatalf("offset %d repeats %q=%q", record.Offset, key, record.Value)
			}
			if got[key] = string(record.Value); record.Value == nil {
				delete(got, key)
			}
		}
		return maps.Equal(got, want)
	})
}

func TestTableAndMirrorUnderKills(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	b, random := kafkatest.Fake(t, kafkatest.Options{}), rand.New(rand.NewPCG(seed, 0))
	from, to, want := b.Topic(3, compact), b.Topic(2), map[string]string{}
	change := func(n int) {
		for partition := range 3 {
			var rows []string
			for range n {
				key := fmt.Sprint(random.IntN(300)*3 + partition)
				if delete(want, key); random.IntN(4) > 0 {
					want[key] = fmt.Sprint(random.Uint64())
					key += "=" + want[key]
				}
				rows = append(rows, key)
			}
			b.Produce(rowRecords(from, partition, rows...)...)
		}
	}
	change(3000)
	r, controllers := newReading[string](t), make(chan *faults.Controller, 1)
	r.more = []askback.Option{faults.Control(func(c *faults.Controller) { controllers <- c })}
	r.launch(mirroring(b, from, rowSink(b, to)))
	c := <-controllers
	for i, tasks := 0, c.Plan().Tasks; i < 20; i++ {
		change(100)
		c.Kill(tasks[i%len(tasks)].Alias)
		if time.Sleep(time.Duration(random.IntN(60)) * time.Millisecond); i%5 == 4 { // the pause varies where kills fall
			b.Fake.Compact()
			mirrors(r, b, to, want)
		}
	}
}

func TestMirrorLacksEarlierRows(t *testing.T) {
	t.Parallel()
	sideBySide(t, map[string]string{"another topic": "", "recreated": "recreated", "dropped state": "dropped"}, func(t *testing.T, how string) {
		b := kafkatest.Fake(t, kafkatest.Options{})
		from, to, other := b.Topic(1, compact), b.Topic(1), b.Topic(1)
		putRows(b, from, 0, "a=1")
		r := newReading[string](t).launch(mirroring(b, from, rowSink(b, to)))
		mirrors(r, b, to, map[string]string{"a": "1"})
		switch r.stop(); how {
		case "recreated":
			b.Delete(to)
			b.Create(to, 1)
			other = to
		case "dropped":
			r.more = []askback.Option{askback.WithDropState("out"), askback.WithWriteAgain("out")}
		}
		putRows(b, from, 0, "b=1")
		r.launch(mirroring(b, from, rowSink(b, other))).fails("topic "+other+" does not have the rows", "--drop-state out-rows")
		r.more = []askback.Option{askback.WithDropState("out-rows")}
		// The round that has failed may have had b, or been the empty one that follows a deploy.
		has := func(want ...string) func() bool {
			return func() bool {
				var got []string
				for _, record := range b.Committed(other) {
					got = append(got, fmt.Sprintf("%s=%s", record.Key, record.Value))
				}
				slices.Sort(got)
				return slices.Equal(got, want) || slices.Equal(got, append(want, "b=1"))
			}
		}
		r.launch(mirroring(b, from, rowSink(b, other))).until("all rows are written", has("a=1", "b=1"))
		putRows(b, from, 0, "a")
		r.until("it goes on", has("a=", "a=1", "b=1"))
		r.stop()
	})
}

// A deploy changes the keys: the old ones are deleted.
func TestMirrorFollowsNewKeys(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	from, to := b.Topic(1, compact), b.Topic(1)
	putRows(b, from, 0, "a=1")
	var job askback.Job
	r := newReading[string](t)
	r.more = []askback.Option{askback.WithJob(&job)}
	mirrors(r.launch(mirroring(b, from, rowSink(b, to))), b, to, map[string]string{"a": "1"})
	moveOn(r, &job)
	mirrors(r.launch(mirroring(b, from, kafka.WithKey(rowSink(b, to), format.JSON[string](), kafka.KeyOf))), b, to, map[string]string{`"a"`: "1"})
}

func TestMirrorRefusesSinks(t *testing.T) {
	b := kafkatest.Fake(t, kafkatest.Options{})
	for want, sink := range map[string]*kafka.Producer[textRow]{"declare Key": rowSink(b, "to").Key(nil), "AtLeastOnce": rowSink(b, "to").AtLeastOnce()} {
		newReading[string](t).launch(mirroring(b, "from", sink)).fails(want)
	}
}

// The errors of a mirror advise flags that repair it.
func TestMirrorRemedies(t *testing.T) {
	t.Parallel()
	cases := map[string]string{"lost position": "lost", "lost in the first run": "early", "other replay": "replay"}
	sideBySide(t, cases, func(t *testing.T, how string) {
		b := kafkatest.Fake(t, kafkatest.Options{})
		from, to, positions := b.Topic(1, compact), b.Topic(1), b.Topic(1, compact)
		r := newReading[string](t)
		launch := func() *reading[string] { return r.launch(mirroring(b, from, rowSink(b, to).Positions(positions))) }
		await := func(want map[string]string) {
			r.until(fmt.Sprint("the topic has ", want), func() bool {
				got := map[string]string{}
				for _, record := range b.Committed(to) {
					got[string(record.Key)] = string(record.Value)
				}
				return maps.Equal(got, want)
			})
		}
		controllers := make(chan *faults.Controller, 1)
		r.more = []askback.Option{faults.Control(func(c *faults.Controller) { controllers <- c })}
		putRows(b, from, 0, "a=1", "b=1")
		launch()
		await(map[string]string{"a": "1", "b": "1"})
		r.more = nil

		cause := "which it had committed"
		flags := []askback.Option{askback.WithRestore(), askback.WithDropState("out-rows")}
		switch how {
		case "lost":
			r.stop()
			b.Delete(positions)
			launch()
		case "early":
			b.Delete(positions)
			c := <-controllers
			for _, task := range c.Plan().Tasks {
				c.Kill(task.Alias)
			}
			flags = flags[:1]
		case "replay":
			r.stop()
			older := t.TempDir()
			must.Do(t, os.CopyFS(older, os.DirFS(r.dir)))
			putRows(b, from, 0, "a=2")
			launch()
			await(map[string]string{"a": "2", "b": "1"})
			r.stop()
			putRows(b, from, 0, "a=1", "b=2")
			r.dir = older
			cause = "other ones in their place"
			launch()
		}
		r.fails(cause, "--restore --drop-state out-rows")
		if strings.Contains(r.err.Error(), "AtLeastOnce") {
			t.Errorf("the error advises an option that a mirror rejects: %v", r.err)
		}
		putRows(b, from, 0, "b=3")
		r.more = flags
		launch()
		await(map[string]string{"a": "1", "b": "3"})
		r.stop()
	})
}

// A mirror encodes its keys outside of the sink's task.
func TestMirrorWarnsOfLostKeyFields(t *testing.T) {
	type Day time.Time
	type key struct{ On Day }
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	sink := kafka.Sink(kafka.Config{}, format.Text(), "out")
	keyOf := kafka.Mirror(kafka.WithKey(sink, format.JSON[key](), func(string) key { return key{} })).NewKey()
	must.Get(keyOf(nil, "a"))
	must.Get(keyOf(nil, "b"))
	if strings.Count(logged.String(), "field On ") != 1 {
		t.Errorf("the log has %q", &logged)
	}
}
