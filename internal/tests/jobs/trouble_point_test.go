package jobs

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/jobdir"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// A runLog is what runs have logged, events too.
type runLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *runLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *runLog) option() askback.Option {
	return askback.WithLogger(slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelDebug})))
}

func (l *runLog) times(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

func (l *runLog) has(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if l.times(text) == 0 {
			t.Errorf("want %q in\n%s", text, &l.text)
		}
	}
}

const tookPoint = "took a restore point"

var oftenPoints = askback.WithRestorePointEvery(10 * time.Millisecond)

// cutOff ends a run without a drain, wherever its snapshots are.
func (j *job) cutOff(t topology.Topology, more ...askback.Option) {
	j.Helper()
	ctx, cancel := context.WithTimeout(j.Context(), time.Minute)
	defer cancel()
	options, done := j.begin()
	options = append(options, askback.OnProgress(func(askback.Progress) {
		if done() {
			cancel()
		}
	}))
	if _, err := askback.Run(ctx, t, append(options, more...)...); !errors.Is(err, context.Canceled) {
		j.Fatalf("the run has ended too early: %v", err)
	}
}

func (j *job) namesRestore(err error, more string) {
	j.Helper()
	if err == nil || !strings.Contains(err.Error(), "askback.WithRestore"+more) {
		j.Fatalf("the error does not name the way out: %v", err)
	}
}

func TestRestoreWithoutTheOldProgram(t *testing.T) {
	t.Parallel()
	j, restore := newJob(t), askback.WithRestore()
	j.must(keyed(j, 1, 2, sale.shop))
	j.crash(keyed(j, 2, 2, sale.shop))
	j.namesRestore(j.run(keyed(j, 3, 3, sale.shop)), " goes on")
	killed := must.Get(jobdir.Open(t.Context(), j.dir))
	if must.Do(t, killed.Close()); !strings.Contains(killed.Stale, "restore point") {
		t.Errorf("commands with --dir are told %q", killed.Stale)
	}

	j.must(keyed(j, 3, 3, sale.shop), askback.WithRestoreDryRun())
	j.want()
	faulty := stream.New("job")
	to(j, stream.Process("keep", func() *keeper[string, int64] { return new(keeper[string, int64]) },
		stream.OnKeyed(stream.KeyBy(from(j, faulty, "in", round(3)...), sale.shop), func(*keeper[string, int64], *stream.Context, sale, func(string)) error {
			return bolt.Permanent(errors.New("a fault"))
		})).Parallel(3))
	if j.run(faulty, restore) == nil {
		t.Fatal("a faulty program has begun")
	}
	j.crash(keyed(j, 3, 2, sale.shop)) // neither has touched the log
	j.want(eight("s%d 3")...)

	j.until = func() bool { return j.written() == 16 }
	j.cutOff(keyed(j, 3, 3, sale.shop), restore)
	j.mustFail(keyed(j, 3, 1, sale.shop), "--restore=point:2 (in Go, one more askback.WithRestore)", restore)
	j.must(keyed(j, 3, 1, sale.shop), restore, restore) // from what the last plan began with
	j.want(append(eight("s%d 2"), eight("s%d 3")...)...)

	j.crash(keyed(j, 4, 1, sale.shop))
	j.must(keyed(j, 5, 1, sale.shop), restore, restore) // left in place
	j.want(eight("s%d 5")...)
}

var rarePoints = askback.WithRestorePointEvery(time.Hour)

