package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	osuser "os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/bench"
	"github.com/askback/askback/internal/base/interrupt"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/benchrig"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/lifebench"
	"github.com/askback/askback/internal/report"
	"github.com/askback/askback/internal/report/scores"
)

const roleProgram = "bench-role"

// roleCommand is a server, a nimbus or a supervisor that ends when its standard input does.
func roleCommand() *cobra.Command {
	c := &cobra.Command{
		Use: roleProgram, Hidden: true,
		PersistentPreRun: func(cmd *cobra.Command, _ []string) { cmd.SetContext(whileParentLives(cmd.Context())) },
	}
	c.AddGroup(&cobra.Group{ID: groupCluster})
	c.AddCommand(serverCommand(), daemon.NimbusCommand(), daemon.SupervisorCommand())
	return c
}

// whileParentLives returns the context of a benchrig.Child.
func whileParentLives(ctx context.Context) context.Context {
	ctx, stop := context.WithCancel(interrupt.Context(ctx, syscall.SIGHUP))
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // it cleans up after a parent that was killed, too
	go func() {                                             // it ends with the process
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	return ctx
}

// A securedCluster is that of docs/cluster.md, on free ports of loopback.
type securedCluster struct {
	self, dir                      string
	servers, nimbuses, supervisors []*benchrig.Child
	client                         *client.Client
}

// measureSecured makes a measurement on a secured cluster of its own.
func measureSecured(ctx context.Context, o *scores.Measurement, s bench.Spec, text string, onSample func(time.Duration, float64)) (run *report.Run, err error) {
	if runtime.GOOS != "linux" {
		return nil, errors.New("a cluster needs Linux")
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	c := new(securedCluster)
	defer func() {
		err = cmp.Or(context.Cause(ctx), err)
		err = errors.Join(err, c.stop())
	}()
	if err := c.start(ctx, fail); err != nil {
		return nil, err
	}
	if o.Workload == scores.Light {
		return c.light(ctx, o.Workers, s)
	}
	w, err := countWords(ctx, c.client, o.Workers, s, text)
	if err != nil {
		return nil, err
	}
	return c.withCores(ctx, w.topology, func() (*report.Run, error) { return w.measure(ctx, s.Duration, onSample) })
}

// start returns when all supervisors are up. The end of any process is reported to fail.
func (c *securedCluster) start(ctx context.Context, fail func(error)) (err error) {
	if c.self, err = os.Executable(); err != nil {
		return err
	}
	if c.dir, err = os.MkdirTemp("", "askback-secured-"); err != nil {
		return err
	}
	if err := os.Chmod(c.dir, 0o711); err != nil { // workers of another user pass through
		return err
	}
	servers, err := freeServers(3)
	if err != nil {
		return err
	}
	hosts, keys := []string{"a", "b", "c"}, filepath.Join(c.dir, "keys")
	made, err := auth.Init(keys, auth.Options{Servers: servers, Supervisors: hosts})
	if err != nil {
		return err
	}
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ASKBACK_") })
	env = append(env, "ASKBACK_SERVER="+made.Servers, "ASKBACK_CA=keys/ca.pem")
	if me, err := osuser.Current(); err == nil && me.Uid != "0" {
		env = append(env, "ASKBACK_RUN_AS="+me.Username)
	}
	for _, role := range []struct {
		children *[]*benchrig.Child
		names    []string
		line     string
	}{
		{&c.servers, []string{"1", "2", "3"}, "server --config keys/server-$.conf"},
		{&c.nimbuses, []string{"1", "2"}, "nimbus --name nimbus-$ --creds keys/nimbus.creds --trust keys/trust --issuer keys/issuer.json"},
		{&c.supervisors, hosts, "supervisor --name $ --dir host-$ --slots 2 --creds keys/supervisor-$.creds --trust keys/trust --stop-workers --cgroup none"},
	} {
		for _, name := range role.names {
			cmd := exec.Command(c.self, strings.Fields(roleProgram+" "+strings.ReplaceAll(role.line, "$", name))...)
			cmd.Dir, cmd.Env = c.dir, env
			cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // after Ctrl-C, too, they end in the order of stop
			child, err := benchrig.Launch(cmd, fail)
			if err != nil {
				return err
			}
			*role.children = append(*role.children, child)
		}
	}
	to := natscluster.Connection{Servers: made.Servers, CA: filepath.Join(keys, "ca.pem"), Creds: filepath.Join(keys, "operate.creds")}
	c.client, err = dialWhenUp(ctx, to, len(hosts))
	return err
}

func freeServers(n int) ([]auth.Server, error) {
	servers := make([]auth.Server, n)
	for i := range servers {
		s := &servers[i]
		s.Hosts = []string{"127.0.0.1"}
		for _, port := range []*int{&s.Port, &s.RoutePort} {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return nil, err
			}
			defer l.Close() // not before all are chosen, so that they differ
			*port = l.Addr().(*net.TCPAddr).Port
		}
	}
	return servers, nil
}

func (c *securedCluster) stop() error {
	if c.client != nil {
		c.client.Close()
	}
	for _, role := range [][]*benchrig.Child{c.supervisors, c.nimbuses, c.servers} {
		var all sync.WaitGroup
		for _, child := range role {
			all.Go(child.Stop)
		}
		all.Wait()
	}
	return os.RemoveAll(c.dir)
}

// light measures the job of bench life at a low rate, or without input.
func (c *securedCluster) light(ctx context.Context, workers int, s bench.Spec) (run *report.Run, err error) {
	submit := func(args ...string) error {
		_, err := c.client.Submit(ctx, client.Submission{Path: c.self, Args: args, Name: s.Workload, Workers: workers, Timeout: patience})
		return err
	}
	err = lifebench.Steady(ctx, s.Rate, submit, func(results func() int64) error {
		d, err := c.client.Describe(ctx, s.Workload)
		if err != nil {
			return err
		}
		if d.Record.Status != cluster.Active || len(d.Workers) != workers {
			return fmt.Errorf("the job is %s in %d workers: want it active in %d", d.Record.Status, len(d.Workers), workers)
		}
		if err := retry.Sleep(ctx, s.Warmup); err != nil {
			return err
		}
		run, err = c.withCores(ctx, s.Workload, func() (*report.Run, error) {
			before, began := results(), time.Now()
			err := retry.Sleep(ctx, s.Duration)
			took := time.Since(began)
			return clusterRun(took, float64(results()-before)/took.Seconds()), err
		})
		return err
	})
	return run, err
}

// withCores adds to a measurement what CPU the cluster took meanwhile. A process that ends is an error.
func (c *securedCluster) withCores(ctx context.Context, topology string, measure func() (*report.Run, error)) (*report.Run, error) {
	cores, roles := new(report.Cores), map[int]*float64{}
	read := func() (_ map[int]time.Duration, err error) {
		for role, children := range map[*float64][]*benchrig.Child{&cores.Servers: c.servers, &cores.Nimbuses: c.nimbuses, &cores.Supervisors: c.supervisors} {
			for _, child := range children {
				roles[child.PID()] = role
			}
		}
		for _, child := range c.supervisors {
			for _, pid := range child.Descendants() {
				roles[pid] = &cores.Workers
			}
		}
		used := map[int]time.Duration{}
		for pid := range roles {
			if used[pid], err = benchrig.CPU(pid); err != nil {
				return nil, fmt.Errorf("a process of the cluster has ended (%w); last events: %s", err, c.lastEvents(ctx, topology))
			}
		}
		return used, nil
	}
	before, err := read()
	if err != nil {
		return nil, err
	}
	began := time.Now()
	run, err := measure()
	if err != nil {
		return nil, err
	}
	after, err := read()
	took := time.Since(began)
	for pid, used := range after {
		*roles[pid] += float64(used-before[pid]) / float64(took)
	}
	run.Cores = cores
	return run, err
}

func (c *securedCluster) lastEvents(ctx context.Context, topology string) string {
	reply, err := c.client.Explain(ctx, topology, 12)
	if err != nil {
		return "unknown: " + err.Error()
	}
	var texts []string
	for _, e := range reply.Events {
		texts = append(texts, e.Text)
	}
	return strings.Join(texts, "; ")
}
