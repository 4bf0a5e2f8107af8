package bench

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/bench/retail"
	"github.com/askback/askback/internal/bench/rig"
)

// An ordersTrial is a trial of the suite connectors.
type ordersTrial struct {
	*trial
	*connectorsSuite
	connectorsOptions
}

func (t ordersTrial) launch(j job) child {
	if j.Parallel = t.Parallel; t.profiles != "" {
		j.Profile = filepath.Join(t.profiles, t.name+".prof")
	}
	return t.startJob(j)
}

// toFiles starts a job on n orders, in files or in a stream. Each call of collect moves the results
// that it has written into a tally.
func (t ordersTrial) toFiles(kind string, n, parts int) (c child, collect func(*retail.Tally)) {
	j := job{Kind: kind, Input: "ORDERS", Output: filepath.Join(t.dir, "out")}
	if t.check(os.Mkdir(j.Output, 0o755)); kind == "jetstream" {
		j.Server = t.publish(j.Input, n)
	} else {
		j.Input = t.shared(fmt.Sprintf("%d orders in %d files", n, parts), func(dir string) string {
			t.check(retail.WriteOrders(dir, n, parts))
			return dir
		})
	}
	return t.launch(j), func(sums *retail.Tally) {
		entries, err := os.ReadDir(j.Output)
		t.check(err)
		for _, entry := range entries {
			if name := filepath.Join(j.Output, entry.Name()); !strings.HasSuffix(name, ".tmp") {
				text, err := os.ReadFile(name)
				t.check(cmp.Or(err, os.Remove(name)))
				for line := range bytes.Lines(text) {
					t.check(sums.Add(bytes.TrimSpace(line)))
				}
			}
		}
	}
}

// publish starts a NATS server with a stream of n orders, and returns its URL.
func (t ordersTrial) publish(name string, n int) string {
	url := t.start(exec.Command(t.self, natsProgram, filepath.Join(t.dir, "nats"), "127.0.0.1:0"), nil).line()
	nc, err := nats.Connect(url)
	t.check(err)
	defer nc.Close()
	js, err := natsjs.New(nc)
	t.check(err)
	_, err = js.CreateStream(t.ctx, natsjs.StreamConfig{Name: name, Subjects: []string{"orders"}})
	for i := 0; i < n && err == nil; i++ {
		if i%1000 == 999 || i == n-1 { // the answer paces us
			_, err = js.Publish(t.ctx, "orders", retail.AppendOrder(nil, i))
		} else {
			err = nc.Publish("orders", retail.AppendOrder(nil, i))
		}
	}
	t.check(err)
	return url
}

// fileRate returns the lines a second of a job that reads one file.
func (t ordersTrial) fileRate(kind string) float64 {
	c, collect := t.toFiles(kind, t.Lines, 1)
	used, sums := t.usage(c.line()), retail.NewTally(t.Lines, false)
	collect(sums)
	t.check(sums.Gaps())
	return float64(t.Lines) / used.Wall.Seconds()
}

// kafkaRate returns the records a second of a system's job.
func (t ordersTrial) kafkaRate(system string) float64 {
	_, points := t.toKafka(system, t.Records, t.Partitions, t.Duration)
	last := points[len(points)-1]
	if t.say("results of %.0f records in %.1f s", last.orders, last.seconds); last.seconds < 5 {
		t.say("that is too short for a rate to rely on: raise --records or --duration")
	}
	return lateRate(points)
}

// toKafka runs a system's job from a topic of n orders to another topic, which it follows.
func (t ordersTrial) toKafka(system string, n, partitions int, limit time.Duration) (c child, points []point) {
	t.startKafka()
	in, out := t.filled(partitions, n), t.topic(t.Partitions)
	if system == "kafka" {
		c = t.launch(job{Kind: system, Server: t.broker.Addr(), Input: in, Output: out})
	} else {
		c = t.start(peers.KafkaJob{System: system, Scratch: t.dir, Brokers: t.broker.Addr(), Input: in, Output: out, Parallel: t.Parallel}.Command(t.ctx))
	}
	return c, t.follow(out, n, limit)
}

// latency returns the 99th percentile in milliseconds.
func (t ordersTrial) latency(string) float64 {
	t.startKafka()
	all := t.relay()
	t.say("median %.0f ms, longest %.0f ms", ms(rig.Percentile(all, 50)), ms(slices.Max(all)))
	return ms(rig.Percentile(all, 99))
}

// caughtUp runs an endless job until it has reported all of n orders.
func (t ordersTrial) caughtUp(kind string, n, partitions int) child {
	if kind == "kafka" {
		c, _ := t.toKafka(kind, n, partitions, ordersLimit)
		return c
	}
	c, collect := t.toFiles(kind, n, partitions)
	for sums := retail.NewTally(n, true); !sums.Complete(); collect(sums) {
		t.sleep(100 * time.Millisecond)
	}
	return c
}

// idle returns the milliseconds of CPU a second of a job that has read all its input.
func (t ordersTrial) idle(kind string) float64 {
	c := t.caughtUp(kind, retail.MinRecords, t.Partitions)
	t.sleep(t.Duration / 15) // for the last snapshots
	before := t.usage(c.request(usageRequest))
	t.sleep(t.Duration / 10)
	after := t.usage(c.request(usageRequest))
	return 1000 * float64(after.CPU-before.CPU) / float64(after.Wall-before.Wall)
}

// memory returns the peak in MiB of a job that works off a backlog in many partitions.
func (t ordersTrial) memory(kind string) float64 {
	peak := t.usage(t.caughtUp(kind, t.Lines, t.Wide).request(usageRequest)).Peak
	t.expect(peak > 0, "this system does not report the memory of a process")
	return float64(peak) / (1 << 20)
}
