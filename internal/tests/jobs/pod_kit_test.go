//go:build linux

package jobs

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

func init() { roles["AS_JOB"] = runPodJob }

// runPodJob is the job in the pod. Its flag -image stands for the version of the program.
func runPodJob() {
	var image string
	cli.Program{
		Name:  "job",
		Flags: func(f *flag.FlagSet) { f.StringVar(&image, "image", "", "features, with commas") },
		Build: func([]string) (topology.Topology, error) { return podJob(strings.Split(image, ",")), nil },
	}.Main()
}

type podSale struct {
	N, Cents int64
	Label    string
}

// podJob writes the running sum of the sales.
func podJob(image []string) *stream.Topology {
	has := func(feature string) bool { return slices.Contains(image, feature) }
	label := os.Getenv("LABEL")
	t := stream.New("shop")
	in := stream.From(t, "in", files.Follow(format.JSON[podSale](), "in.jsonl"))
	if has("filter") {
		in = stream.Filter(in, "valid", func(s podSale) bool { return s.Cents >= 0 })
	}
	in = stream.AssignTime(in, "clock", func(s podSale) time.Time { return time.Unix(1767225600+s.N, 0) }, 0)
	shops := stream.KeyBy(in, func(podSale) string { return "north" })
	if has("count") {
		shops.Count("count")
	}
	if has("daily") { // no day ends in these tests
		windows := stream.Window(shops, stream.Tumbling(24*time.Hour)).DropLate()
		days := stream.AggregateWindow(windows, "daily", stream.Sum(func(s podSale) int64 { return s.Cents }))
		stream.To(days, "days", files.Sink[stream.Result[string, int64]]("out/days")).Isolate()
	}
	if has("audit") {
		stream.To(in, "audit", audit{})
	}
	checked := stream.TryMap(in, "check", func(_ context.Context, s podSale) (podSale, error) {
		if has("broken") {
			time.Sleep(500 * time.Millisecond)
			return s, errors.New("a bug that shows at every record")
		}
		if s.Cents < 0 {
			return s, errors.New("negative amount")
		}
		s.Label = label
		return s, nil
	}).Isolate()
	name := "sum"
	if has("renamed") {
		name = "revenue"
	}
	running := stream.KeyBy(checked, func(podSale) string { return "north" }).Running()
	sums := stream.Aggregate(running, name, func(n *int64, s podSale) { *n += s.Cents })
	stream.To(sums, "out", files.Sink[stream.Entry[string, int64]]("out/sums"))
	return t
}

// audit is a sink that cannot open with a wrong setting.
type audit struct{}

func (audit) New() stream.Writer[podSale]          { return audit{} }
func (audit) Write(context.Context, podSale) error { return nil }
func (audit) Prepare(bolt.Context) error {
	if os.Getenv("DATABASE") == "misspelt" {
		return bolt.Permanent(errors.New("no such database"))
	}
	return nil
}

// A pod is the starts of a job on one volume.
type pod struct {
	*testing.T
	dir   string
	env   []string
	sold  int64
	cmd   *exec.Cmd
	ended chan struct{}
}

// newPod makes a volume with one sale. The test must begin with suite.System.
func newPod(t *testing.T) *pod {
	suite.Uses(t, "processes")
	p := &pod{T: t, dir: t.TempDir()}
	p.must(os.Mkdir(filepath.Join(p.dir, "out"), 0o755))
	p.sell(1)
	t.Cleanup(func() { p.signal(syscall.SIGKILL) })
	return p
}

func (p *pod) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *pod) sell(cents int64) {
	f, err := os.OpenFile(filepath.Join(p.dir, "in.jsonl"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	p.must(err)
	p.sold += max(cents, 0)
	fmt.Fprintf(f, "{\"N\":%d,\"Cents\":%d}\n", p.sold, cents)
	p.must(f.Close())
}

func (p *pod) start(image string, args ...string) {
	self, err := os.Executable()
	p.must(err)
	log, err := os.Create(filepath.Join(p.dir, "log"))
	p.must(err)
	defer log.Close()
	chart := []string{
		"--dir=" + filepath.Join(p.dir, "store"), "--durability=power", "--drain-timeout=60s", "--exit-zero-on-drain",
		"--keep-program", "--savepoint-dir=backups", "--savepoint-every=1h", "--savepoint-keep=24",
		"--if-lost=resume", "-image=" + image,
	}
	cmd := exec.Command(self, append(chart, args...)...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = p.dir, append([]string{"AS_JOB=1"}, p.env...), log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p.must(cmd.Start())
	ended := make(chan struct{})
	p.cmd, p.ended = cmd, ended
	go func() { _ = cmd.Wait(); close(ended) }()
}

// signal returns when the job has ended.
func (p *pod) signal(s syscall.Signal) {
	if p.cmd == nil {
		return
	}
	select {
	case <-p.ended:
	default:
		_ = syscall.Kill(-p.cmd.Process.Pid, s)
		<-p.ended
	}
}

func (p *pod) log() string {
	text, _ := os.ReadFile(filepath.Join(p.dir, "log"))
	return string(text)
}

// flows keeps selling until the output has the first of these sales. It is false if the job ends.
func (p *pod) flows() bool {
	want := "\t" + strconv.FormatInt(p.sold+1, 10) + "\n"
	for range 6000 {
		p.sell(1)
		select {
		case <-p.ended:
			return false
		case <-time.After(20 * time.Millisecond):
		}
		parts, _ := filepath.Glob(filepath.Join(p.dir, "out/sums*[0-9]"))
		for _, part := range parts {
			text, _ := os.ReadFile(part)
			if strings.Contains(string(text), want) {
				return true
			}
		}
	}
	p.Fatalf("the job neither works nor ends:\n%s", p.log())
	return false
}

// runs starts the job, once more if it ends, and demands output.
func (p *pod) runs(why, image string, args ...string) {
	p.Helper()
	for range 2 {
		p.start(image, args...)
		if p.flows() {
			return
		}
	}
	p.Fatalf("%s, but it exits at each start:\n%s", why, p.log())
}
