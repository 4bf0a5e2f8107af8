package clustersim

import (
	"fmt"
	"strings"
	"time"
)

// A trace remembers the last things that happened in a world, and a hash of all.
type trace struct {
	lines [traceLines]line
	n     uint64
	hash  uint64
}

const traceLines = 400

type line struct {
	now    time.Duration
	who    string
	format string
	args   []any
}

func (t *trace) add(now time.Duration, who, format string, args ...any) {
	t.lines[t.n%traceLines] = line{now, who, format, args}
	t.n++
	h := (t.hash ^ uint64(now)) * 0x9e3779b97f4a7c15
	for i := range len(who) {
		h = (h ^ uint64(who[i])) * 0x100000001b3
	}
	for i := range len(format) {
		h = (h ^ uint64(format[i])) * 0x100000001b3
	}
	t.hash = h ^ h>>29
}

// last returns the last lines, oldest first.
func (t *trace) last() string {
	var b strings.Builder
	for i := t.n - min(t.n, traceLines); i < t.n; i++ {
		l := &t.lines[i%traceLines]
		text := fmt.Sprintf(l.format, l.args...)
		if len(text) > 400 {
			text = text[:400] + " …"
		}
		fmt.Fprintf(&b, "%9.3f s  %-24s %s\n", l.now.Seconds(), l.who, text)
	}
	return b.String()
}
