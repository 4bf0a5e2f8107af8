// Package scenario holds the topologies whose stored data package compat keeps as fixtures, each
// with its result computed by a plain loop.
//
// The same source is compiled twice: in a copy of a released commit to write a fixture, and in
// this tree to resume it. So it imports only public packages of Askback. A scenario that has
// fixtures must never change: add another one. A file that needs more than the API of 0.1 begins
// with a constraint such as "//go:build !format1", and appends to All in its init.
package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// Size is the number of values in each source of a fixture.
const Size = 4000

// A Scenario is a topology under one strategy. Its result is lines of text, in any order.
type Scenario struct {
	Shape    string
	Strategy strategy.Strategy
	Outside  Outside

	Prepare func(*Env) error      // makes the input before the first run; may be nil
	Begin   func() askback.Option // starts what runs beside the job that is killed; may be nil
	Build   func(*Env) topology.Topology
	Got     func(*Env) ([]string, error) // reads the output
	Want    func(size int64) []string    // computes it sequentially

	Dropped    uint64 // tuples that the topology drops, in both runs together
	Increments bool   // its state is large enough for incremental snapshots
	Files      bool   // and some of it is in files
	OnDisk     bool
	Ordered    bool // each line begins with a key and the number of its event, which rises for each key
	Fails      bool // the run that writes its savepoint ends with a failure; see Env.Fails
	Endless    bool // a source never ends, so the job is drained when its output is complete
	Stalls     bool // the sources stand still before the kill, so the sinks' snapshots are newer than theirs

	Refused string // a word of the reason for which the program of its fixtures is refused; see Env.Former
}

// An Outside is the server that a scenario needs beside its working directory.
type Outside uint8

// The servers.
const (
	None     Outside = iota
	NATS             // it keeps the task log, too
	Postgres         // the task log is in the working directory
	Services         // Kafka, S3 and a receiver of HTTP
)

// All are the scenarios that run in one process.
var All = slices.Concat(
	under(folds, strategy.Backtrack, strategy.Barrier),
	under(windows, strategy.Backtrack, strategy.Barrier),
	under(joins, strategy.Backtrack, strategy.Barrier),
	under(rows, strategy.Backtrack, strategy.Barrier),
	under(textFiles, strategy.Backtrack, strategy.Barrier),
	under(sets, strategy.Ack),
	under(streams, strategy.Backtrack),
	under(relay, strategy.Acker),
	under(direct, strategy.Backtrack),
	under(held, strategy.Backtrack, strategy.Barrier),
)

func under(s Scenario, strategies ...strategy.Strategy) (all []Scenario) {
	for _, s.Strategy = range strategies {
		all = append(all, s)
	}
	return all
}

// Name returns the name of the scenario's fixture, such as "folds-barrier".
func (s Scenario) Name() string { return s.Shape + "-" + s.Strategy.String() }

// Named returns the scenario of All that has a name.
func Named(name string) (Scenario, error) {
	for _, s := range All {
		if s.Name() == name {
			return s, nil
		}
	}
	return Scenario{}, fmt.Errorf("there is no scenario %q: add it to scenario.All", name)
}

// Options returns the options of the run that writes a fixture, and of the run that resumes it.
func (s Scenario) Options(e *Env) []askback.Option {
	options := []askback.Option{
		askback.WithStrategy(s.Strategy), askback.WithAckWindow(64),
		askback.WithSnapshotEvery(200 * time.Millisecond),
	}
	if s.Outside == NATS {
		return append(options, askback.WithServer(e.NATS.ConnectedUrl()), askback.WithKeep())
	}
	return append(options, askback.WithDir("store"))
}

// An Env is what surrounds a run. Its files lie in the working directory: the position of a file
// source depends on the path, so only a relative one survives the move to another machine.
type Env struct {
	Size int64 // values in each source
	NATS *nats.Conn
	DSN  string
	// Read is called for each value that a source reads, with its number, by the source's task.
	Read func(source string, n int64)
	// Pauses is set in the run that writes a fixture; see pauseEvery.
	Pauses bool
	// Fails has a step fail on one tuple, in a scenario that has such a step.
	Fails bool
	// Former selects the program that wrote the fixtures, in a scenario that is Refused. So does Pauses.
	Former bool

	// These are for Services: their addresses, and a function that returns all lines that they have got.
	Kafka, S3, HTTP string
	Delivered       func() []string

	// The rest is for Cluster.
	Dir     string            // holds the files in place of the working directory
	Word    string            // the secret
	Hurries func() bool       // reports whether the pauses are over; may be nil
	Stamped func(line string) // is called for each line on its way to the sink; may be nil
}

// write ends a typed topology in one file sink.
func (e *Env) write(lines ...stream.Stream[string]) {
	stream.To(stream.Merge(lines...).Global(), "out", files.Sink[string](e.out("lines")))
}

func (e *Env) out(name string) string { return filepath.Join(e.Dir, "out", name) }

// Published returns the lines of the files in "out", without those of staged files.
func Published(e *Env) (lines []string, err error) {
	entries, err := os.ReadDir(e.out(""))
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), ".tmp") {
			continue
		}
		text, err := os.ReadFile(e.out(entry.Name()))
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			lines = append(lines, strings.TrimSuffix(line, "\n"))
		}
	}
	return lines, nil
}
