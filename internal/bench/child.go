package bench

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/base/interrupt"
	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/topology"
)

// The hidden commands by which this executable is its own child.
const (
	jobProgram     = "bench-job"
	roleProgram    = "bench-role"
	measureProgram = "bench-measure"
	natsProgram    = "bench-nats"
)

func hidden(name string, args int, run func(args []string) error) *cobra.Command {
	return &cobra.Command{
		Use: name, Hidden: true, Args: cobra.ExactArgs(args),
		RunE: func(_ *cobra.Command, args []string) error { return run(args) },
	}
}

// roleCommand has the commands of a cluster's processes, which end with their standard input here.
func roleCommand(roles []*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: roleProgram, Hidden: true}
	for _, role := range roles {
		run := role.RunE
		role.GroupID, role.RunE = "", func(cmd *cobra.Command, args []string) error {
			return asChild(func(string) error { return nil }, func(ctx context.Context) error {
				cmd.SetContext(ctx)
				return run(cmd, args)
			})
		}
		c.AddCommand(role)
	}
	return c
}

// asChild calls run with a context that ends with the standard input, and answer with each line of
// that. If the parent was killed, the child removes the directory of their trial in its place.
func asChild(answer func(request string) error, run func(context.Context) error) error {
	ctx, stop := context.WithCancelCause(interrupt.Context(context.Background(), syscall.SIGHUP))
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a write to a dead parent must not end it
	parent := os.Getppid()
	go func() { // it ends with the process
		var err error
		for lines := bufio.NewScanner(os.Stdin); err == nil && lines.Scan(); {
			err = answer(lines.Text())
		}
		stop(err)
	}()
	err := run(ctx)
	if dir := os.Getenv(trialVariable); dir != "" && os.Getppid() != parent {
		_ = os.RemoveAll(dir) // nobody is left to hear of an error
	}
	return cmp.Or(context.Cause(ctx), err)
}

// A job is all that a child needs to build a topology, which it runs by itself or as a worker.
type job struct {
	Kind          string // life, state, mirror, cost, whole, a word count, or one of job.orders
	Server        string // the address of the observer, of Kafka, NATS or PostgreSQL
	Input, Output string // files, directories, topics or a stream
	Whole         string // the name of one of wholeJobs
	Parallel      int
	Upgraded      bool          // the second version of life
	Cost          time.Duration // of each value in the keyed step of life
	Budget        int64         // of state on disk; 0: it is in memory
	Standby       bool
	Batch         int  // of the mirror; 0: the default
	Wide          bool // the mirror has a join of orders with five columns
	Grouped       bool // with Wide: it has the sum of each region
	Load          *costLoad
	Profile       string // the file for a CPU profile of the whole run; "": none

	PointEvery time.Duration // of restore points in a cluster; 0: the default
}

func (j job) args() []string {
	text, _ := json.Marshal(j) // it has only texts, numbers and booleans
	return []string{jobProgram, string(text)}
}

func (t *trial) startJob(j job) child { return t.start(exec.Command(t.self, j.args()...), nil) }

func (j job) topology() (topology.Topology, error) {
	switch j.Kind {
	case lifeJob:
		return j.life(), nil
	case stateJob:
		return j.state(), nil
	case mirrorJob:
		return j.mirror(), nil
	case wholeJob:
		return j.whole(), nil
	case "wordcount", "wordcount-typed":
		return j.words()
	}
	return j.orders()
}

// The requests to a job. It answers each with its usage, and prints that when a finite job ends.
const (
	usageRequest   = "usage"
	killRequest    = "kill"    // of the keyed task of the job state, or of the task that a number chooses
	feedRequest    = "feed"    // see costRun.feed; its number follows
	profileRequest = "profile" // begins a CPU profile; its file follows
	heapRequest    = "heap"    // ends that, and writes a heap profile; its file follows
)

// A usage is what a child has used since its job began.
type usage struct {
	Wall, CPU time.Duration
	Peak      int64 // resident bytes
	Written   int64 // bytes, to files and sockets
}

func (t *trial) usage(line string) (u usage) {
	t.check(json.Unmarshal([]byte(line), &u))
	return u
}

// A localRun is a job in this process.
type localRun struct {
	job
	began   time.Time
	control atomic.Pointer[faults.Controller]
	cost    *costRun
}

func (l *localRun) topology() (topology.Topology, error) {
	if l.Kind != costJob {
		return l.job.topology()
	}
	l.cost = newCostRun(*l.Load)
	return l.cost.topology(l.Parallel), nil
}

// runJob is the whole of a job's process.
func runJob(argument string) error {
	l := &localRun{began: time.Now()}
	if json.Unmarshal([]byte(argument), &l.job) != nil {
		return errors.New("this program is started by askback bench")
	}
	t, err := l.topology()
	if err != nil {
		return err
	}
	var points askback.Option
	if l.PointEvery > 0 {
		points = askback.WithRestorePointEvery(l.PointEvery)
	}
	if askback.RunIfWorker(t, points); l.Profile != "" {
		if err := profileCPU(l.Profile); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	return asChild(l.answer, func(ctx context.Context) error { return l.run(ctx, t) })
}

func (l *localRun) run(ctx context.Context, t topology.Topology) (err error) {
	switch l.Kind {
	case "loop":
		err = l.loop()
	case wholeLoop:
		err = l.wholeLoop()
	case wholeJob:
		_, err = askback.Run(ctx, t, askback.WithDir(l.Output+"-store"))
	case stateJob, mirrorJob:
		_, err = askback.Run(ctx, t, askback.WithDir(filepath.Join(os.TempDir(), "run")), faults.Control(l.control.Store),
			askback.WithVersion("1"), askback.OnEvent(func(e askback.Event) { fmt.Fprintln(os.Stderr, e) }))
	default:
		_, err = askback.Run(ctx, t)
	}
	if finite := l.Kind == "loop" || l.Kind == "read" || l.Kind == "logged" || l.Whole != ""; err == nil && finite {
		err = l.answer(usageRequest)
		<-ctx.Done() // the end of a child would fail its trial
	}
	return err
}

func (l *localRun) answer(request string) (err error) {
	verb, file, _ := strings.Cut(request, " ")
	switch n, notNumber := strconv.Atoi(file); verb {
	case killRequest:
		if c := l.control.Load(); c != nil && notNumber == nil {
			for tasks := c.Plan().Tasks; !c.Kill(tasks[n%len(tasks)].Alias); n++ { // that one is being restored
				time.Sleep(time.Millisecond)
			}
		} else if c == nil || !c.Kill(keyedTask) {
			err = fmt.Errorf("task %v does not run", keyedTask)
		}
	case feedRequest:
		err = l.cost.feed(n)
	case profileRequest:
		err = profileCPU(file)
	case heapRequest:
		pprof.StopCPUProfile()
		heap, failed := profile.Take(context.Background(), profile.Query{Kind: profile.Heap})
		err = cmp.Or(failed, os.WriteFile(file, heap, 0o644))
	}
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(usage{time.Since(l.began), rig.CPU(), rig.Peak(), rig.Number("/proc/self/io", "wchar")})
}

// profileCPU leaves the file open: a process takes a few profiles, and then ends.
func profileCPU(file string) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	return pprof.StartCPUProfile(f)
}
