package statebench

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/signal"
	"syscall"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/interrupt"
)

// ChildCommand is the command of Options.Self that calls Child with its one argument.
const ChildCommand = "bench-state-child"

// A role is what a child is to be: a local run of the job, or a cluster. One that a cluster has
// started is the job's worker.
type role struct {
	Job     job
	Cluster bool
	Dir     string
}

func (r role) args() []string {
	text, _ := json.Marshal(r) // it has only texts, numbers and booleans
	return []string{ChildCommand, string(text)}
}

// Child is the whole of a process that Run starts. It ends when its standard input does.
func Child(ctx context.Context, argument string) (err error) {
	var r role
	if json.Unmarshal([]byte(argument), &r) != nil {
		return errors.New("this program is started by askback bench state")
	}
	askback.RunIfWorker(r.Job.topology())

	ctx, stop := context.WithCancel(interrupt.Context(ctx, syscall.SIGHUP))
	defer stop()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // it cleans up after a parent that was killed, too
	if err := os.Mkdir(r.Dir, 0o711); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(r.Dir)) }()
	requests := make(chan string, 1) // the parent waits for each answer
	go func() {
		defer stop()
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			requests <- lines.Text()
		}
	}()
	if r.Cluster {
		return serveCluster(ctx, r.Dir)
	}
	return serveLocal(ctx, r, requests)
}