// A job is killed before it has taken a restore point, and its program is gone.
func TestRestoreFromTheStart(t *testing.T) {
	t.Parallel()
	j, log, out, restore := newJob(t), new(runLog), filepath.Join(t.TempDir(), "out"), askback.WithRestore()
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic := b.Topic(1)
	published := func() (lines int) {
		for _, name := range must.Get(filepath.Glob(out + "*[0-9]")) {
			lines += strings.Count(string(must.Get(os.ReadFile(name))), "\n")
		}
		return lines
	}
	program := func(rounds, tasks, total int) *stream.Topology {
		top := stream.New("job")
		counts := keep(stream.KeyBy(from(j, top, "in", round(rounds)...), sale.shop), 0, countUnder(sale.shop)).Parallel(tasks)
		to(j, counts)
		stream.To(counts.Global(), "file", files.Sink[string](out))
		stream.To(counts.Global(), "topic", kafka.Sink(kafka.Config{Brokers: []string{b.Addr}}, format.JSON[string](), topic))
		j.until = func() bool {
			return (total == 0 || j.written() >= 8) && published() >= total && len(b.Committed(topic)) >= total
		}
		return top
	}
	j.cutOff(program(1, 2, 8), rarePoints)
	j.namesRestore(j.run(program(1, 3, 0)), " goes on")
	j.must(program(1, 3, 0), askback.WithRestoreDryRun(), log.option())
	log.has(t, "the job's start, with no state", "begins as a new source", `sink \"file\" goes on`, `sink \"topic\" goes on`)
	j.want()

	j.cutOff(program(1, 3, 16), restore, rarePoints)
	slices.Sort(j.lines)
	j.want(eight("s%d 1")...)
	j.cutOff(program(1, 1, 24), restore, restore, rarePoints) // the start is still its restore point
	j.must(program(2, 1, 32))
	j.must(program(3, 2, 40))
	if j.want(eight("s%d 3")...); published() != 40 || len(b.Committed(topic)) != 40 {
		t.Errorf("%d lines and %d records, want 40", published(), len(b.Committed(topic)))
	}
}

func TestRestoreFromTheStartPassesInputThatIsGone(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"purged", "kafka", "followed", "webhook"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, log, in := newJob(t), new(runLog), fadingInputs[name](t)
			in.put(`{"Sec":1,"Shop":"a"}`)
			in.put(`{"Sec":2,"Shop":"a"}`)
			top := counting(j, in)
			j.until = func() bool { return j.written() == 2 }
			j.cutOff(top, askback.WithSnapshotEvery(time.Hour), rarePoints)
			in.lose()
			in.put(`{"Sec":3,"Shop":"b"}`)
			j.must(counting(j, in), askback.WithRestore(), log.option())
			log.has(t, "MAY LOSE input that was deleted")
			j.want("b 1")
		})
	}
}

func TestRestoreKeepsStateDropped(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	j.must(keyed(j, 1, 2, sale.shop))
	j.until = func() bool { return j.written() == 8 }
	j.cutOff(keyed(j, 2, 2, sale.shop), askback.WithDropState("keep"))
	j.must(keyed(j, 2, 2, sale.shop), askback.WithRestore())
	j.want(eight("s%d 1")...)
}

// Wherever the point falls, each count follows from it once, and the file sink goes on.
func TestRestorePointOfARunningJob(t *testing.T) {
	t.Parallel()
	j, log, out := newJob(t), new(runLog), filepath.Join(t.TempDir(), "out")
	program := func(rounds, tasks int) *stream.Topology {
		top := stream.New("job")
		counts := keep(stream.KeyBy(from(j, top, "in", round(rounds)...), sale.shop), 0, countUnder(sale.shop)).Parallel(tasks)
		to(j, counts)
		stream.To(counts.Global(), "file", files.Sink[string](out))
		return top
	}
	j.until = func() bool { return log.times(tookPoint) > 0 }
	j.cutOff(program(2000, 2), oftenPoints, log.option())
	j.crash(program(2001, 2))
	j.must(program(2002, 3), askback.WithRestore(), log.option())
	var want []string
	for i := 8*2002 - max(16, len(j.lines)); i < 8*2002; i++ {
		want = append(want, fmt.Sprint("s", i%8, " ", i/8+1))
	}
	j.want(want...)
	if stores := must.Get(filepath.Glob(filepath.Join(j.dir, "jetstream/*/streams/askback~*"))); len(stores) != 1 {
		t.Errorf("stores: %v", stores)
	}
}

