package connect_test

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A program that is rebuilt after a kill may have a decoder that words its errors differently.
func TestReplayKeepsTheReasonsOfASource(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in")
	must.Do(t, os.WriteFile(path, []byte("a\nb\n"), 0o600))
	replays := 0
	for step, steps := 1, 2; step < steps; step++ {
		var calls atomic.Int64
		rejecting := format.Func(func([]byte) (int, error) { return 0, fmt.Errorf("wording %d", calls.Add(1)) }, nil)
		h := streamtest.New(t)
		in := stream.From(h.Topology(), "in", files.Read(rejecting, path))
		reasons := stream.Map(stream.DeadLetters[[]byte](in), "reason", func(d stream.Dead[[]byte]) string {
			return filepath.Base(d.Reason)
		})
		out := streamtest.Out(h, "out", reasons.Rebalance())
		h.KillAt(step, "in")
		h.Finish() // it fails if the replay emits other letters
		steps = max(steps, min(h.Steps(), 100))
		if got := out.Values(); len(got) != 2 {
			t.Errorf("killed at step %d: the letters are %q", step, got)
		} else if got[0] == "in:1: wording 1" && calls.Load() > 2 {
			replays++
		}
	}
	if replays == 0 {
		t.Error("no kill made the source repeat a letter")
	}
}
