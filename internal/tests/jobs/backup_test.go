package jobs

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/files"
	_ "github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/proc"
	"github.com/askback/askback/internal/testkit/s3test"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

const (
	asJob = "BACKUP_TEST_JOB"
	// holdFile keeps a job that starts in its probation while it exists.
	holdFile = "hold"
)

// A backupTally numbers the records of each key.
type backupTally struct{ counts *stream.State[int, int] }

func (p *backupTally) Open(c *stream.Context) (err error) {
	if _, err := os.Stat(holdFile); err == nil && c.Task().Incarnation > 1 {
		fmt.Println("held")
		time.Sleep(time.Hour)
	}
	p.counts, err = stream.OpenState[int, int](c, "counts")
	return err
}

func (p *backupTally) on(_ *stream.Context, n int, out func(string)) error {
	count := p.counts.At(n % 10)
	*count++
	out(fmt.Sprint(n, " ", *count))
	return nil
}

func init() { roles[asJob] = runBackedUpJob }

func runBackedUpJob() {
	t := stream.New("tally")
	in := stream.KeyBy(stream.From(t, "in", files.Follow(format.JSON[int](), "in.jsonl")), func(n int) int { return n % 10 })
	stream.To(stream.Process("count", func() *backupTally { return new(backupTally) }, stream.OnKeyed(in, (*backupTally).on)).Parallel(2), "out", files.Sink[string]("out/lines"))
	cli.Main(t)
}

// A backupPod runs the job, one process at a time.
type backupPod struct {
	*testing.T
	dir     string
	env     []string
	args    []string
	offered int
	cmd     *exec.Cmd
	*proc.Process
}

func (p *backupPod) path(name string) string { return filepath.Join(p.dir, name) }
func (p *backupPod) said() string            { return string(must.Get(os.ReadFile(p.path("said")))) }

func (p *backupPod) start(args ...string) {
	said := must.Get(os.Create(p.path("said")))
	defer said.Close()
	p.cmd = exec.Command(must.Get(os.Executable()), slices.Concat(p.args, args)...)
	p.cmd.Dir, p.cmd.Env, p.cmd.Stdout, p.cmd.Stderr = p.dir, slices.Concat(os.Environ(), p.env, []string{asJob + "=1"}), said, said
	p.Process = must.Get(proc.Start(p.cmd, p.path("pid")))
	p.Cleanup(p.Kill)
}

func (p *backupPod) until(what string, holds func() bool) {
	p.Helper()
	ended := false
	if !suite.Eventually(10*time.Millisecond, func() bool {
		select {
		case <-p.Ended():
			ended = true
		default:
		}
		return ended || holds()
	}) || ended && !holds() {
		p.Fatalf("waited in vain until %s:\n%s", what, p.said())
	}
}

func (p *backupPod) says(text string) {
	p.Helper()
	p.until("it says "+text, func() bool { return strings.Contains(p.said(), text) })
}

// fails waits for the end of a start that is refused.
func (p *backupPod) fails(texts ...string) {
	p.Helper()
	for _, text := range texts {
		p.says(text)
	}
	if <-p.Ended(); p.cmd.ProcessState.ExitCode() != 1 {
		p.Fatalf("%v:\n%s", p.cmd.ProcessState, p.said())
	}
	p.Kill()
	p.Log(p.said())
}

func (p *backupPod) lose() {
	p.Kill()
	must.Do(p, os.RemoveAll(p.path("store")))
}

// written counts each line of the output.
func (p *backupPod) written() map[string]int {
	lines := map[string]int{}
	for _, part := range must.Get(filepath.Glob(p.path("out/*[0-9]"))) {
		for line := range strings.Lines(string(must.Get(os.ReadFile(part)))) {
			lines[strings.TrimSpace(line)]++
		}
	}
	return lines
}

