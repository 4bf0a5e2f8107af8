package lifebench

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/askback/askback/internal/benchrig"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/savepoint"
)

// The commands that Options.Self must have.
const (
	// ClusterCommand runs askback dev with a number of slots, until its standard input ends.
	ClusterCommand = "bench-life-cluster"
	// JobCommand is the topology program. Its arguments are those of Job.
	JobCommand = "bench-life-job"
)

// An askback runs the job on a cluster, by the calls that the commands make.
type askback struct {
	*benchrig.Child
	Options
	seen   *observer
	client *client.Client
	second string // the program of the upgrade
}

func startAskback(o Options, seen *observer, dir string) (_ system, err error) {
	a := &askback{Options: o, seen: seen, second: filepath.Join(dir, "upgraded")}
	if err := copyChanged(o.Self, a.second); err != nil {
		return nil, err
	}
	if a.Child, err = seen.Launch(exec.Command(o.Self, ClusterCommand, strconv.Itoa(2*o.Workers))); err != nil {
		return nil, err
	}
	return a, nil
}

// copyChanged copies a program with one more byte, so that a cluster has to fetch it as any new one.
func copyChanged(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		return err
	}
	if _, err = io.Copy(out, in); err == nil {
		_, err = out.Write([]byte{0})
	}
	return errors.Join(err, out.Close())
}

func (a *askback) begin(int) error {
	welcome, err := a.Line(a.seen.Ctx)
	if err != nil {
		return err
	}
	server := regexp.MustCompile(`nats://[^\s,]+`).FindString(welcome)
	if server == "" {
		return fmt.Errorf("the cluster names no address: %q", welcome)
	}
	if a.client, err = client.Dial(client.Options{Connection: natscluster.Connection{Servers: server}, Name: "askback bench", Timeout: benchrig.Patience}); err != nil {
		return err
	}
	s := a.program(a.Self, false)
	s.Workers = a.Workers
	_, err = a.client.Submit(a.seen.Ctx, s)
	return err
}

func (a *askback) program(path string, upgraded bool) client.Submission {
	return client.Submission{Name: jobName, Path: path, Args: []string{JobCommand, a.seen.Address, strconv.FormatBool(upgraded)}}
}

func (a *askback) upgrade(c *Change) error {
	m, err := a.client.PlanUpgrade(a.seen.Ctx, a.program(a.second, true), savepoint.Choices{}, nil)
	if err == nil {
		err = m.Blind
	}
	if err != nil {
		return err
	}
	c.stage("uploading")
	done, err := a.client.Move(a.seen.Ctx, m, c.stage)
	if err != nil {
		return err
	}
	return a.settle(c, done, 2)
}

func (a *askback) rescale(c *Change) error {
	done, err := a.client.Rescaled(a.seen.Ctx, jobName, map[string]int{keyedStep: 3}, func() {}, c.stage)
	if err != nil {
		return err
	}
	return a.settle(c, done, 3)
}

// settle waits until the new tasks have snapshots of their own.
func (a *askback) settle(c *Change, done *client.Outcome, tasks int) error {
	c.Pause = ms(done.Pause)
	c.stage("taking the first snapshots")
	for r := done.Record; r.Start != nil; {
		if err := a.seen.Sleep(50 * time.Millisecond); err != nil {
			return err
		}
		d, err := a.client.Describe(a.seen.Ctx, jobName)
		if err != nil {
			return err
		}
		if r = &d.Record; r.Status != cluster.Active {
			return fmt.Errorf("the job is %s: %s", r.Status, r.Reason)
		}
	}
	const others = 2 // the source and the sink
	if n := len(done.Record.Spec.Tasks()); n != tasks+others {
		return fmt.Errorf("the job has %d tasks, want %d", n, tasks+others)
	}
	return nil
}

// Stop ends the cluster.
func (a *askback) Stop() {
	if a.client != nil {
		a.client.Close()
	}
	a.Child.Stop()
}
