package connectbench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/testkit/kafkatest/broker"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// A bench holds what the measurements of a run share.
type bench struct {
	Options
	dir       string
	names     int
	inputs    map[string]string
	broker    *broker.Process
	brokerDir string
	measuring string
}

func (b *bench) name(kind string) string {
	b.names++
	return fmt.Sprintf("%s-%d", kind, b.names)
}

func (b *bench) mkdir(kind string) (string, error) {
	dir := filepath.Join(b.dir, b.name(kind))
	return dir, os.Mkdir(dir, 0o755)
}

// once returns the name of an input, which it writes the first time.
func (b *bench) once(what string, write func() (string, error)) (name string, err error) {
	if name = b.inputs[what]; name == "" {
		fmt.Fprintln(b.Progress, "writing", what)
		if name, err = write(); err == nil {
			b.inputs[what] = name
		}
	}
	return name, err
}

func (b *bench) start(ctx context.Context, j job) (*child, error) {
	if j.Parallel = b.Parallel; b.Profiles != "" {
		j.Profile = filepath.Join(b.Profiles, b.measuring+".prof")
	}
	spec, _ := json.Marshal(j) // it cannot fail for this type
	cmd := exec.Command(b.Child[0], append(b.Child[1:len(b.Child):len(b.Child)], string(spec))...)
	cmd.Env = append(os.Environ(), "TMPDIR="+b.dir) // for the store of a child that is killed
	return launch(ctx, cmd)
}

// fromFiles starts a job on n orders in files, and returns it with the directory of its output.
func (b *bench) fromFiles(ctx context.Context, kind string, n, files int) (c *child, out string, err error) {
	in, err1 := b.once(fmt.Sprintf("%d orders to %d files", n, files), func() (string, error) {
		dir := filepath.Join(b.dir, b.name("in"))
		return dir, writeOrders(dir, n, files)
	})
	out, err2 := b.mkdir("out")
	if err := cmp.Or(err1, err2); err != nil {
		return nil, "", err
	}
	c, err = b.start(ctx, job{Kind: kind, Input: in, Output: out})
	return c, out, err
}

// fromKafka starts a system's job on a topic of n orders, and returns it with the topic of its output.
func (b *bench) fromKafka(ctx context.Context, system string, n, partitions int) (c *child, out string, err error) {
	in, err := b.filled(ctx, partitions, n)
	if err == nil {
		out, err = b.topic(ctx, b.Partitions)
	}
	if err != nil {
		return nil, "", err
	}
	if system == "" {
		c, err = b.start(ctx, job{Kind: "kafka", Server: b.broker.Addr(), Input: in, Output: out})
		return c, out, err
	}
	cmd, err := peers.KafkaJob{System: system, Scratch: b.dir, Brokers: b.broker.Addr(), Input: in, Output: out, Parallel: b.Parallel}.Command(ctx)
	if err == nil {
		c, err = launch(ctx, cmd)
	}
	return c, out, err
}

// collect adds the results in the files of a directory to a tally, and removes the files.
func collect(dir string, t *tally) error {
	parts, err := os.ReadDir(dir)
	for _, part := range parts {
		name := filepath.Join(dir, part.Name())
		if strings.HasSuffix(name, ".tmp") {
			continue
		}
		text, err := os.ReadFile(name)
		for line := range bytes.Lines(text) {
			err = cmp.Or(err, t.add(bytes.TrimSpace(line)))
		}
		if err := cmp.Or(err, os.Remove(name)); err != nil {
			return err
		}
	}
	return err
}

// fileRate returns the lines a second of a job that reads one file.
func (b *bench) fileRate(ctx context.Context, kind string) (float64, error) {
	c, out, err := b.fromFiles(ctx, kind, b.Lines, 1)
	if err != nil {
		return 0, err
	}
	defer c.stop()
	used, err := c.wait()
	if err != nil {
		return 0, err
	}
	t := newTally(b.Lines, false)
	return float64(b.Lines) / used.Wall.Seconds(), cmp.Or(collect(out, t), t.gaps())
}

