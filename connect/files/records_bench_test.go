//go:build linux

package files

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

func usage() (cpu time.Duration, peakMiB float64) {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it cannot fail
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), float64(u.Maxrss) / 1024
}

func BenchmarkRead(b *testing.B) {
	type order struct {
		ID, Time, Cents     int64
		Shop, Item, Country string
	}
	const lines = 1_000_000
	var text []byte
	for i := range lines {
		text = fmt.Appendf(text, `{"ID":%d,"Time":%d,"Cents":%d,"Shop":"shop-%d","Item":"item-%d","Country":"DE"}`+"\n", i, 1767225600000+i, i%9999, i%100, i%5000)
	}
	path := put(b, b.TempDir(), "in", text)
	measure := func(name string, run func()) {
		b.Run(name, func(b *testing.B) {
			before, _ := usage()
			for b.Loop() {
				run()
			}
			after, _ := usage()
			b.ReportMetric(float64(after-before)/lines/float64(b.N), "cpu-ns/line")
		})
	}
	measure("loop", func() {
		for s := bufio.NewScanner(bytes.NewReader(text)); s.Scan(); {
			must.Do(b, json.Unmarshal(s.Bytes(), new(order)))
		}
	})
	measure("decoder", func() {
		d, v := must.Get(format.JSON[order]().NewDecoder()), new(order)
		for s := bufio.NewScanner(bytes.NewReader(text)); s.Scan(); *v = (order{}) {
			must.Do(b, d.Decode(b.Context(), s.Bytes(), v))
		}
	})
	measure("source", func() {
		top := stream.New("read")
		none := stream.Filter(stream.From(top, "in", Read(format.JSON[order](), path)), "none", func(order) bool { return false })
		stream.To(stream.Map(none, "shop", func(o order) string { return o.Shop }), "out", new(book).sink())
		must.Get(askback.Run(b.Context(), top))
	})
}

// The peak is that of the process, so run one case at a time.
func BenchmarkFollowIdle(b *testing.B) {
	for _, files := range []int{3, 1000} {
		b.Run(fmt.Sprint(files), func(b *testing.B) {
			const lines = 2000
			dir := b.TempDir()
			for i := range files {
				must.Do(b, os.WriteFile(filepath.Join(dir, fmt.Sprintf("app%d.log", i)), bytes.Repeat(fmt.Appendf(nil, "%99d\n", i), lines), 0o666))
			}
			var read atomic.Int64
			top := stream.New("idle")
			none := stream.Filter(stream.From(top, "in", Follow(format.Text(), filepath.Join(dir, "*.log"))), "none", func(string) bool { return read.Add(1) < 0 })
			stream.To(none, "out", new(book).sink())
			ctx, stop := context.WithCancel(b.Context())
			done := make(chan error)
			go func() { _, err := askback.Run(ctx, top); done <- err }()
			for read.Load() < int64(files*lines) {
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(3 * time.Second) // the last snapshot
			before, _ := usage()
			for b.Loop() {
				time.Sleep(time.Second)
			}
			after, peak := usage()
			b.ReportMetric((after-before).Seconds()*1000/float64(b.N), "cpu-ms/s")
			b.ReportMetric(peak, "peak-MiB")
			stop()
			<-done
		})
	}
}
