package hostsim

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/askback/askback/internal/recovery"
)

func liveBytes() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// BenchmarkHosts runs 1,000 tasks on 100 hosts. After a warm-up it measures two intervals between snapshots.
func BenchmarkHosts(b *testing.B) {
	const hosts, samples = 100, 16
	for _, rate := range []int{10_000, 100_000} {
		b.Run(fmt.Sprintf("rate=%d", rate), func(b *testing.B) {
			for b.Loop() {
				before := liveBytes()
				w := newWorld(b, hosts, rate)
				planned := liveBytes()
				interval := int(recovery.Crowd(hosts * tasksPerHost / 2))
				w.start()
				w.run(interval + interval/2)
				w.network, w.log = volume{}, volume{}
				began, most := w.Now(), 0.0
				for range samples {
					w.run(2 * interval / samples)
					most = max(most, liveBytes())
				}
				if w.arrived < w.emitted-int64(rate)/100 {
					b.Fatalf("%d of %d tuples have arrived", w.arrived, w.emitted)
				}
				seconds := (w.Now() - began).Seconds()
				b.ReportMetric(float64(w.network.messages)/seconds, "messages/s")
				b.ReportMetric(float64(w.network.bytes)/seconds/1e6, "MB/s")
				b.ReportMetric(float64(w.log.messages)/seconds, "writes/s")
				b.ReportMetric(float64(w.log.bytes)/seconds/1e6, "log-MB/s")
				b.ReportMetric((planned-before)/(1<<20), "plan-MiB") // each worker has all of it
				b.ReportMetric((most-planned)/hosts/(1<<20), "tasks-MiB/host")
			}
		})
	}
}

// Of 10,000 channels, 100 carry a tuple between two snapshots. An ACK on each would be 7,000 bytes for each tuple.
func TestQuietChannelsSendNothing(t *testing.T) {
	const hosts, rate, seconds = 20, 100, 10
	w := newWorld(t, hosts, rate)
	w.start()
	w.run(3000)
	w.network, w.log = volume{}, volume{}
	w.run(1000 * seconds)
	if w.arrived < rate*seconds || w.log.messages < seconds {
		t.Fatalf("%d tuples have arrived, and the log has %d writes", w.arrived, w.log.messages)
	}
	if each := w.network.bytes / (rate * seconds); each > 1000 {
		t.Errorf("the hosts send %d bytes for each tuple", each)
	}
}