// The step returns only when the restore point that waits for it has given way.
func TestRestorePointGivesWay(t *testing.T) {
	t.Parallel()
	j, log, handle, top := newJob(t), new(runLog), new(askback.Job), stream.New("job")
	var saved atomic.Bool
	var saving sync.WaitGroup
	defer saving.Wait()
	to(j, keep(stream.KeyBy(from(j, top, "in", sale{}), sale.shop), 0, func(*stream.State[string, int64], sale) string {
		saving.Go(func() {
			for log.times("the restore point is put off") == 0 && t.Context().Err() == nil {
				time.Sleep(20 * time.Millisecond)
				ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
				_ = handle.Savepoint(ctx, filepath.Join(j.dir, "early")) // it waits for this step too
				cancel()
			}
			if err := handle.Savepoint(t.Context(), filepath.Join(j.dir, "saved")); err != nil {
				t.Error(err)
			}
			saved.Store(true)
		})
		for log.times("the restore point is put off") == 0 && t.Context().Err() == nil {
			time.Sleep(time.Millisecond)
		}
		return "done"
	}).Parallel(2))
	j.until = saved.Load
	j.must(top, oftenPoints, log.option(), askback.WithJob(handle))
}

func serveJetStream(t *testing.T, room int64) string {
	return natstest.Serve(t, &server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir(), JetStreamMaxStore: room, JetStreamMaxMemory: room,
	}).ClientURL()
}

func TestStoreTooSmallForARestorePoint(t *testing.T) {
	t.Parallel()
	j, log := newJob(t), new(runLog)
	j.dir, j.until = "", func() bool { return log.times("without a recent restore point") > 0 }
	j.must(keyed(j, 1, 2, sale.shop), askback.WithServer(serveJetStream(t, 4<<20)), askback.WithKeep(), oftenPoints, log.option())
	j.want(eight("s%d 1")...)
}

func TestRestorePointsUntilTheServerHasSynced(t *testing.T) {
	t.Parallel()
	j, url := newJob(t), serveJetStream(t, 1<<30)
	nc, js := natstest.MakeStream(t, url, "IN")
	defer nc.Close()
	stores := func() []natsstore.Info { return must.Get(natsstore.List(t.Context(), nc, natsstore.Name{})) }
	run := func(rounds int, more ...askback.Option) {
		j.must(keyed(j, rounds, 2, sale.shop), append(more, askback.WithServer(url), askback.WithKeep())...)
	}
	j.dir = ""
	run(1, askback.WithRestorePointEvery(0)) // so its start is none of them
	for i := range 4 {
		run(i + 1)
	}
	all := stores()
	if len(all) != 3 {
		t.Fatalf("stores: %v", all)
	}
	// A power cut takes the newest, and the blocks of the one before.
	must.Do(t, js.DeleteStream(t.Context(), all[2].Stream()))
	cut := must.Get(js.Stream(t.Context(), all[1].Stream()))
	must.Do(t, cut.Purge(t.Context()))
	run(2, askback.WithRestore())
	j.want(eight("s%d 2")...)

	for info := range js.ListStreams(t.Context()).Info() {
		if c := info.Config; c.Metadata["askback.plan"] != "" {
			c.Metadata["askback.sync_interval"] = "10ms"
			must.Get(js.UpdateStream(t.Context(), c))
		}
	}
	j.until = func() bool { return len(stores()) == 1 }
	run(3, oftenPoints)
}

