//go:build unix

package kafka_test

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

func refusesTopicRecreatedBetweenTasks(l *sinkLab) {
	l.write(claimSinkTask(l, l.sink(), 0, ""), "1", "one")
	l.write(claimSinkTask(l, l.sink(), 0, "1"), "2")
	l.Delete(l.topic)
	l.Create(l.topic, 3)
	err := claimSinkTask(l, l.sink(), 0, "2").Write(l.t.Context(), "3", "two")
	l.fails(err, bolt.IsPermanent, "was recreated", "--write-again")
	l.has()
}

// A sink that is AtLeastOnce has no position, so only its snapshots and savepoints name its topics.
func TestSinkFailsOnRecreatedTopic(t *testing.T) {
	t.Parallel()
	sideBySide(t, map[string]bool{"exactly once": false, "at least once": true}, func(t *testing.T, atLeastOnce bool) {
		l := newSinkLab(t, fakeOf(t, 1))
		in, r, file := l.Topic(1), newReading[string](t), filepath.Join(t.TempDir(), "savepoint")
		sink, job := l.sink(), new(askback.Job)
		if atLeastOnce {
			sink.AtLeastOnce()
		}
		start := func(options ...askback.Option) *reading[string] {
			top := stream.New(l.name)
			stream.To(stream.From(top, "in", textsOf(l.Broker, in)), "out", sink)
			job = new(askback.Job)
			r.more = append(options, askback.WithJob(job))
			return r.launch(top)
		}
		copies := func(text string) {
			t.Helper()
			putTexts(l.Broker, in, 0, text)
			written := func() bool { return slices.Contains(committedTexts(l.Broker, l.topic), text) }
			r.until("it has written "+text, written)
		}
		recreate := func() {
			l.Delete(l.topic)
			l.Create(l.topic, 3)
		}
		start()
		copies("first")
		must.Do(t, job.Savepoint(t.Context(), file))
		copies("second")
		r.stop()
		recreate()
		start().fails("was recreated", "--write-again out")
		start(askback.WithWriteAgain("out"))
		copies("third")
		r.stop()
		start()
		copies("fourth")
		r.stop()
		l.has("third", "fourth")

		recreate()
		r.dir = t.TempDir()
		start(askback.WithSavepoint(file)).fails("--write-again out")
		r.dir = t.TempDir()
		start(askback.WithSavepoint(file), askback.WithWriteAgain("out"))
		copies("fifth")
		r.stop()
		l.has("second", "third", "fourth", "fifth")

		recreate()
		r.dir, sink = t.TempDir(), sink.TakeOver()
		start()
		copies("afresh")
	})
}
