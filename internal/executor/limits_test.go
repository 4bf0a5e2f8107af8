package executor

import (
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
)

func TestWarnings(t *testing.T) {
	const mb = 1 << 20
	var w warning
	for i, c := range []struct {
		stored int64
		disk   bool
		limits
		want  health.Kind
		since int64
		text  string
	}{
		{limits: limits{heap: 999 * mb, memory: 1000 * mb}},
		{stored: mb, limits: limits{heap: 999 * mb}},
		{stored: mb, limits: limits{heap: 390 * mb, memory: 1000 * mb}},
		{stored: mb, limits: limits{heap: 410 * mb, memory: 1000 * mb}, want: health.Memory, since: 3, text: "410 MiB of the 1000 MiB"},
		{stored: mb, limits: limits{heap: 390 * mb, memory: 1000 * mb}, want: health.Memory, since: 3, text: "OnDisk"},
		{stored: mb, limits: limits{heap: 600 * mb, memory: 1000 * mb, bounded: true}},
		{stored: mb, disk: true, limits: limits{heap: 999 * mb, memory: 1000 * mb}},
		{stored: 100 * mb, limits: limits{logged: 790 * mb, room: 1000 * mb}},
		{stored: 100 * mb, limits: limits{logged: 810 * mb, room: 1000 * mb, moreRoom: "do this"}, want: health.Room, since: 8, text: "do this"},
		{stored: 400 * mb, limits: limits{logged: 400 * mb, room: 1000 * mb}, want: health.Room, since: 8, text: "stored 400 MiB"},
		{stored: 400 * mb, limits: limits{logged: 400 * mb, room: 4000 * mb}},
	} {
		task := status.Task{Figures: status.Figures{StateStoredBytes: c.stored, StateOnDisk: c.disk}}
		w = w.warn(&task, c.limits, time.Unix(int64(i), 0))
		if w.kind != c.want || !strings.Contains(w.text, c.text) || c.want != "" && w.since.Unix() != c.since {
			t.Errorf("case %d: %+v", i, w)
		}
	}
}

func TestLimitOfTheCollectorCounts(t *testing.T) {
	const bound = 512 << 20
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(bound))
	var e Executor
	e.large.Store(true)
	if l := e.limits(); l.memory != bound || !l.bounded {
		t.Errorf("%+v", l)
	}
}
