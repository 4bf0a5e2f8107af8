package jobs

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/stream"
)

var ageLine = regexp.MustCompile(`(?m)^askback_savepoint_age_seconds\{topology="aged"\} (\S+)$`)

// A restart must not make the backups look fresh, or a job that restarts often never raises an alert.
func TestAgeOutlastsRestart(t *testing.T) {
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { s3test.Fail(w, 403, "AccessDenied") }))
	defer down.Close()
	s3test.Setenv(t, down.URL)
	dir, schedule := t.TempDir(), savepoint.Schedule{Dir: t.TempDir(), Name: "aged"}

	// run ends with the first event of a kind, at which it compares the metric with the newest file.
	run := func(place string, until askback.EventKind) {
		top := stream.New("aged")
		stream.Filter(stream.From(top, "in", stream.Generate(0, func(i int64) int64 { return i }).Rate(100)), "none", func(int64) bool { return false })
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		var health askback.Health
		_, err := askback.Run(ctx, top, askback.WithDir(dir), askback.WithHealth(&health), askback.WithSavepointEvery(place, time.Hour, 0),
			askback.OnEvent(func(e askback.Event) {
				if e.Kind != until {
					return
				}
				defer stop()
				truth := time.Since(schedule.TakenAt(must.Get(schedule.Files(ctx))[0])).Seconds()
				page := httptest.NewRecorder()
				health.Metrics().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
				if line := ageLine.FindStringSubmatch(page.Body.String()); line == nil {
					t.Errorf("%v: there is no age", e)
				} else if age := must.Get(strconv.ParseFloat(line[1], 64)); age < truth || age > time.Hour.Seconds() {
					t.Errorf("%v: the age is %v s, and the backup is %v s old", e, age, truth)
				}
			}))
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
	run(schedule.Dir, askback.Saved)
	run("s3://backups/aged", askback.NotSaved)
}