// kafkaRate returns the records a second of a system's job. The empty system is Askback.
func (b *bench) kafkaRate(ctx context.Context, system string) (float64, error) {
	c, out, err := b.fromKafka(ctx, system, b.Records, b.Partitions)
	if err != nil {
		return 0, err
	}
	defer c.stop()
	points, err := b.follow(c, out, b.Records, b.Duration)
	if err != nil {
		return 0, err
	}
	last := points[len(points)-1]
	fmt.Fprintf(b.Progress, "  results of %.0f records in %.1f s\n", last.orders, last.seconds)
	if last.seconds < 5 {
		fmt.Fprintln(b.Progress, "  that is too short for a rate to rely on: raise --records or --duration")
	}
	return lateRate(points), nil
}

// latency returns the 99th percentile in milliseconds.
func (b *bench) latency(ctx context.Context, _ string) (float64, error) {
	if err := b.startKafka(ctx); err != nil {
		return 0, err
	}
	all, err := b.relay(ctx, b.Duration/2)
	if err != nil {
		return 0, err
	}
	fmt.Fprintf(b.Progress, "  median %v, longest %v\n", all[len(all)/2].Round(time.Millisecond), all[len(all)-1].Round(time.Millisecond))
	return all[len(all)*99/100].Seconds() * 1000, nil
}

// caughtUp runs an endless job until it has reported all of n orders, and then calls measure.
func (b *bench) caughtUp(ctx context.Context, source string, n, partitions int, measure func(*child) (float64, error)) (float64, error) {
	var c *child
	var out string
	var err error
	switch source {
	case "kafka":
		c, out, err = b.fromKafka(ctx, "", n, partitions)
	case "follow":
		c, out, err = b.fromFiles(ctx, source, n, partitions)
	default:
		server, failed := embed.Start(embed.Options{Dir: filepath.Join(b.dir, b.name("nats")), Listen: "127.0.0.1:0"})
		if failed != nil {
			return 0, failed
		}
		defer func() { _ = server.Stop() }() // its store is not needed again
		if out, err = b.mkdir("out"); err == nil {
			err = publish(ctx, server.URL(), n)
		}
		if err == nil {
			c, err = b.start(ctx, job{Kind: source, Server: server.URL(), Input: "ORDERS", Output: out})
		}
	}
	if err != nil {
		return 0, err
	}
	defer c.stop()
	if source == "kafka" {
		_, err = b.follow(c, out, n, patience)
	} else {
		for t := newTally(n, true); err == nil && !t.complete(); {
			err = cmp.Or(c.sleep(100*time.Millisecond), collect(out, t))
		}
	}
	if err != nil {
		return 0, err
	}
	return measure(c)
}

// publish writes n orders to a new stream.
func publish(ctx context.Context, url string, n int) error {
	nc, err := nats.Connect(url)
	if err != nil {
		return err
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err == nil {
		_, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders"}})
	}
	for i := 0; i < n && err == nil; i++ {
		if i%1000 == 999 || i == n-1 { // the answer paces us
			_, err = js.Publish(ctx, "orders", appendOrder(nil, i))
		} else {
			err = nc.Publish("orders", appendOrder(nil, i))
		}
	}
	return err
}

// idle returns the milliseconds of CPU a second of a job that has read all its input.
func (b *bench) idle(ctx context.Context, source string) (float64, error) {
	return b.caughtUp(ctx, source, MinRecords, b.Partitions, func(c *child) (float64, error) {
		err1 := c.sleep(b.Duration / 15) // for the last snapshots
		before, err2 := c.usage()
		err3 := c.sleep(b.Duration / 10)
		after, err4 := c.usage()
		if err := cmp.Or(err1, err2, err3, err4); err != nil {
			return 0, err
		}
		return 1000 * float64(after.CPU-before.CPU) / float64(after.Wall-before.Wall), nil
	})
}

// memory returns the peak in MiB of a job that works off a backlog in many partitions.
func (b *bench) memory(ctx context.Context, source string) (float64, error) {
	return b.caughtUp(ctx, source, b.Lines, b.Wide, func(c *child) (float64, error) {
		used, err := c.usage()
		if err == nil && used.Peak == 0 {
			err = errors.New("this system does not report the memory of a process")
		}
		return float64(used.Peak) / (1 << 20), err
	})
}
