package results

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
)

// BenchmarkMove moves one task with so many keys to another, on one goroutine and without a store. It reports the time of
// each entry that is written ahead and of its import, and the pause: the rest after 1,000 more values, its import, and the
// next 1,000 values with their watermarks. Run it with -benchtime 1x.
func BenchmarkMove(b *testing.B) {
	kinds := []string{"count", "expiring count", "process", "tumbling", "hopping", "sessions", "join", "enrich", "deduplicate", "deduplicate merged"}
	for _, c := range steps {
		for _, keys := range []int{100_000, 1_000_000} {
			if slices.Contains(kinds, c.name) {
				b.Run(fmt.Sprint(c.name, "/", keys), func(b *testing.B) {
					for range b.N {
						move(b, c.declare, keys)
					}
				})
			}
		}
	}
}

func move(b *testing.B, declare func(*job), keys int) {
	const more = 1000
	j := newJob(1, false)
	values := make([]timedEvent, keys+3*more)
	for i := range values {
		at := time.Duration(min(i, keys))*100 + time.Duration(max(0, i-keys))*300*time.Microsecond
		values[i] = timedEvent{Key: strconv.Itoa(i % keys), At: time.Unix(1e9, int64(at)).UTC(), N: 1}
	}
	j.sources[0].values, j.sources[1].values, j.pause = values, values, keys
	old := j.start(b, 1, declare)
	old.read()
	j.results = nil
	runtime.GC()

	var blocks [][]byte
	out := savepoint.NewWriter(new(savepoint.Manifest), savepoint.Options{Task: "step.0", Tasks: 1, Put: func(block []byte) { blocks = append(blocks, block) }})
	start, c := time.Now(), must.Get(old.task("step").code.Copy(out.MaxBlock, out.Add))
	for must.Get(c.Ahead()) {
	}
	out.Flush()
	exported, entries := time.Since(start), 0
	j.pause += more
	old.read()

	next := j.start(b, 1, declare)
	start = time.Now()
	must.Do(b, next.task("step").code.Import(context.Background(), func(yield func(operator.Entry) bool) {
		in := savepoint.Reader{OnEntry: func(e *savepoint.Entry) error { entries++; yield(*e); return nil }}
		read := func() {
			for _, block := range blocks {
				must.Do(b, in.Add(block))
			}
			blocks = nil
		}
		read()
		b.ReportMetric(float64(exported)/float64(entries), "export-ns/entry")
		b.ReportMetric(float64(time.Since(start))/float64(entries), "import-ns/entry")
		start = time.Now()
		must.Do(b, c.Rest())
		out.Flush()
		read()
	}, savepoint.Choices{}, next.task("step")))
	j.pause += more
	next.read()
	b.ReportMetric(time.Since(start).Seconds()*1000, "pause-ms")
	b.ReportMetric(0, "ns/op")
}
