package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
)

// backedUp is a job with a directory of backups.
type backedUp struct {
	*job
	backups string
}

func newBackedUp(t *testing.T) backedUp { return backedUp{newJob(t), t.TempDir()} }

func (b backedUp) files() []string { return must.Get(filepath.Glob(filepath.Join(b.backups, "job-*"))) }
func (b backedUp) lose()           { must.Do(b, os.RemoveAll(b.dir)) }

// start runs the job until it has written some lines, and a backup has all of them.
func (b backedUp) start(rounds, lines int, what askback.IfLost, more ...askback.Option) error {
	b.Helper()
	var saved atomic.Int64
	b.until = func() bool { return saved.Load() >= 2 } // the first may have begun earlier
	return b.run(keyed(b.job, rounds, 2, sale.shop), append([]askback.Option{askback.WithSavepointEvery(b.backups, 20*time.Millisecond, 2), askback.WithIfLost(what),
		askback.OnEvent(func(e askback.Event) {
			if e.Kind == askback.Saved && b.written() >= lines {
				saved.Add(1)
			}
		})}, more...)...)
}

func (b backedUp) refuses(err error, texts ...string) {
	b.Helper()
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(err), text) {
			b.Fatalf("got %v, want %q", err, text)
		}
	}
}

func TestLostDirectory(t *testing.T) {
	t.Parallel()
	b := newBackedUp(t)
	must.Do(t, b.start(1, 8, askback.LostRefuse))
	must.Do(t, b.start(2, 8, askback.LostRefuse))
	b.lose()
	for range 2 { // a refused start leaves no log
		b.refuses(b.start(3, 8, ""), b.files()[1], "--if-lost resume", "--if-lost empty")
	}
	must.Do(t, b.start(3, 8, askback.LostResume))
	b.want(eight("s%d 3")...)
	must.Do(t, b.start(4, 8, askback.LostResume)) // with a log
	b.want(eight("s%d 4")...)
	b.lose()
	must.Do(t, b.start(5, 8, askback.LostResume))
	b.want(eight("s%d 5")...)

	b.lose()
	must.Do(t, b.start(1, 8, askback.LostEmpty))
	b.want(eight("s%d 1")...)
	b.lose()
	must.Do(t, b.start(2, 8, askback.LostResume))
	b.want(eight("s%d 2")...)
}

func TestLostDirectoryWithDamagedBackup(t *testing.T) {
	t.Parallel()
	b := newBackedUp(t)
	must.Do(t, b.start(1, 8, askback.LostResume))
	b.lose()
	files := b.files()
	must.Do(t, os.Truncate(files[1], must.Get(os.Stat(files[1])).Size()-1))
	b.refuses(b.start(2, 8, askback.LostResume), "damaged",
		"the backup before it is "+files[0], "--from FILE and --if-lost empty")
	must.Do(t, b.start(2, 8, askback.LostEmpty, askback.WithSavepoint(files[0])))
	if last := b.lines[len(b.lines)-1]; last != "s7 2" {
		t.Errorf("the output ends with %q", last)
	}
	b.lose() // and --from is left over
	for _, what := range []askback.IfLost{"", askback.LostResume} {
		b.refuses(b.start(3, 8, what, askback.WithSavepoint(files[0])), "is newer than savepoint", "without --from")
	}
}

// A flag that was left in the arguments must not drop what the step has gathered since.
func TestLostDirectoryWithChoices(t *testing.T) {
	t.Parallel()
	b, drop := newBackedUp(t), askback.WithDropState("keep")
	must.Do(t, b.start(1, 8, askback.LostResume))
	must.Do(t, b.start(2, 8, askback.LostResume, drop))
	b.want(eight("s%d 1")...)
	for rounds := 3; rounds <= 4; rounds++ {
		b.lose()
		must.Do(t, b.start(rounds, 8, askback.LostResume, drop))
		b.want(eight(fmt.Sprintf("s%%d %d", rounds-1))...)
	}
	b.lose()
	must.Do(t, b.start(5, 8, askback.LostResume, drop, drop)) // no backup has had the second
	b.want(eight("s%d 1")...)
}

// A choice to write again would be refused after a crash, and would move the state after a drain.
func TestWriteAgainWaitsForLostDirectory(t *testing.T) {
	t.Parallel()
	b, again := newBackedUp(t), askback.WithIfLost(askback.LostResume, "out")
	b.crash(keyed(b.job, 1, 2, sale.shop))
	must.Do(t, b.start(2, 8, askback.LostResume, again))
	if must.Do(t, b.start(3, 8, askback.LostResume, again)); b.told != "[]" {
		t.Errorf("a restart has moved the state: %s", b.told)
	}
	b.lose()
	must.Do(t, b.start(4, 8, askback.LostResume, again))
	b.want(eight("s%d 4")...)
	b.refuses(b.start(4, 8, askback.LostRefuse, askback.WithIfLost(askback.LostRefuse, "out")), "only LostResume takes sinks")
}

// A wrong name must not wait for the day on which the directory is lost.
func TestWriteAgainNeedsSinkAtEachStart(t *testing.T) {
	t.Parallel()
	b := newBackedUp(t)
	refused := func() {
		t.Helper()
		for _, name := range []string{"otu", "in", "keep"} {
			b.refuses(b.start(0, 0, askback.LostResume, askback.WithIfLost(askback.LostResume, "out", name)),
				"--if-lost-write-again "+name, fmt.Sprintf("no sink %q", name))
		}
	}
	refused()
	must.Do(t, b.start(1, 8, askback.LostResume))
	refused()
	b.lose()
	refused()

	b = newBackedUp(t) // any bolt may be a sink
	b.must(bolts(b.job, 1, 1, "shop"), askback.WithSavepointEvery(b.backups, time.Hour, 2), askback.WithIfLost(askback.LostResume, "count"))
}

// A second loss within the interval must not bring back the state that the user has given up.
func TestNewHistoryIsBackedUpAtOnce(t *testing.T) {
	t.Parallel()
	b := newBackedUp(t)
	must.Do(t, b.start(2, 16, askback.LostRefuse))
	b.lose()
	b.until = func() bool { return len(b.files()) == 3 }
	b.must(keyed(b.job, 1, 2, sale.shop), askback.WithSavepointEvery(b.backups, time.Hour, 2), askback.WithIfLost(askback.LostEmpty))
}
