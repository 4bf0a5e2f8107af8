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
	var calls atomic.Int64
	rejecting := format.Func(func([]byte) (int, error) { return 0, fmt.Errorf("wording %d", calls.Add(1)) }, nil)
	h := streamtest.New(t)
	in := stream.From(h.Topology(), "in", files.Watch(rejecting, filepath.Dir(path)))
	reasons := stream.Map(stream.DeadLetters[[]byte](in), "reason", func(d stream.Dead[[]byte]) string {
		return filepath.Base(d.Reason)
	})
	out := streamtest.Out(h, "out", reasons.Rebalance())
	h.Settle()
	sameTexts(t, out.Values(), "in:1: wording 1", "in:2: wording 2")
	h.Restart()
	h.Settle()
	h.Checkpoint()
	if sameTexts(t, out.Values(), "in:1: wording 1", "in:2: wording 2"); calls.Load() < 4 {
		t.Errorf("the decoder was called %d times, so nothing was replayed", calls.Load())
	}
}
