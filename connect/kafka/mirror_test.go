//go:build unix

package kafka_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

type textRow = kafka.Row[string, string]

func rowSink(b *kafkatest.Broker, topic string) *kafka.Producer[textRow] {
	return kafka.Sink(configOf(b), format.Func(nil, func(dst []byte, r textRow) ([]byte, error) { return append(dst, r.Value...), nil }), topic).Key(kafka.KeyOf)
}

func mirroring(b *kafkatest.Broker, from string, to *kafka.Producer[textRow], options ...kafka.TableOption) *stream.Topology {
	top := stream.New("mirroring")
	table.To(kafka.Table(top, "rows", configOf(b), format.Text(), from, options...), "out", kafka.Mirror(to))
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

func TestMirrorFillsAnotherTopic(t *testing.T) {
	t.Parallel()
	sideBySide(t, map[string]bool{"another topic": false, "recreated": true}, func(t *testing.T, recreated bool) {
		b := kafkatest.Fake(t, kafkatest.Options{})
		from, to, other := b.Topic(1, compact), b.Topic(1), b.Topic(1)
		putRows(b, from, 0, "a=1")
		r := newReading[string](t).launch(mirroring(b, from, rowSink(b, to)))
		mirrors(r, b, to, map[string]string{"a": "1"})
		r.stop()
		if recreated {
			b.Delete(to)
			b.Create(to, 1)
			other = to
		}
		putRows(b, from, 0, "b=1")
		mirrors(r.launch(mirroring(b, from, rowSink(b, other))), b, other, map[string]string{"a": "1", "b": "1"})
		putRows(b, from, 0, "a")
		mirrors(r, b, other, map[string]string{"b": "1"})
		r.stop()
	})
}

// The topic has rounds that the job does not remember. It gets only the difference, and keeps the keys of others.
func TestMirrorReconciles(t *testing.T) {
	t.Parallel()
	cases := map[string]string{
		"older savepoint": "savepoint", "older log": "log", "dropped rows": "rows", "afresh": "afresh",
		"lost position": "position", "shared topic": "shared", "as many rows": "savepoint, as many",
		"as many dropped rows": "rows, as many", "shared topic, no stale key": "shared, whole",
	}
	sideBySide(t, cases, reconciles(kafkatest.Fake))
}

func TestMirrorReconcilesOnKafka(t *testing.T) {
	suite.System(t)
	t.Parallel()
	reconciles(kafkatest.Real)(t, "savepoint")
}

func reconciles(broker func(testing.TB, kafkatest.Options) *kafkatest.Broker) func(*testing.T, string) {
	return func(t *testing.T, how string) {
		b := broker(t, kafkatest.Options{})
		from, to, positions := b.Topic(1, compact), b.Topic(2), b.Topic(1, compact)
		var job askback.Job
		r := newReading[string](t)
		r.more = []askback.Option{askback.WithJob(&job)}
		sink := rowSink(b, to).Positions(positions)
		putRows(b, from, 0, "same=1", "back=1", "returns=1")
		r.launch(mirroring(b, from, sink))
		mirrors(r, b, to, map[string]string{"same": "1", "back": "1", "returns": "1"})
		savepoint, older := filepath.Join(t.TempDir(), "savepoint"), t.TempDir()
		must.Do(t, job.Savepoint(t.Context(), savepoint))
		r.stop()
		must.Do(t, os.CopyFS(older, os.DirFS(r.dir)))

		r.more = nil
		putRows(b, from, 0, "back=2", "returns", "goes=1")
		r.launch(mirroring(b, from, sink))
		mirrors(r, b, to, map[string]string{"same": "1", "back": "2", "goes": "1"})
		r.stop()

		putRows(b, from, 0, "back=1", "returns=1", "goes")
		want := map[string]string{"same": "1", "back": "1", "returns": "1"}
		how, asMany := strings.CutSuffix(how, ", as many")
		for i := 0; i < 10 && !asMany; i++ { // more writes than the topic is ahead, so an older log shows at once
			want[fmt.Sprint("new", i)] = "1"
			putRows(b, from, 0, fmt.Sprint("new", i, "=1"))
		}
		switch how {
		case "savepoint":
			r.dir, r.more = t.TempDir(), []askback.Option{askback.WithSavepoint(savepoint)}
		case "log":
			r.dir = older
		case "rows":
			r.more = []askback.Option{askback.WithDropState("out-rows")}
		case "afresh":
			r.dir, sink = t.TempDir(), sink.TakeOver()
		case "position": // nothing tells whose the keys are, but the job has deleted this one
			b.Delete(positions)
		case "shared":
			putRows(b, to, 0, "foreign=1")
			r.more = []askback.Option{askback.WithDropState("out-rows")}
			r.launch(mirroring(b, from, sink)).fails("has 2 keys that the table lacks", "TakeOver")
			r.more, sink = nil, sink.TakeOver()
			want["goes"], want["foreign"] = "1", "1"
		case "shared, whole":
			putRows(b, to, 0, "foreign=1")
			putRows(b, from, 0, "goes=1")
			r.more = []askback.Option{askback.WithDropState("out-rows")}
			want["goes"], want["foreign"] = "1", "1"
		}
		mirrors(r.launch(mirroring(b, from, sink)), b, to, want)
		putRows(b, from, 0, "same")
		delete(want, "same")
		mirrors(r, b, to, want)
		r.stop()
	}
}

// Rows whose records a deploy changes are written again, though the rows themselves stay.
func TestMirrorRenewsRecords(t *testing.T) {
	t.Parallel()
	type (
		short struct {
			Key  string `json:"-"`
			Name string `json:"n,omitempty"`
		}
		long struct {
			Key  string `json:"-"`
			Name string `json:"name,omitempty"`
		}
	)
	b := kafkatest.Fake(t, kafkatest.Options{})
	from, to := b.Topic(1, compact), b.Topic(1)
	putRows(b, from, 0, "a=1", "b=1", "same=")
	putRows(b, to, 0, "foreign=1")
	r := newReading[string](t)
	before := func() *stream.Topology {
		as := func(r textRow) short { return short{r.Key, r.Value} }
		return mirroringAs(b, from, to, as, func(s short) string { return s.Key })
	}
	want := map[string]string{"a": `{"n":"1"}`, "b": `{"n":"1"}`, "same": "{}", "foreign": "1"}
	mirrors(r.launch(before()), b, to, want)
	r.stop()
	putRows(b, from, 0, "b")
	delete(want, "b")
	as := func(r textRow) long { return long{r.Key, r.Value} }
	r.launch(mirroringAs(b, from, to, as, func(l long) string { return l.Key }))
	mirrors(r, b, to, map[string]string{"a": `{"name":"1"}`, "same": "{}", "foreign": "1"})
	r.stop()
	mirrors(r.launch(before()), b, to, want)
	r.stop()

	type wider struct {
		Key  string `json:"-"`
		Name string `json:"n,omitempty"`
		More int
	}
	widen := func(r textRow) wider { return wider{Key: r.Key, Name: r.Value} }
	r.launch(mirroringAs(b, from, to, widen, func(w wider) string { return w.Key }))
	mirrors(r, b, to, map[string]string{"a": `{"n":"1","More":0}`, "same": `{"More":0}`, "foreign": "1"})
}

func mirroringAs[T any](b *kafkatest.Broker, from, to string, as func(textRow) T, key func(T) string) *stream.Topology {
	top := stream.New("mirroring")
	rows := table.Map(kafka.Table(top, "rows", configOf(b), format.Text(), from), "as", as)
	table.To(rows, "out", kafka.Mirror(kafka.Sink(configOf(b), format.JSON[T](), to).Key(key)))
	return top
}

// A mirror that may only write to its topic writes all rows, but cannot find stale keys.
func TestMirrorCannotRead(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	from, to := b.Topic(1, compact), b.Topic(1)
	putRows(b, from, 0, "a=1")
	var denies, refused atomic.Bool
	denies.Store(true)
	b.Fake.ControlKey(kmsg.ListOffsets.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.Fake.KeepControl()
		if req.(*kmsg.ListOffsetsRequest).Topics[0].Topic != to || !denies.Load() {
			return nil, nil, false
		}
		refused.Store(true)
		denies.Store(false)
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		partitions := []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: to, Partitions: partitions}}
		return resp, nil, true
	})
	r := newReading[string](t).launch(mirroring(b, from, rowSink(b, to)))
	r.until("the mirror has tried to read", refused.Load)
	mirrors(r, b, to, map[string]string{"a": "1"})
	r.stop()

	putRows(b, from, 0, "a", "b=1")
	denies.Store(true)
	r.more = []askback.Option{askback.WithDropState("out-rows")}
	r.launch(mirroring(b, from, rowSink(b, to))).fails("cannot be read", "ACL Read")
	mirrors(r.launch(mirroring(b, from, rowSink(b, to))), b, to, map[string]string{"b": "1"})
}

// At the end of its input the step before a mirror sends the whole table once more.
func TestMirrorOfBoundedTable(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	from, to := b.Topic(1, compact), b.Topic(1)
	putRows(b, from, 0, "a=1", "b=1")
	r := newReading[string](t).launch(mirroring(b, from, rowSink(b, to)))
	mirrors(r, b, to, map[string]string{"a": "1", "b": "1"})
	r.stop()
	putRows(b, from, 0, "a")
	r.launch(mirroring(b, from, rowSink(b, to), kafka.Bounded)).ends()
	mirrors(r, b, to, map[string]string{"b": "1"})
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

// A mirror encodes its keys outside of the sink's task.
func TestMirrorRefusesLostKeyFields(t *testing.T) {
	type key struct{ On struct{ at time.Time } }
	sink := kafka.Sink(kafka.Config{}, format.Text(), "out")
	keyOf := kafka.Mirror(kafka.WithKey(sink, format.JSON[key](), func(string) key { return key{} })).NewKey()
	for _, row := range []string{"a", "b"} {
		if _, err := keyOf(nil, row); !strings.Contains(fmt.Sprint(err), "field On ") {
			t.Errorf("the error of row %s is %v", row, err)
		}
	}
}
