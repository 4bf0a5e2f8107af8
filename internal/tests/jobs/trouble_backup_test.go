package jobs

import (
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
)

// The directory is lost, and the user lets the job start empty. That removes no backup.
func TestEmptyStartKeepsBackups(t *testing.T) {
	t.Parallel()
	j, dir := newJob(t), t.TempDir()
	backUp := func(rounds, tasks, lines int, more ...askback.Option) []string {
		var saved atomic.Int64
		var health askback.Health
		j.until = func() bool { return saved.Load() > 3 }
		j.must(keyed(j, rounds, tasks, sale.shop), append(more, askback.WithHealth(&health),
			askback.WithSavepointEvery(dir, 20*time.Millisecond, 2), askback.OnEvent(func(e askback.Event) {
				if e.Kind == askback.Saved && j.written() == lines && saved.Add(1) == 1 {
					page := httptest.NewRecorder()
					health.Metrics().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
					if !strings.Contains(page.Body.String(), `askback_savepoint_age_seconds{topology="job"}`) {
						t.Error("the age is not among the metrics")
					}
				}
			}))...)
		return must.Get(filepath.Glob(filepath.Join(dir, "*")))
	}
	backUp(1, 1, 8)
	good := backUp(2, 2, 8) // a restart and a rescale stay in the history
	if len(good) != 2 {
		t.Fatalf("one history has left %v", good)
	}
	empty := askback.WithIfLost(askback.LostEmpty)
	j.dir = t.TempDir()
	all := backUp(0, 1, 0, empty)
	if len(all) != 4 || !slices.Equal(all[:2], good) {
		t.Fatalf("an empty start beside %v has left %v", good, all)
	}
	j.dir = t.TempDir()
	backUp(3, 1, 8, askback.WithSavepoint(good[1]), empty)
	j.want(eight("s%d 3")...)
	if now := backUp(3, 1, 0); len(now) != 6 || !slices.Equal(now[:4], all) {
		t.Errorf("a restore beside %v has left %v", all, now)
	}
}

// The button of a local run's page gives a file that a job can begin from.
func TestSavepointFromThePage(t *testing.T) {
	t.Parallel()
	j, file := newJob(t), filepath.Join(t.TempDir(), "download")
	var health askback.Health
	page := httptest.NewServer(health.Page())
	defer page.Close()
	j.until = func() bool {
		answer := must.Get(page.Client().PostForm(page.URL+"/"+health.PageKey()+"/do/savepoint/job", nil))
		defer answer.Body.Close()
		if err := os.WriteFile(file, must.Get(io.ReadAll(answer.Body)), 0o600); err != nil {
			t.Error(err)
		}
		return true
	}
	j.must(keyed(j, 1, 1, sale.shop), askback.WithHealth(&health))
	j.dir = t.TempDir()
	j.must(keyed(j, 2, 1, sale.shop), askback.WithSavepoint(file))
	j.want(eight("s%d 2")...)
}