// offer adds a hundred records, and waits for their results. Each line must have the right count.
func (p *backupPod) offer() {
	p.Helper()
	in := must.Get(os.OpenFile(p.path("in.jsonl"), os.O_APPEND|os.O_WRONLY, 0))
	defer in.Close()
	for range 100 {
		must.Get(fmt.Fprintln(in, p.offered))
		p.offered++
	}
	var want []string
	for n := range p.offered {
		want = append(want, fmt.Sprint(n, " ", n/10+1))
	}
	p.until("all is written", func() bool { return len(p.written()) >= len(want) })
	if got := slices.Sorted(maps.Keys(p.written())); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		p.Fatalf("the output is %q\n%s", got, p.said())
	}
}

func TestLostDirectoryResumesFromS3(t *testing.T) {
	suite.System(t)
	store := s3test.Start(t)
	name, front := store.NewBucket(t), store.Front(t)
	p := &backupPod{T: t, dir: janitor.Dir(t, "askback-backup-"), env: s3test.Env(front.URL)}
	p.args = []string{"--dir", "store", "--savepoint-dir", "s3://" + name + "/jobs", "--savepoint-every", "100ms", "--savepoint-keep", "2"}
	janitor.After(t, `[ ! -e "$1" ] || kill -KILL "$(cat "$1")"`, p.path("pid"))
	must.Do(t, os.Mkdir(p.path("out"), 0o700))
	must.Do(t, os.WriteFile(p.path("in.jsonl"), nil, 0o600))
	backups := func() []string { return store.Keys(t, name, "jobs/") }
	backedUp := func() {
		t.Helper()
		now := "jobs/tally-" + time.Now().UTC().Format("20060102T150405.000Z") + "~"
		p.until("a backup has begun since, and is whole", func() bool { return slices.Max(append(backups(), "")) > now })
	}
	denied := func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { s3test.Fail(w, 403, "AccessDenied") }
	resume := []string{"--if-lost", "resume"}

	p.start(resume...)
	p.says("starts as a new one")
	p.offer()
	backedUp()
	oldest := backups()[0]
	p.until("older backups are removed", func() bool { keys := backups(); return len(keys) == 2 && keys[0] > oldest })

	t.Log("with a log, the job needs no store, and its output runs ahead of the backups")
	front.Set(denied)
	p.Kill()
	p.start(resume...)
	p.says("AccessDenied")
	p.offer()

	t.Log("without a log, it starts neither blind, nor empty, nor with duplicates that nobody has accepted")
	p.lose()
	p.start(resume...)
	p.fails("cannot tell whether it has backups", "AccessDenied")
	front.Set(func(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() })
	p.start(resume...)
	p.fails("cannot tell whether it has backups", "was not listed within")
	front.Set(nil)
	p.start()
	p.fails("has no log", slices.Max(backups()), "--if-lost resume", "--if-lost empty")

	t.Log("it is killed while it reads the backup, and again on probation")
	reading := make(chan struct{})
	begun := sync.OnceFunc(func() { close(reading) })
	front.Set(func(w http.ResponseWriter, r *http.Request, to http.Handler) {
		if strings.HasSuffix(r.URL.Path, ".savepoint") {
			begun()
			<-r.Context().Done()
		} else {
			to.ServeHTTP(w, r)
		}
	})
	p.start(resume...)
	select {
	case <-reading:
	case <-p.Ended():
		t.Fatal(p.said())
	}
	p.Kill()
	front.Set(nil)
	must.Do(t, os.WriteFile(p.path(holdFile), nil, 0o600))
	p.start(resume...)
	p.says("held")
	p.Kill()
	must.Do(t, os.Remove(p.path(holdFile)))

	for range 2 {
		p.start(resume...)
		p.says("resumes from its newest backup")
		p.offer()
		backedUp()
		p.lose()
	}
	p.start(resume...)
	p.offer()
	p.Kill()
	p.start(resume...)
	p.offer()
	if p.End(syscall.SIGTERM); strings.Contains(p.said(), "newest backup") {
		t.Errorf("a job with a log has gone back to a backup:\n%s", p.said())
	}
	for n := range p.offered { // only the second hundred were in no backup
		if times := p.written()[fmt.Sprint(n, " ", n/10+1)]; times != 1 && n/100 != 1 || times != 2 && n/100 == 1 {
			t.Fatalf("the result of %d is written %d times", n, times)
		}
	}
}
