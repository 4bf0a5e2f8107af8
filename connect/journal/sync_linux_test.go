package journal_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/testkit/disktest"
	"github.com/askback/askback/internal/testkit/must"
)

// A request is on the disk when its sender has the answer, unless the user has asked for less.
func TestWebhookSyncsBeforeItAnswers(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]askback.Option{
		"default": nil, "process": {askback.WithDurability(askback.Process)},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			disktest.NeedsDirtyPages(t, dir)
			h := startHook(t, events(), append(options, askback.WithDir(dir))...)
			atRisk := 0
			for i := range 10 {
				h.post(200, "seq", fmt.Sprintf(`{"N":%d}`, i))
				journal := must.Get(filepath.Glob(filepath.Join(dir, "jetstream/$G/streams/webhook-*/msgs/1.blk")))[0]
				if !bytes.Contains(must.Get(os.ReadFile(journal)), fmt.Appendf(nil, `{"N":%d}`, i)) {
					t.Fatalf("%s lacks request %d", journal, i)
				}
				if disktest.Unsynced(t, journal) {
					atRisk++
				}
			}
			if (atRisk > 0) != (name == "process") {
				t.Errorf("%d of 10 requests had status 200 and were not on the disk", atRisk)
			}
		})
	}
}

// A sink gets a value only when the log has on the disk which input the source has read.
func TestLogIsSyncedBeforeASinkWrites(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	disktest.NeedsDirtyPages(t, dir)
	h := &hook{t: t}
	unsynced := make(chan bool)
	sink := funcSink[string](func(ctx context.Context) error {
		log := filepath.Join(dir, "jetstream/$G/streams/askback-hooks/msgs/1.blk")
		return routine.Send(ctx, unsynced, disktest.Unsynced(t, log))
	})
	logger := slog.New(slog.NewTextHandler(h, nil))
	defer routine.Start(t.Context(), func(ctx context.Context) {
		_, _ = askback.Run(ctx, hookTopology(events(), sink), askback.WithDir(dir), askback.WithLogger(logger),
			askback.WithSnapshotEvery(time.Hour))
	})()
	defer http.DefaultClient.CloseIdleConnections()
	atRisk := 0
	for range 10 {
		h.post(200, "seq", `{"N":1}`)
		if <-unsynced {
			atRisk++
		}
	}
	if atRisk > 2 { // a task may have appended a record since, on which the value does not depend
		t.Errorf("%d of 10 values were written before the log was on the disk", atRisk)
	}
}
