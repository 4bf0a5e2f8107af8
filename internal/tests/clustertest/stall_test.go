package clustertest

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster/view"
)

// streamLeader returns the number of the NATS server that leads a stream.
func (f *fixture) streamLeader(stream string) (server int) {
	f.t.Helper()
	s := f.connect("nimbus")
	defer s.Close()
	answer, err := s.Request("$JS.API.STREAM.INFO."+stream, nil, 5*time.Second)
	if err != nil {
		f.t.Fatalf("stream %s: %v", stream, err)
	}
	m := regexp.MustCompile(`"leader":"server-(\d)"`).FindSubmatch(answer.Data)
	if m == nil {
		f.t.Fatalf("no server leads stream %s: %s", stream, answer.Data)
	}
	return int(m[1][0] - '1')
}

// metaLeader returns the number of the NATS server that leads the metadata, by the log of any of them.
func (f *fixture) metaLeader() (server int) {
	f.t.Helper()
	text, err := os.ReadFile(f.nats[0].Log)
	if err != nil {
		f.t.Fatal(err)
	}
	all := regexp.MustCompile(`Self is new JetStream cluster metadata leader|cluster new metadata leader: server-(\d)`).FindAllSubmatch(text, -1)
	if len(all) == 0 {
		f.t.Fatalf("%s names no leader", f.nats[0].Log)
	}
	if last := all[len(all)-1][1]; last != nil {
		return int(last[0] - '1')
	}
	return 0
}

// BenchmarkServerLost ends the NATS server that leads the task log, the bucket of decisions or the metadata, in turn, and reports
// for how long a topology that needs its log stood still, and how long it took until nimbus decided again.
func BenchmarkServerLost(b *testing.B) {
	b.Run("killed", func(b *testing.B) { serverLost(b, syscall.SIGKILL) })
	b.Run("stopped", func(b *testing.B) { serverLost(b, syscall.SIGTERM) })
	b.Run("busy", func(b *testing.B) {
		serverLost(b, syscall.SIGKILL, "while :; do :; done", "while :; do dd if=/dev/zero of=$0 bs=1M count=64 conv=fsync; done")
	})
}

// serverLost measures while commands of a shell, two processes of each, keep the machine busy. $0 is a file of their own.
func serverLost(b *testing.B, by syscall.Signal, busy ...string) {
	f := start(b)
	out := filepath.Join(f.shared("pulse"), "beats")
	operate[view.Topology](f, "submit", f.program("pulse"), "--name", "pulse", "--workers", "3", "--", "-out", out)
	operate[view.Topology](f, "submit", f.program("pulse"), "--name", "other", "--workers", "1", "--", "-rate", "1", "-out", out+".other")
	f.eventually(60*time.Second, "tuples arrive", func() bool { return len(beats(b, out)) > 1000 })
	time.Sleep(5 * time.Second)
	for n := range 2 * len(busy) {
		f.op.Start(fmt.Sprintf("hog%d", n), "sh", "-c", busy[n%len(busy)], filepath.Join(f.dir, fmt.Sprint("hog", n)))
	}
	var stalls, decisions []float64
	log := "askback-" + string(f.describe("pulse").Topology.Instance)
	roles := []struct {
		name   string
		leader func() int
	}{
		{"task log", func() int { return f.streamLeader(log) }},
		{"bucket", func() int { return f.streamLeader("KV_askback-cluster") }},
		{"metadata", f.metaLeader},
	}
	for n := range 12 {
		role := roles[n%len(roles)]
		victim := role.leader()
		began := time.Now()
		f.nats[victim].Signal(by)
		operate[view.Topology](f, []string{"deactivate", "activate"}[n%2], "other")
		decided := time.Since(began)
		time.Sleep(8*time.Second - decided)
		stall := longest(beats(b, out), began)
		b.Logf("%s, server %d: %v without a result, decided after %v", role.name, victim+1, stall.Round(time.Millisecond), decided.Round(time.Millisecond))
		stalls, decisions = append(stalls, stall.Seconds()), append(decisions, decided.Seconds())
		<-f.nats[victim].Ended()
		f.startNATS(victim)
		time.Sleep(3 * time.Second)
	}
	slices.Sort(stalls)
	slices.Sort(decisions)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(stalls[len(stalls)/2], "stall-p50-s")
	b.ReportMetric(stalls[len(stalls)-1], "stall-max-s")
	b.ReportMetric(decisions[len(decisions)/2], "decide-p50-s")
	b.ReportMetric(decisions[len(decisions)-1], "decide-max-s")
}

// beats returns when program pulse has got its tuples.
func beats(t testing.TB, path string) (all []time.Time) {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		ms, err := strconv.ParseInt(strings.TrimSpace(lines.Text()), 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, time.UnixMilli(ms))
	}
	return all
}

// longest returns the longest time between two beats since a moment, or since the last one.
func longest(beats []time.Time, since time.Time) (most time.Duration) {
	last := since
	for _, at := range beats {
		if at.After(since) {
			most, last = max(most, at.Sub(last)), at
		}
	}
	return max(most, time.Since(last))
}
