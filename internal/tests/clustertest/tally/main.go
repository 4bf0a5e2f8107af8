// Tally is a job that deletes keys, for the tests of a scrub. It runs by itself or on a cluster.
//
//	tally -at DIR
//
// It follows the lines of DIR/in. Three steps count them, each with state of another kind: small, large enough for
// files, and on disk. Each writes "STEP KEY COUNT" to DIR/out*.
//
//	KEY    counts a key
//	+KEY   counts it without output, and not in the small state
//	-KEY   deletes it
package main

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/askback/askback/cli"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

var at string

func main() {
	flags := func(f *flag.FlagSet) { f.StringVar(&at, "at", "", "`directory` of the input and the output") }
	cli.Program{Build: build, Flags: flags}.Main()
}

func build([]string) (topology.Topology, error) {
	t := stream.New("tally")
	in := stream.From(t, "in", files.Follow(format.Text(), filepath.Join(at, "in"))).Parallel(1)
	lines := stream.KeyBy(in, key)
	count := func(step string, pad int) stream.Stream[string] {
		create := func() *counter { return &counter{step: step, pad: pad} }
		return stream.Process(step, create, stream.OnKeyed(lines, (*counter).take))
	}
	small := count("small", 0).Parallel(2)
	large := count("large", 512).Parallel(1).Standby()
	onDisk := count("disk", 8).Parallel(1).OnDisk(disk.New(16 << 20)).Standby()
	stream.To(stream.Merge(small, large, onDisk).Global(), "out", files.Sink[string](filepath.Join(at, "out")))
	return t, nil
}

func key(line string) string { return strings.TrimLeft(line, "+-") }

type tally struct {
	Count int64
	Pad   []byte
}

type counter struct {
	step    string
	pad     int // bytes of each key's state
	tallies *stream.State[string, tally]
}

func (c *counter) Open(ctx *stream.Context) (err error) {
	c.tallies, err = stream.OpenState[string, tally](ctx, "tallies")
	return err
}

func (c *counter) take(_ *stream.Context, line string, out func(string)) error {
	quiet := strings.HasPrefix(line, "+")
	if strings.HasPrefix(line, "-") {
		c.tallies.Delete(key(line))
		return nil
	}
	if quiet && c.pad == 0 {
		return nil
	}
	t := c.tallies.At(key(line))
	t.Count++
	t.Pad = make([]byte, c.pad)
	if !quiet {
		out(fmt.Sprint(c.step, " ", line, " ", t.Count))
	}
	return nil
}
