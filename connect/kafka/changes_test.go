//go:build unix

package kafka_test

import (
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

func TestTopicsChangeOnFake(t *testing.T) {
	t.Parallel()
	changeCases(t, kafkatest.Fake)
}

func TestTopicsChangeOnKafka(t *testing.T) {
	suite.System(t)
	t.Parallel()
	changeCases(t, kafkatest.Real)
}

// changeCases change the topics of a source, or their partitions, between two programs.
func changeCases(t *testing.T, start kafkatest.Start) {
	sideBySide(t, map[string]func(*testing.T, *kafkatest.Broker){
		"removed": resumesRemovedTopic, "rescaled": resumesInOtherTasks, "recreated": resumesNoRecreatedTopic,
		"bounded": resumesUpToBound, "ended": resumesNoEndedTask, "event_time": passesRemovedTopic,
		"grown": noticesLossInNewPartition, "aged": addsTopicAtEarliest,
	}, func(t *testing.T, run func(*testing.T, *kafkatest.Broker)) { run(t, start(t, kafkatest.Options{})) })
}

// startTasks starts a source with so many tasks. Another number is another plan, to which the state moves.
func (r *reading[T]) startTasks(tasks int, source *kafka.Topics[T]) *reading[T] {
	return r.run(func(top *stream.Topology) stream.Stream[T] {
		return stream.From(top, "in", source).Parallel(tasks)
	})
}

// readsOn has a run find a new partition of a topic, and then stops it. By then it has ended the
// partitions of the topics that it does not read, and has listed them since.
func readsOn(r *reading[string], b *kafkatest.Broker, topic string, partition int, before ...string) (all []string) {
	r.t.Helper()
	r.has(before...)
	r.until("it has listed", func() bool { return r.lagging(0) > 0 })
	all = append(before, "in "+strconv.Itoa(partition))
	b.Grow(topic, partition+1)
	putTexts(b, topic, partition, all[len(all)-1])
	r.has(all...)
	r.stop()
	return all
}

func resumesRemovedTopic(t *testing.T, b *kafkatest.Broker) {
	kept, removed := b.Topic(1), b.Topic(1)
	putTexts(b, removed, 0, "a")
	r := startReading(t, textsOf(b, kept, removed))
	r.has("a")
	r.stop()
	putTexts(b, removed, 0, "b")
	all := readsOn(r.start(textsOf(b, kept)), b, kept, 1, "a")
	all = readsOn(r.start(textsOf(b, kept, removed)), b, kept, 2, append(all, "b")...)

	putTexts(b, removed, 0, "c")
	all = readsOn(r.start(textsOf(b).Matching(kept)), b, kept, 3, all...)
	r.start(textsOf(b).Matching(kept + "|" + removed)).has(append(all, "c")...)
}

func resumesInOtherTasks(t *testing.T, b *kafkatest.Broker) {
	kept, removed := b.Topic(2), b.Topic(2)
	putTexts(b, removed, 0, "a")
	putTexts(b, removed, 1, "b")
	r := newReading[string](t).startTasks(2, textsOf(b, kept, removed))
	r.has("a", "b")
	r.stop()
	putTexts(b, removed, 0, "c")
	putTexts(b, removed, 1, "d")
	all := readsOn(r.startTasks(1, textsOf(b, kept, removed).Except(removed)), b, kept, 2, "a", "b")
	r.startTasks(3, textsOf(b, kept, removed)).has(append(all, "c", "d")...)
}

func resumesNoRecreatedTopic(t *testing.T, b *kafkatest.Broker) {
	kept, removed := b.Topic(1), b.Topic(1)
	putTexts(b, removed, 0, "a")
	r := startReading(t, textsOf(b, kept, removed))
	r.has("a")
	r.stop()
	b.Delete(removed)
	all := readsOn(r.start(textsOf(b, kept)), b, kept, 1, "a")
	b.Create(removed, 1)
	putTexts(b, removed, 0, "x", "y")
	r.start(textsOf(b, kept, removed)).fails("topic "+removed+" was recreated", "AcceptLoss")
	r.start(textsOf(b, kept, removed).AcceptLoss()).has(append(all, "x", "y")...)
}

// heldSource returns bounded sources that cannot pass a record of more than one letter until they are free.
func heldSource(b *kafkatest.Broker, free *atomic.Bool) func(topics ...string) *kafka.Topics[string] {
	f := format.Func(func(record []byte) (string, error) {
		if len(record) > 1 && !free.Load() {
			return "", bolt.Outage(errors.New("the registry is away"))
		}
		return string(record), nil
	}, nil)
	return func(topics ...string) *kafka.Topics[string] {
		return kafka.Source(kafka.Config{Brokers: []string{b.Addr}}, f, topics...).Bounded()
	}
}

func resumesUpToBound(t *testing.T, b *kafkatest.Broker) {
	var free atomic.Bool
	kept, removed, source := b.Topic(1), b.Topic(1), heldSource(b, &free)
	putTexts(b, kept, 0, "k", "held k")
	putTexts(b, removed, 0, "r", "held r")
	r := startReading(t, source(kept, removed))
	r.has("k", "r")
	r.stop()
	putTexts(b, removed, 0, "beyond")
	r.start(source(kept)).shows("the registry is away")
	r.stop()
	free.Store(true)
	r.start(source(kept, removed)).ends().has("k", "held k", "r", "held r")
}

// One of two tasks has only a partition of the removed topic, and so ends.
func resumesNoEndedTask(t *testing.T, b *kafkatest.Broker) {
	var free atomic.Bool
	kept, removed, source := b.Topic(1), b.Topic(2), heldSource(b, &free)
	putTexts(b, kept, 0, "k", "held k")
	putTexts(b, removed, 0, "r", "held r")
	putTexts(b, removed, 1, "s", "held s")
	r := newReading[string](t).startTasks(2, source(kept, removed))
	r.has("k", "r", "s")
	r.stop()
	without := func() {
		r.startTasks(2, source(kept)).until("a task has ended", func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			return slices.ContainsFunc(r.progress.Tasks, func(task askback.TaskInfo) bool {
				return task.State == askback.Complete || task.State == askback.Finishing
			})
		})
		r.stop()
	}
	without()
	r.startTasks(2, source(kept, removed)).fails("did not read partition "+removed, "another number of tasks")
	without()
	free.Store(true)
	r.startTasks(3, source(kept, removed)).ends().has("k", "held k", "r", "held r", "s", "held s")
}

