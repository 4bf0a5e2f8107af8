package embed

import (
	"context"
	"math"
	"runtime"
	"runtime/metrics"
)

// The server makes three bytes of garbage for each that it stores. Beside large state in memory, the collector would
// let that grow as large as the state. So while blocks stream through the server, a collection begins at half of that.
const largeHeap = 1 << 30

// collect looks at the heap after each eviction, until ctx ends.
func collect(ctx context.Context, evicted <-chan struct{}) {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/gogc:percent"}, {Name: "/gc/gomemlimit:bytes"}}
	for {
		select {
		case <-ctx.Done():
			return
		case <-evicted:
		}
		metrics.Read(s)
		if (heap{s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64(), s[3].Value.Uint64()}).littered() {
			runtime.GC()
		}
	}
}

type heap struct{ live, all, gogc, limit uint64 }

// littered reports whether a collection is due. None is if the program has tuned the collector.
func (h heap) littered() bool {
	return h.gogc == 100 && h.limit == math.MaxInt64 && h.live >= largeHeap && h.all > h.live+h.live/2
}
