package disk_test

import (
	"flag"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
	"github.com/askback/askback/state/disk"
)

var (
	benchKeys   = flag.Int("keys", 3_000_000, "entries of the benchmarks whose state exceeds the cache")
	benchMemory = flag.Int64("memory", 64, "MiB of their disk")
)

// Updates of 100-byte values in frames of 256, with seven snapshots a second.
func BenchmarkUpdate(b *testing.B) {
	for _, c := range []struct {
		name string
		disk *state.Disk
		keys int
	}{
		{"memory", nil, 300_000},
		{"cached", disk.New(256 << 20), 300_000},
		{"large", disk.New(*benchMemory << 20), *benchKeys},
	} {
		b.Run(c.name, func(b *testing.B) {
			j := newJob(b, c.disk)
			j.files, j.fileSize = nil, changelog.DefaultFileSize
			l := j.ledger()
			l.fill(c.keys)
			must.Do(b, l.snapshot())
			r := rand.New(rand.NewPCG(1, 2))
			zipf := rand.NewZipf(r, 1.1, 1, uint64(c.keys-1))
			b.Run("zipf", func(b *testing.B) {
				l.update(b, func() int { return int(zipf.Uint64() * 2654435761 % uint64(c.keys)) })
			})
			b.Run("uniform", func(b *testing.B) { l.update(b, func() int { return r.IntN(c.keys) }) })
		})
	}
}

func (l ledger) update(b *testing.B, next func() int) {
	b.ReportAllocs()
	frame, last, before := make([]int, 0, 256), time.Now(), l.uploaded
	for b.Loop() {
		if frame = append(frame, next()); len(frame) < cap(frame) {
			continue
		}
		for _, v := range l.m.EntryEach(frame) {
			v[0]++
		}
		if frame = frame[:0]; !l.frozen && time.Since(last) > time.Second/7 {
			l.freeze(true)
			last = time.Now()
		}
		must.Get(l.work(4096))
	}
	b.ReportMetric(float64(l.uploaded-before)/float64(b.N), "uploaded-B/op")
}

// A scan in the order of insertion, as Finish and an export make it.
func BenchmarkScan(b *testing.B) {
	l := newJob(b, disk.New(*benchMemory<<20)).ledger()
	l.fill(*benchKeys)
	for n := 0; b.Loop(); n++ {
		l.m.From(uint64(n % *benchKeys))
	}
}
