package statebench

import (
	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/benchrig"
)

// A flink runs the job in a MiniCluster.
type flink struct {
	*benchrig.Child
	seen *benchrig.Observer
}

func startFlink(t *trial) (system, error) {
	const ownHeap = 512 << 20 // beside that for state
	cmd, err := peers.StateJob{Scratch: t.dir, Observer: t.seen.Address, Heap: ownHeap + t.need.memory, RocksDB: t.job().Budget}.Command(t.seen.Ctx)
	if err != nil {
		return nil, err
	}
	c, err := t.seen.Launch(cmd)
	return &flink{c, t.seen}, err
}

// settle waits for a checkpoint, so that a failure does not make Flink repeat an earlier phase.
func (f *flink) settle() error {
	_, err := f.Request(f.seen.Ctx, "checkpoint")
	return err
}

func (f *flink) kill() error {
	_, err := f.Request(f.seen.Ctx, "kill")
	return err
}

func (f *flink) processes() ([]int, error) { return []int{f.PID()}, nil }
