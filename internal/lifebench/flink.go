package lifebench

import (
	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/benchrig"
)

// warmKeys is the state with which Flink restarts before it is measured, so that the JVM has compiled that code.
const warmKeys = 200_000

// A flink runs the job in a MiniCluster, which stays up from job to job.
type flink struct {
	*benchrig.Child
	seen *observer
}

func startFlink(_ Options, seen *observer, dir string) (system, error) {
	cmd, err := peers.LifeJob{Scratch: dir, Observer: seen.Address, Keys: int(seen.in.keys)}.Command(seen.Ctx)
	if err != nil {
		return nil, err
	}
	c, err := seen.Launch(cmd)
	if err != nil {
		return nil, err
	}
	return &flink{c, seen}, nil
}

func (f *flink) begin(keys int) error {
	const starts = 3
	for i := 1; i <= starts; i++ {
		if err := f.run(false, 2); err != nil {
			return err
		}
		if err := f.seen.fill(min(keys, warmKeys) * i / starts); err != nil {
			return err
		}
	}
	return nil
}

func (f *flink) upgrade(*Change) error { return f.run(true, 2) }
func (f *flink) rescale(*Change) error { return f.run(true, 3) }

// run stops the job with a savepoint, if there is one, and submits the next one from that.
func (f *flink) run(upgraded bool, tasks int) error {
	_, err := f.Request(f.seen.Ctx, upgraded, tasks)
	return err
}