func TestRestoreOfASourceWithoutAPosition(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"kafka", "purged"} {
		j, log, in := newJob(t), new(runLog), fadingInputs[name](t)
		j.must(keyed(j, 1, 2, sale.shop))
		top := keyed(j, 1, 2, sale.shop)
		stream.To(stream.From(top, "added", in.source()), "file", files.Sink[sale](filepath.Join(t.TempDir(), "out")))
		j.until = func() bool { return false }
		j.must(top, askback.WithRestoreDryRun(), log.option())
		if log.has(t, `\"added\" has no position`, "it loses all since then"); log.times(`\"in\" has no position`) > 0 {
			t.Errorf("one that has:\n%s", &log.text)
		}
	}
}

// A fadingInput is a source outside. Lose removes the second of its two records, or both.
type fadingInput struct {
	source func() stream.Source[sale]
	put    func(record string)
	lose   func()
	told   string
}

func fadingStream(told string, lose func(context.Context, natsjs.JetStream, natsjs.Stream) error) func(*testing.T) fadingInput {
	return func(t *testing.T) fadingInput {
		nc := must.Get(nats.Connect(serveJetStream(t, 1<<30)))
		t.Cleanup(nc.Close)
		js := must.Get(natsjs.New(nc))
		s := must.Get(js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "IN"}))
		return fadingInput{
			func() stream.Source[sale] { return jetstream.Read(jetstream.Messages(nc, "IN"), format.JSON[sale]()) },
			func(record string) { must.Get(js.Publish(t.Context(), "IN", []byte(record))) },
			func() { must.Do(t, lose(t.Context(), js, s)) }, told,
		}
	}
}

var fadingInputs = map[string]func(*testing.T) fadingInput{
	"purged":  fadingStream("messages 2 to 2 of stream IN", func(ctx context.Context, _ natsjs.JetStream, s natsjs.Stream) error { return s.Purge(ctx) }),
	"deleted": fadingStream("1 of the messages 2 to 2", func(ctx context.Context, _ natsjs.JetStream, s natsjs.Stream) error { return s.DeleteMsg(ctx, 2) }),
	"made anew": fadingStream("stream IN was made anew", func(ctx context.Context, js natsjs.JetStream, _ natsjs.Stream) error {
		deleted := js.DeleteStream(ctx, "IN")
		_, err := js.CreateStream(ctx, natsjs.StreamConfig{Name: "IN"})
		return errors.Join(deleted, err)
	}),
	"kafka": func(t *testing.T) fadingInput {
		b := kafkatest.Fake(t, kafkatest.Options{})
		topic := b.Topic(1)
		return fadingInput{
			func() stream.Source[sale] {
				return kafka.Source(kafka.Config{Brokers: []string{b.Addr}}, format.JSON[sale](), topic)
			},
			func(record string) { b.Produce(&kgo.Record{Topic: topic, Value: []byte(record)}) },
			func() {
				var before kadm.Offsets
				before.AddOffset(topic, 0, 2, -1)
				must.Do(t, must.Get(b.Admin().DeleteRecords(t.Context(), before)).Error())
			}, "offsets 1 to 1 were deleted",
		}
	},
	"followed": func(t *testing.T) fadingInput {
		file := filepath.Join(t.TempDir(), "in.log")
		return fadingInput{
			func() stream.Source[sale] { return files.Follow(format.JSON[sale](), file) },
			func(record string) {
				f := must.Get(os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
				must.Get(fmt.Fprintln(f, record))
				must.Do(t, f.Close())
			},
			func() { must.Do(t, os.Remove(file)) }, "all after line 1 of the file",
		}
	},
	"webhook": func(t *testing.T) fadingInput {
		nc, address := must.Get(nats.Connect(serveJetStream(t, 1<<30))), natstest.FreeAddress(t)
		t.Cleanup(nc.Close)
		var sending sync.WaitGroup
		t.Cleanup(sending.Wait)
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		return fadingInput{
			func() stream.Source[sale] {
				return journal.Webhook(address, format.JSON[sale]()).Conn(nc).Journal(journal.Options{Stream: "IN", MaxBytes: 64 << 20}).
					Key(func(_ http.Header, body []byte) string { return string(body) })
			},
			func(record string) {
				sending.Go(func() {
					for ; t.Context().Err() == nil; time.Sleep(5 * time.Millisecond) {
						if answer, err := client.Post("http://"+address, "application/json", strings.NewReader(record)); err == nil {
							if answer.Body.Close(); answer.StatusCode < 300 {
								return
							}
						}
					}
				})
			},
			func() { must.Do(t, must.Get(must.Get(natsjs.New(nc)).Stream(t.Context(), "IN")).Purge(t.Context())) }, "after request 1",
		}
	},
}

func TestRestorePassesInputThatIsGone(t *testing.T) {
	t.Parallel()
	for name, open := range fadingInputs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, in, items := newJob(t), open(t), 0
			program := func() *stream.Topology { return counting(j, in) }
			put := func() { items++; in.put(fmt.Sprintf(`{"Sec":%d,"Shop":"a"}`, items)) }
			put()
			j.must(program())
			put()
			j.cutOff(program(), askback.WithSnapshotEvery(time.Hour))
			log := new(runLog)
			if j.must(program(), askback.WithRestoreDryRun(), log.option()); log.times("LOSES")+log.times("cannot tell") > 0 {
				t.Errorf("before the loss:\n%s", &log.text)
			}
			in.lose()
			if name == "purged" {
				j.mustFail(program(), reading.Restore)
			}
			j.must(program(), askback.WithRestoreDryRun(), log.option())
			log.has(t, "LOSES", in.told, "writes its results again")
			put()
			j.must(program(), askback.WithRestore())
			j.want("a 2")
			put()
			j.must(program())
			j.want("a 3")
		})
	}
}

