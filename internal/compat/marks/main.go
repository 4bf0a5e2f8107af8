// Marks copies the lines of the files in "in" to the file "out", quoted. It builds with release 0.1 too, which takes a byte
// order mark for a part of the first line. The variable DIE names a moment at which it kills itself:
//
//	stored  when a sink has stored a line
//	read    at the first line that it reads, which it prints
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strconv"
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
		Options: func() []askback.Option { // small frames, since a source reads on until one is full
			return []askback.Option{askback.WithSnapshotEvery(20 * time.Millisecond), askback.WithFrameSize(256)}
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
					time.Sleep(10 * time.Millisecond)
				}
				return quoted
			})
			stream.To(lines, "out", files.Sink[string]("out", files.Single())).Isolate()
			stream.To(lines, "fuse", &fuse{}).Isolate()
			return top, nil
		},
	}.Main()
}

// A fuse is a sink that ends the process before its source hears of its snapshot.
type fuse struct{ lit bool }

func (*fuse) New() stream.Writer[string]            { return &fuse{} }
func (f *fuse) Write(context.Context, string) error { f.lit = true; return nil }
func (*fuse) Snapshot() ([]byte, error)             { return nil, nil }
func (*fuse) Restore([]byte) error                  { return nil }

func (f *fuse) Commit() error {
	if f.lit && os.Getenv("DIE") == "stored" {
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
