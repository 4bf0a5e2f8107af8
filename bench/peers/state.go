package peers

import (
	"context"
	"fmt"
	"os/exec"
)

// A StateJob is Flink's side of askback bench state: a job that updates values by key, and fails on
// request. State.java has the requests.
type StateJob struct {
	Scratch  string // a directory for checkpoints and other files, which the caller removes
	Observer string // host:port of the input and the output
	Heap     int64  // bytes
	RocksDB  int64  // bytes of its caches and write buffers; 0: state is on the heap
}

// Command builds the program if need be, and returns the command that runs Flink until its standard
// input ends. The context bounds the build only.
func (j StateJob) Command(ctx context.Context) (*exec.Cmd, error) {
	heap := []string{fmt.Sprintf("-Xms%dm", j.Heap>>20), fmt.Sprintf("-Xmx%dm", j.Heap>>20), "-XX:+ExitOnOutOfMemoryError", "-XX:+DisplayVMOutputToStderr"}
	return command(ctx, Flink, "State", j.Scratch, heap, "--observer", j.Observer, "--rocksdb", fmt.Sprint(j.RocksDB))
}