// The killed job has counted records that its restore point knows nothing of, and they are gone.
func TestRestoreTellsOfInputThatCameAndWent(t *testing.T) {
	t.Parallel()
	const record = `{"Shop":"a"}`
	topics := func(t *testing.T, declare func(kafka.Config) *kafka.Topics[sale], settings ...string) (*kafkatest.Broker, fadingInput) {
		b := kafkatest.Fake(t, kafkatest.Options{})
		b.Create("in", 1, settings...)
		return b, fadingInput{
			source: func() stream.Source[sale] { return declare(kafka.Config{Brokers: []string{b.Addr}}) },
			put:    func(record string) { b.Produce(&kgo.Record{Topic: "in", Key: []byte("a"), Value: []byte(record)}) },
		}
	}
	named := func(c kafka.Config) *kafka.Topics[sale] { return kafka.Source(c, format.JSON[sale](), "in") }
	matching := func(c kafka.Config) *kafka.Topics[sale] { return kafka.Source(c, format.JSON[sale]()).Matching("in.*") }
	expire := func(t *testing.T, b *kafkatest.Broker, topic string, partition int32, first int64) {
		var before kadm.Offsets
		before.AddOffset(topic, partition, first, -1)
		must.Do(t, must.Get(b.Admin().DeleteRecords(t.Context(), before)).Error())
	}
	newTopic := func(b *kafkatest.Broker) func() {
		return func() {
			b.Create("in2", 1)
			b.Produce(&kgo.Record{Topic: "in2", Value: []byte(record)})
		}
	}
	for name, open := range map[string]func(*testing.T) (in fadingInput, come func()){
		"new partition": func(t *testing.T) (fadingInput, func()) {
			b, in := topics(t, named)
			in.lose, in.told = func() { expire(t, b, "in", 1, 1) }, "which the restore point does not know: offsets 0 to 0 were deleted"
			return in, func() {
				b.Grow("in", 2)
				b.Produce(&kgo.Record{Topic: "in", Partition: 1, Value: []byte(record)})
			}
		},
		"new topic": func(t *testing.T) (fadingInput, func()) {
			b, in := topics(t, matching)
			in.lose, in.told = func() { expire(t, b, "in2", 0, 1) }, "which the restore point does not know: offsets 0 to 0 were deleted"
			return in, newTopic(b)
		},
		"deleted topic": func(t *testing.T) (fadingInput, func()) {
			b, in := topics(t, matching)
			in.lose, in.told = func() { b.Delete("in2") }, "MAY LOSE input that it cannot list: the records of any matching topic"
			return in, newTopic(b)
		},
		"compacted": func(t *testing.T) (fadingInput, func()) {
			b, in := topics(t, func(c kafka.Config) *kafka.Topics[sale] { return named(c).Compacted() }, "cleanup.policy=compact")
			in.lose = func() { expire(t, b, "in", 0, 2) } // the line is the same for any cause
			in.told = "MAY LOSE input that it cannot list: the records after the restore point that compaction has removed"
			return in, func() { in.put(record) }
		},
		"file": func(t *testing.T) (fadingInput, func()) {
			dir, written := t.TempDir(), 0
			write := func(name string) {
				written++
				must.Do(t, os.WriteFile(filepath.Join(dir, name), fmt.Appendf(nil, `{"Sec":%d,"Shop":"a"}`+"\n", written), 0o600))
			}
			return fadingInput{
				func() stream.Source[sale] { return files.Follow(format.JSON[sale](), filepath.Join(dir, "*.log")) },
				func(string) { write(fmt.Sprint(written, ".log")) },
				func() { must.Do(t, os.Remove(filepath.Join(dir, "brief.log"))) },
				"MAY LOSE input that it cannot list: the lines of any file that appeared after the restore point",
			}, func() { write("brief.log") }
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, log := newJob(t), new(runLog)
			in, come := open(t)
			in.put(record)
			j.must(counting(j, in))
			come()
			j.cutOff(counting(j, in))
			in.lose()
			in.put(record)
			j.must(counting(j, in), askback.WithRestore(), log.option())
			log.has(t, in.told)
			j.want("a 2")
			in.put(record)
			j.must(counting(j, in))
			j.want("a 3")
		})
	}
}

