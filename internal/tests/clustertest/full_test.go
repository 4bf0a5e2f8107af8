package clustertest

import (
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/disktest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

// TestFullLog has a topology fill its log: it stops, is named, and goes on with more room, and each word is counted once. A second one
// is killed while its log is full.
func TestFullLog(t *testing.T) {
	suite.System(t)
	t.Parallel()
	f := develop(t, 4)
	r := f.newRun("small")
	r.text = wordy
	// It needs no pace: its state alone is larger than the log, so it cannot end before there is room.
	operate[view.Topology](f, "submit", f.program("wordcount"), "--name", r.name, "--task-log-size", "1MiB", "--",
		"-out", r.out, wordy.pattern())
	full := func(name string) bool {
		log := f.describe(name).TaskLog
		return log != nil && log.Full
	}
	f.eventually(60*time.Second, "its log is full", func() bool { return full("small") })
	f.eventually(30*time.Second, "list names it", func() bool { l := f.list(); return l.Topologies[0].TaskLog.Full && l.StoreFull == "" })
	other := f.newRun("other")
	operate[view.Topology](f, "submit", f.program("wordcount"), "--name", "other", "--task-log-size", "1MiB", "--",
		"-out", other.out, wordy.pattern())
	f.eventually(60*time.Second, "the other log is full", func() bool { return full("other") })
	operate[view.Topology](f, "kill", "other", "--wait", "1s")
	f.eventually(30*time.Second, "it is gone", func() bool { return len(f.list().Topologies) == 1 })
	operate[view.Topology](f, "task-log", "small", "256MiB")
	f.eventually(30*time.Second, "it is full no more", func() bool { return !full("small") })
	r.settle()
}

// TestDiskFull fills the disk of all three NATS servers under a running topology. The command line says so, and everything goes on by itself
// when there is room: each word is counted once.
func TestDiskFull(t *testing.T) {
	suite.System(t)
	t.Parallel()
	disk := disktest.Mount(t, nightly.Pick[int64](512<<20, 2<<30))
	f := prepare(t).start(disk.Dir)
	r := f.submitTo("starved", 2, busy)
	operate[view.Topology](f, "task-log", r.name, "64MiB")
	release := disk.Fill(0)
	defer release()
	f.eventually(60*time.Second, "list says why nothing is decided", func() bool {
		_, err := f.askback("view", "list", "--timeout", "2s")
		return err != nil && (strings.Contains(err.Error(), "stores are full") || strings.Contains(err.Error(), "no nimbus answered") || strings.Contains(err.Error(), "cannot lead"))
	})
	time.Sleep(nightly.Pick(3*time.Second, 10*time.Second)) // the length of the outage
	release()
	r.settle()
}
