package askback

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/worker"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/topology"
)

// Values of cluster.RoleVariable.
const (
	roleWorker   = "worker"
	roleDescribe = "describe"
)

// InCluster reports whether a cluster has started the process, so that RunIfWorker will not return. A program may write
// its results elsewhere then.
func InCluster() bool { return os.Getenv(cluster.RoleVariable) != "" }

// RunIfWorker makes a program with a command line of its own one that "askback submit" accepts; package cli calls it by
// itself. In a process that a cluster has started it runs as a worker, or prints what the topology is, and exits. In any
// other process it returns at once.
//
// Call it when the topology is built, and before anything else is done with it. A cluster starts a spare process beside each
// worker, which waits here: a program that takes a port or a lock before has no use of it. The topology must be built alike on
// every host: from the arguments given to "askback submit", and from nothing that differs there. In a cluster the
// options strategy, its bounds and delays, restore points, and the sizes of frames and records count; the cluster sees to the rest.
func RunIfWorker(t topology.Topology, options ...Option) {
	if !InCluster() {
		return
	}
	role := os.Getenv(cluster.RoleVariable)
	exit, err := cluster.ExitError, error(nil)
	b, name := (*topology.Builder)(nil), "askback"
	if b, err = local.BuilderOf(t); err == nil {
		name = b.Name()
	}
	launch := given().raw                 // last: a spare process waits here until it is the worker
	_ = os.Unsetenv(cluster.RoleVariable) // processes that an operator starts are no workers
	switch {
	case err != nil:
	case role == roleWorker:
		exit, err = work(b, launch, local.Configured(options))
	case role == roleDescribe:
		if err = describe(os.Stdout, b, launch, options); err == nil {
			exit = cluster.ExitDone
		}
	default:
		err = fmt.Errorf("askback: %s=%.80q: only supervisors set it; unset it", cluster.RoleVariable, role)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %s\n", name, withhold.Passwords(err.Error()))
	}
	os.Exit(exit)
}

// work runs a worker until it is stopped.
func work(b *topology.Builder, launch []byte, c *local.Config) (exit int, err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return worker.Run(sizes.WithSetting(ctx, c.MaxRecord), b, bytes.NewReader(launch))
}

// describe prints what the topology is, in one line. The launch may name other numbers of tasks, and state to compare with.
func describe(out io.Writer, b *topology.Builder, launch []byte, options []Option) error {
	c := local.Configured(options)
	if err := c.Check(); err != nil {
		return err
	}
	var l cluster.Launch
	_ = json.Unmarshal(launch, &l) // there may be none
	spec, err := worker.DescribeFor(b.Override(l.Parallel).Rescale(l.Rescaled), c.Strategy.String(), c.Settings(), c.FrameSize, l.State, l.Choices)
	if err != nil {
		return err
	}
	spec.Points = cluster.Points{Keep: c.PointEvery >= 0, Every: max(0, c.PointEvery)}
	line, err := json.Marshal(spec)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "\n%s\n", line) // the program may have printed a line without its end
	return err
}
