package jobdir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/jobdir/inventory"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// URL is what the requests of Job.Client begin with. It is never resolved.
const URL = "http://job"

// A Job is the job of a directory. It has either a Client or a Parting savepoint.
type Job struct {
	Client  *http.Client     // of a job that runs
	Parting savepoint.Blocks // of one that is stopped
	// Stale is a warning for the user if Parting is only the restore point, as after a kill.
	Stale string
	// Progress, if the caller sets it, is called with the bytes that Save has written.
	Progress func(done int64)

	close func() error
}

// Close frees the directory.
func (j *Job) Close() error { return j.close() }

// Open finds the job of a directory. It waits a while for one that is starting or stopping.
func Open(ctx context.Context, dir string) (job *Job, err error) {
	if _, err := os.Stat(filepath.Join(dir, "jetstream")); errors.Is(err, fs.ErrNotExist) { // a server would make it
		return nil, fmt.Errorf("%s has no job: name the directory that the program has as its --dir", dir)
	} else if err != nil {
		return nil, err
	}
	stamp, _ := os.ReadFile(filepath.Join(dir, stored.Key))
	if stored.FormatOf(string(stamp)) < natslog.NotesStops {
		return nil, fmt.Errorf("%s has a format without savepoints: rebuild its program, and run that, "+
			"with --drain if the job shall stay stopped", dir)
	}
	locked := func(err error) bool { return errors.Is(err, embed.ErrLocked) }
	err = retry.Do(ctx, retry.Policy{Min: 10 * time.Millisecond, Max: 200 * time.Millisecond, For: 10 * time.Second, Again: locked}, func() error {
		conn, silent := dial(ctx, dir)
		if silent == nil {
			job = running(dir)
			return conn.Close()
		}
		if job, err = stopped(ctx, dir); locked(err) {
			return fmt.Errorf("%w, and no job answers there (%v): try again when it has started or ended", err, silent)
		}
		return err
	})
	return job, err
}

func running(dir string) *Job {
	t := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx, dir) }}
	return &Job{Client: &http.Client{Transport: t}, close: func() error { t.CloseIdleConnections(); return nil }}
}

func stopped(ctx context.Context, dir string) (*Job, error) {
	server, err := embed.Start(embed.Options{Dir: dir, KeepStamp: true, Inventory: inventory.New(inventory.Options{})})
	if err != nil {
		return nil, err
	}
	t, err := natschan.Dial(natschan.Config{InProcess: server.InProcess(), Prefix: natslog.DefaultPrefix, Topology: "reader"})
	if err != nil {
		return nil, errors.Join(err, server.Stop())
	}
	job := &Job{close: func() error { return errors.Join(t.Close(), server.Stop()) }}
	if job.Parting, err = job.parting(ctx, t); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", dir, err), job.Close())
	}
	return job, nil
}

func (j *Job) parting(ctx context.Context, t *natschan.Transport) (savepoint.Blocks, error) {
	logs, err := natslog.Local(ctx, t.Control())
	switch {
	case err != nil:
		return nil, err
	case len(logs) == 0:
		return nil, errors.New("no topology has a log there: name the directory that the program has as its --dir")
	case len(logs) > 1:
		return nil, fmt.Errorf("%d topologies have logs there, such as %q and %q: ask while the one that you mean runs", len(logs), logs[0].Topology, logs[1].Topology)
	}
	log, err := natslog.Open(ctx, t.Control(), logs[0])
	if err != nil {
		return nil, err
	}
	stop, err := log.Stopped(ctx)
	switch name := logs[0].Topology; {
	case err != nil:
		return nil, err
	case stop.Complete:
		return nil, fmt.Errorf("topology %q is complete: its input has ended, and its steps have given out their state", name)
	case stop.Parting == "" && log.Life().Point != nil && log.Life().Point.ID != "":
		p := log.Life().Point
		stop.Parting = p.ID
		j.Stale = fmt.Sprintf("topology %q has left no savepoint at its end, so this is %v; for its last state run its program with --drain", name, p)
	case stop.Failed != "":
		return nil, fmt.Errorf("the last stop of topology %q has left no savepoint (%s): remove the cause, and run its program with --drain", name, stop.Failed)
	case stop.Parting == "":
		return nil, fmt.Errorf("topology %q does not run, and was not drained: run its program, with --drain if it shall not go on", name)
	}
	store, err := natsstore.Open(t.Control(), natsstore.Name{Prefix: logs[0].Prefix, Topology: logs[0].Topology, ID: stop.Parting})
	if err != nil {
		return nil, err
	}
	return store.Written(), nil
}
