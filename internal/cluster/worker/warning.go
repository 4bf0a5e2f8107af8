package worker

import (
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// mostWarnings is how many a worker publishes in an hour. A source may warn of each file, and a sink
// at each restart, which would push the job's other events out of their stream.
const mostWarnings = 20

// warnings are those that were published since a moment.
type warnings struct {
	sync.Mutex
	since time.Time
	texts []string
}

// warn implements task.Config.OnWarning. The log has each warning.
func (w *worker) warn(alias msgid.Alias, step, text string) {
	text = step + ": " + withhold.Private(withhold.Passwords(text))
	w.log.Warn(text, zap.Stringer("task", alias))
	told := &w.warnings
	told.Lock()
	defer told.Unlock()
	if time.Since(told.since) >= time.Hour {
		told.since, told.texts = time.Now(), nil
	}
	if len(told.texts) == mostWarnings || slices.Contains(told.texts, text) {
		return
	}
	if told.texts = append(told.texts, text); len(told.texts) == mostWarnings {
		text += `; for up to an hour, only "askback logs" shows further warnings of this worker`
	}
	w.publish(cluster.Event{Kind: cluster.Warning, Task: alias.String(), Text: strings.ReplaceAll(text, "\n", " ")})
}
