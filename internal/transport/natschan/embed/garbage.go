package embed

import (
	"context"
	"math"
	"runtime"
	"runtime/metrics"
	"time"

	"github.com/askback/askback/internal/base/capacity"
)

// The server makes three bytes of garbage for each that it stores, and the collector would let that grow as large as
// the state. So while blocks stream through the server, a collection begins at half of what it must scan. Beside state
// on disk that is little, since blocks have no pointers. Then it begins at a quarter of the heap, but not below this.
const leastGarbage = 48 << 20

// A purge loads many blocks under a lock, and none is evicted meanwhile. So the heap is watched for a while longer.
const looksAfterEviction = 200

// collect looks at the heap after each eviction, until ctx ends.
func collect(ctx context.Context, evicted <-chan struct{}) {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/gogc:percent"}, {Name: "/gc/gomemlimit:bytes"},
		{Name: "/gc/scan/heap:bytes"}}
	ticker := time.NewTicker(evictEvery)
	defer ticker.Stop()
	for looks := 0; ; looks-- {
		var tick <-chan time.Time
		if looks > 0 {
			tick = ticker.C
		}
		select {
		case <-ctx.Done():
			return
		case <-evicted:
			looks = looksAfterEviction
		case <-tick:
		}
		metrics.Read(s)
		if (heap{s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64(), s[3].Value.Uint64(), s[4].Value.Uint64()}).littered() {
			runtime.GC()
		}
	}
}

type heap struct{ live, all, gogc, limit, scanned uint64 }

// littered reports whether a collection is due. None is if the program has tuned the collector;
// the limit that follows from a container's is no tuning.
func (h heap) littered() bool {
	untuned := h.gogc == 100 && (h.limit == math.MaxInt64 || h.limit == uint64(capacity.Bound()))
	return untuned && h.all > h.live+max(leastGarbage, h.live/4, h.scanned/2)
}