// counting counts the sales of an input, until it has written a line.
func counting(j *job, in fadingInput) *stream.Topology {
	top := stream.New("job")
	to(j, keep(stream.KeyBy(stream.From(top, "in", in.source()), sale.shop), 0, countUnder(sale.shop)))
	j.until = func() bool { return j.written() > 0 }
	return top
}

func TestRestorePassesAListedFile(t *testing.T) {
	t.Parallel()
	j, dir, log := newJob(t), t.TempDir(), new(runLog)
	const lines = 50_000
	for _, shop := range []string{"a", "b", "c"} {
		must.Do(t, os.WriteFile(filepath.Join(dir, shop), []byte(strings.Repeat(`{"Shop":"`+shop+`"}`+"\n", lines)), 0o600))
	}
	drain := make(chan struct{})
	begun := sync.OnceFunc(func() { close(drain) })
	program := func(pause time.Duration) *stream.Topology {
		top := stream.New("job")
		in := stream.Map(stream.From(top, "in", files.Read(format.JSON[sale](), dir).AtOnce(1)), "slow", func(v sale) sale {
			begun()
			time.Sleep(pause)
			return v
		})
		to(j, keep(stream.KeyBy(in, sale.shop), 0, countUnder(sale.shop)))
		j.until = func() bool { return false }
		return top
	}
	j.must(program(100*time.Microsecond), askback.WithDrain(drain, 0))
	must.Do(t, os.Remove(filepath.Join(dir, "b")))
	j.must(program(0), askback.WithRestore(), log.option())
	if log.has(t, "all after line 0 of the file"); !slices.Contains(j.lines, fmt.Sprint("a ", lines)) || !slices.Contains(j.lines, fmt.Sprint("c ", lines)) {
		t.Errorf("%d lines", len(j.lines))
	}
}
