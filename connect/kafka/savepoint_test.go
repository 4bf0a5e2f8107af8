//go:build unix

package kafka_test

import (
	"path/filepath"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
)

// Retention has deleted records that follow the position of an old savepoint.
func TestSavepointWhoseInputIsGone(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic, file := b.Topic(1), filepath.Join(t.TempDir(), "savepoint")
	putTexts(b, topic, 0, "a")
	var job askback.Job
	r := newReading[string](t)
	r.more = []askback.Option{askback.WithJob(&job)}
	r.start(textsOf(b, topic)).has("a")
	must.Do(t, job.Savepoint(t.Context(), file))
	r.stop()
	putTexts(b, topic, 0, "lost", "lost", "b")
	deleteBefore(t, b, topic, 0, 3)

	r.dir, r.more = t.TempDir(), []askback.Option{askback.WithSavepoint(file)}
	r.start(textsOf(b, topic)).fails("offsets 1 to 2 were deleted", "AcceptLoss")
	r.has("a")
	r.start(textsOf(b, topic).AcceptLoss()).has("a", "b")
}

func TestRestorePassesADeletedTopic(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	kept, deleted := b.Topic(1), b.Topic(2)
	putTexts(b, deleted, 0, "a")
	r := startReading(t, textsOf(b).Matching(kept+"|"+deleted))
	r.has("a")
	r.stop()
	b.Delete(deleted)
	putTexts(b, kept, 0, "b")
	r.more = []askback.Option{askback.WithRestore()}
	r.start(textsOf(b).Matching(kept+"|"+deleted)).has("a", "b")
}
