package stream

import (
	"time"

	engine "github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator/timeline"
)

// A program compiles the generic code of the steps itself. It can inline there only the functions
// that a package which it imports has inlined. These are called for each value.
var _ = func(at time.Time, n int64, m *engine.Map) {
	_, _ = m.Len(), m.NextNumber()
	_, _ = timeline.Nanos(at)
	_ = timeline.FloorDiv(n, n)
}