// A topic that is not read holds no window open. When it is read again, it does.
func passesRemovedTopic(t *testing.T, b *kafkatest.Broker) {
	kept, removed := b.Topic(1), b.Topic(1)
	counting := func(topics ...string) func(*stream.Topology) stream.Stream[int64] {
		return func(top *stream.Topology) stream.Stream[int64] {
			timed := stream.AssignTime(stream.From(top, "in", textsOf(b, topics...)), "time", func(seconds string) time.Time {
				return time.Unix(1767225600+int64(must.Get(strconv.Atoi(seconds))), 0)
			}, 0)
			counts := stream.WindowAll(timed, stream.Tumbling(time.Minute)).DropLate().Count("count")
			return stream.Map(counts, "value", func(r stream.Result[struct{}, int64]) int64 { return r.Value })
		}
	}
	putTexts(b, kept, 0, "1", "61")
	putTexts(b, removed, 0, "2", "62")
	r := newReading[int64](t).run(counting(kept, removed))
	r.has("2")
	r.stop()
	putTexts(b, kept, 0, "63", "121")
	r.run(counting(kept)).has("2", "3")
	r.stop()
	putTexts(b, kept, 0, "181")
	putTexts(b, removed, 0, "122", "123", "124", "182")
	r.run(counting(kept, removed)).has("2", "3", "4")
}

func noticesLossInNewPartition(t *testing.T, b *kafkatest.Broker) {
	topic, file := b.Topic(1), filepath.Join(t.TempDir(), "savepoint")
	putTexts(b, topic, 0, "a")
	var job askback.Job
	r := newReading[string](t)
	r.more = []askback.Option{askback.WithJob(&job)}
	r.start(textsOf(b, topic)).has("a")
	must.Do(t, job.Savepoint(t.Context(), file))
	r.stop()
	b.Grow(topic, 2)
	putTexts(b, topic, 1, "lost", "lost", "b")
	deleteBefore(t, b, topic, 1, 2)

	r.more = nil
	r.start(textsOf(b, topic)).fails(topic+"/1", "offsets 0 to 1 were deleted", "AcceptLoss")
	r.dir, r.more = t.TempDir(), []askback.Option{askback.WithSavepoint(file)}
	r.start(textsOf(b, topic)).fails(topic+"/1", "offsets 0 to 1 were deleted", "AcceptLoss")
	r.start(textsOf(b, topic).AcceptLoss()).has("a", "b")
}

// What retention took before a topic was added is no loss.
func addsTopicAtEarliest(t *testing.T, b *kafkatest.Broker) {
	first, added := b.Topic(1), b.Topic(2)
	putTexts(b, first, 0, "a")
	for partition, text := range []string{"b", "c"} {
		putTexts(b, added, partition, "old", text)
		deleteBefore(t, b, added, int32(partition), 1)
	}
	r := newReading[string](t).startTasks(2, textsOf(b, first))
	r.has("a")
	r.until("both tasks have listed", func() bool { return r.lagging(0) == 2 })
	r.stop()
	r.startTasks(2, textsOf(b, first, added)).has("a", "b", "c")
}
