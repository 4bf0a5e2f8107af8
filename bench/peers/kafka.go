package peers

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
)

// The systems of a KafkaJob. Build knows them too.
const (
	FlinkKafka   = "flinkkafka"
	KafkaStreams = "streams"
)

// A KafkaJob sums orders by shop and minute, from one topic to another, exactly once. Orders.java has
// the records.
type KafkaJob struct {
	System        string // FlinkKafka or KafkaStreams
	Scratch       string // a directory for the system's files, which the caller removes
	Brokers       string // host:port
	Input, Output string // topics that exist; Output also names the group and the transactions
	Parallel      int    // tasks of each operator, or stream threads
}

// Command builds the system's program if need be, and returns the command that runs the job until its
// standard input ends. It prints no figures: the caller reads the output topic. The context bounds the
// build only.
func (j KafkaJob) Command(ctx context.Context) (*exec.Cmd, error) {
	if j.System != FlinkKafka && j.System != KafkaStreams {
		return nil, fmt.Errorf("peers: system %q has no job for Kafka; choose %s or %s", j.System, FlinkKafka, KafkaStreams)
	}
	return command(ctx, j.System, "Main", j.Scratch, []string{"-Xms2g", "-Xmx4g"},
		"--brokers", j.Brokers, "--input", j.Input, "--output", j.Output, "--parallel", strconv.Itoa(j.Parallel))
}

// command builds a system's program if need be, and returns the command that runs one of its classes.
func command(ctx context.Context, system, class, scratch string, heap []string, options ...string) (*exec.Cmd, error) {
	java, err := FindJava()
	if err != nil {
		return nil, err
	}
	dir, err := Dir()
	if err == nil {
		err = Build(ctx, system, dir)
	}
	if err != nil {
		return nil, err
	}
	args := append(heap, "-XX:+UseParallelGC", "-Djava.io.tmpdir="+scratch)
	for _, of := range opened[Flink] {
		args = append(args, "--add-opens", of+"=ALL-UNNAMED")
	}
	target := filepath.Join(dir, system, "target")
	path := filepath.Join(target, "classes") + string(filepath.ListSeparator) + filepath.Join(target, "lib", "*")
	args = append(args, "-cp", path, "askback.peers."+system+"."+class)
	return exec.Command(java, append(args, options...)...), nil
}
