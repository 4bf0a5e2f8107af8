// Marks copies the lines of the files in "in" to the file "out", quoted. It builds with release 0.1 too, which takes a byte
// order mark for a part of the first line. The variable DIE names a moment at which it kills itself:
//
//	stored  when a sink has stored a line, and the source has not
//	read    at the first line that it reads, which it prints
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

func main() {
	var prefix string
	cli.Program{
		Flags: func(f *flag.FlagSet) { f.StringVar(&prefix, "before", "", "text before each line") },
		// Small frames, since a source reads on until one is full. The first must reach the sinks within three
		// intervals, for then the source takes a snapshot without waiting for theirs.
		Options: func() []askback.Option {
			return []askback.Option{askback.WithSnapshotEvery(time.Second), askback.WithFrameSize(256)}
		},
		Build: func([]string) (topology.Topology, error) {
			top := stream.New("marks")
			lines := stream.Map(stream.From(top, "in", files.Lines("in/*")), "quote", func(line files.Line) string {
				quoted := prefix + strconv.QuoteToASCII(string(line.Text))
				switch os.Getenv("DIE") {
				case "read":
					fmt.Println("reads", quoted)
					die()
				case "stored":
					time.Sleep(2 * time.Millisecond)
					if lit.Load() {
						select {} // a task takes no snapshot while its operator runs
					}
				}
				return quoted
			})
			stream.To(lines, "out", files.Sink[string]("out", files.Single())).Isolate()
			stream.To(lines, "fuse", fuse{}).Isolate()
			return top, nil
		},
	}.Main()
}

// A fuse is a sink that ends the process before its source hears of its snapshot.
type fuse struct{}

// lit is set once the fuse has got a line.
var lit atomic.Bool

func (fuse) New() stream.Writer[string]          { return fuse{} }
func (fuse) Write(context.Context, string) error { lit.Store(true); return nil }
func (fuse) Snapshot() ([]byte, error)           { return nil, nil }
func (fuse) Restore([]byte) error                { return nil }

func (fuse) Commit() error {
	if lit.Load() && os.Getenv("DIE") == "stored" {
		die()
	}
	return nil
}

func die() {
	if self, err := os.FindProcess(os.Getpid()); err == nil && self.Kill() == nil {
		select {}
	}
	os.Exit(9)
}
