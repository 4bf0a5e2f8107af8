package peers

import (
	"context"
	"fmt"
	"os/exec"
)

// A LifeJob is Flink's side of askback bench life: a job that counts keys, and is stopped with a
// savepoint and restarted on request. Life.java has the requests.
type LifeJob struct {
	Scratch  string // a directory for savepoints and other files, which the caller removes
	Observer string // host:port of the input and the output
	Keys     int    // how many the heap must hold
}

// Command builds the program if need be, and returns the command that runs Flink until its standard
// input ends. The context bounds the build only.
func (j LifeJob) Command(ctx context.Context) (*exec.Cmd, error) {
	const perKey = 400 // bytes: the state of two jobs, and as much to spare
	heap := max(2<<10, j.Keys>>10*perKey>>10)
	return command(ctx, Flink, "Life", j.Scratch, []string{fmt.Sprintf("-Xms%dm", heap), fmt.Sprintf("-Xmx%dm", heap)}, "--observer", j.Observer)
}
