// Job runs package deploy as a topology program. It makes the file "reached-VERSION" in its directory after each
// thousand values, and holds values up while there is a file "hold". Then it makes "held".
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/askback/askback/cli"
	"github.com/askback/askback/internal/compat/deploy"
	"github.com/askback/askback/topology"
)

// version is set by the linker, so that each version is another executable.
var version = "1"

func main() {
	var j deploy.Job
	var passed atomic.Int64
	j.Pass = func(ctx context.Context, _ int64) error {

		if passed.Add(1)%1000 != 0 {
			return nil
		}
		if err := os.WriteFile(filepath.Join(j.Dir, "reached-"+version), nil, 0o644); err != nil {
			return err
		}
		for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
			if _, err := os.Stat(filepath.Join(j.Dir, "hold")); err != nil {
				return nil
			}
			if err := os.WriteFile(filepath.Join(j.Dir, "held"), nil, 0o644); err != nil {
				return err
			}
		}
		return ctx.Err()
	}
	cli.Program{
		Flags: func(f *flag.FlagSet) {
			f.StringVar(&j.Dir, "out", "", "`directory` of the output")
			f.IntVar(&j.Rate, "rate", 30_000, "`values` a second")
		},
		Build: func([]string) (topology.Topology, error) {
			_, err := fmt.Sscan(version, &j.Version)
			return j.Topology(), err
		},
	}.Main()
}
