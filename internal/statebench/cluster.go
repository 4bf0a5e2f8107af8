package statebench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/benchrig"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/cluster/supervisor"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

var hosts = []string{"a", "b"}

// A clustered runs the job in workers. Its child has the NATS server, nimbus and the supervisors.
type clustered struct {
	*benchrig.Child
	seen    *benchrig.Observer
	standby bool
	client  *client.Client
	worker  int // the process of the keyed task, as of locate
	killed  int // the last one that was killed
}

func startCluster(t *trial) (system, error) {
	child, err := t.seen.Launch(exec.Command(t.Self, role{Cluster: true, Dir: filepath.Join(t.dir, "cluster")}.args()...))
	if err != nil {
		return nil, err
	}
	c := &clustered{Child: child, seen: t.seen, standby: t.standby}
	if err := c.submit(t); err != nil {
		err = cmp.Or(context.Cause(t.seen.Ctx), err)
		c.Stop()
		return nil, err
	}
	return c, nil
}

func (c *clustered) submit(t *trial) error {
	server, err := c.Line(c.seen.Ctx)
	if err != nil {
		return err
	}
	if c.client, err = client.Dial(client.Options{Connection: natscluster.Connection{Servers: server}, Name: "askback bench", Timeout: benchrig.Patience}); err != nil {
		return err
	}
	err = await(c.seen, "the supervisors", func() (bool, error) {
		list, err := c.client.List(c.seen.Ctx)
		return err == nil && len(list.Hosts) == len(hosts) && !slices.ContainsFunc(list.Hosts, func(h cluster.HostSummary) bool { return h.State != "up" }), err
	})
	if err == nil {
		_, err = c.client.Submit(c.seen.Ctx, client.Submission{Name: jobName, Path: t.Self, Args: role{Job: t.job()}.args(), TaskLogSize: t.free.disk})
	}
	return err
}

func (c *clustered) settle() error { return c.locate(c.standby) }

// locate waits until the keyed task has a worker, and optionally until the standbys have caught up.
func (c *clustered) locate(standby bool) error {
	return await(c.seen, "the job's workers and standbys", func() (bool, error) {
		d, err := c.client.Describe(c.seen.Ctx, jobName)
		if err != nil {
			return false, err
		}
		if d.Record.Status == cluster.Failed {
			return false, fmt.Errorf("the job has failed: %s", d.Record.Reason)
		}
		c.worker = 0
		for _, w := range d.Workers {
			if w.Heartbeat == nil || w.Heartbeat.PID == c.killed {
				return false, nil
			}
			if slices.Contains(w.Tasks, keyedTask) {
				c.worker = w.Heartbeat.PID
			}
		}
		lags := func(s cluster.StandbyStatus) bool { return !s.Ready || s.Lag > time.Second }
		ready := len(d.Standbys) > 0 && !slices.ContainsFunc(d.Standbys, lags)
		return c.worker > 0 && (ready || !standby), nil
	})
}

func (c *clustered) kill() error {
	c.killed = c.worker
	return syscall.Kill(c.worker, syscall.SIGKILL)
}

func (c *clustered) processes() ([]int, error) {
	err := c.locate(false)
	return []int{c.worker, c.PID()}, err
}

// profile takes no CPU profile of a phase of unknown length, since a worker must be told that.
func (c *clustered) profile(path string, length time.Duration, phase func() error) error {
	take := func(kind string) error {
		reply, err := c.client.Profile(c.seen.Ctx, jobName, keyedTask, profile.Query{Kind: kind, Duration: min(length, profile.MaxDuration)})
		if err != nil {
			return err
		}
		return saveProfile(path, kind, reply.Profile)
	}
	var cpu sync.WaitGroup
	var failed error
	if length > 0 {
		cpu.Go(func() { failed = take(profile.CPU) })
	}
	err := phase()
	if cpu.Wait(); err != nil || failed != nil {
		return cmp.Or(err, failed)
	}
	return take(profile.Heap)
}

// Stop ends the cluster and its workers.
func (c *clustered) Stop() {
	if c.client != nil {
		c.client.Close()
	}
	c.Child.Stop()
}

// serveCluster is the process of a clustered. It prints the server's address.
func serveCluster(ctx context.Context, dir string) (err error) {
	const syncInterval = 10 * time.Second // that of askback server
	log, err := daemon.NewLogger("warn", "", os.Stderr)
	if err != nil {
		return err
	}
	server, err := embed.Start(embed.Options{Dir: filepath.Join(dir, "nats"), Listen: "127.0.0.1:0", SyncInterval: syncInterval})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Stop()) }()
	var parts sync.WaitGroup
	defer parts.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)

	// A supervisor sees the death of its worker at once. The long detection only spares a busy one.
	connection := natscluster.Connection{Servers: server.URL()}
	n, err := nimbus.New(nimbus.Config{Connection: connection, Name: "bench", Detection: cluster.MostDetection, SyncInterval: syncInterval, Log: log.Named("nimbus")})
	if err != nil {
		return err
	}
	parts.Go(func() { end(n.Run(ctx)) })
	for _, host := range hosts {
		s, err := supervisor.New(supervisor.Config{
			Connection: connection, Name: host, Dir: filepath.Join(dir, host), Slots: 2, WorkerMemory: -1, Cgroup: "none",
			Spares: true, StopWorkers: true, StopWait: time.Second, Log: log.Named(host),
		})
		if err != nil {
			return err
		}
		parts.Go(func() { end(s.Run(ctx)) })
	}
	fmt.Println(server.URL())
	<-ctx.Done()
	return context.Cause(ctx)
}
