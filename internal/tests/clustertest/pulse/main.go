// Pulse is a topology program whose last task notes when it gets each tuple, in milliseconds since 1970, a line each. Its tasks but
// the first have several inputs, so each tuple waits for the task log: a file without a line for a while shows a stall.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

func main() {
	out := flag.String("out", "", "file to write to")
	rate := flag.Float64("rate", 1000, "tuples a second")
	flag.Parse()
	b := topology.New("pulse")
	numbers := spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() }).Rate(*rate)
	b.Spout("numbers", numbers).Fields("n").Parallel(2)
	b.Bolt("merge", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		return out.Row().Int(t.Int(0)).Emit()
	})).Fields("n").Parallel(2).Shuffle("numbers")
	b.Bolt("note", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
		f, err := os.OpenFile(*out, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }()
		_, err = fmt.Fprintln(f, time.Now().UnixMilli())
		return err
	})).Global("merge")
	askback.RunIfWorker(b)
	fmt.Fprintln(os.Stderr, "pulse: it is for clusters only")
	os.Exit(2)
}
