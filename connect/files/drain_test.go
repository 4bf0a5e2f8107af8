package files

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/connector/plaintext/savedtest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// A drain publishes all that was read, unless the sink is told to keep its part open. Another function goes on from there.
func TestDrain(t *testing.T) {
	input := numbered("a", 8000)
	for _, test := range []struct {
		name     string
		strategy strategy.Strategy
		options  []Option
	}{{"backtrack", strategy.Backtrack, nil}, {"barrier", strategy.Barrier, nil}, {"roll", strategy.Backtrack, []Option{Roll(1 << 30)}}} {
		t.Run(test.name, func(t *testing.T) {
			in, out, store := t.TempDir(), t.TempDir(), t.TempDir()
			put(t, in, "a", savedtest.Gzip(input))
			var want []string
			for _, program := range []string{"old", "new"} {
				start := make(chan struct{})
				drain := sync.OnceFunc(func() { close(start) })
				top := stream.New("drain")
				stream.To(stream.Map(stream.From(top, "lines", Lines(in)), "sign", func(l Line) string {
					if program == "old" {
						drain()
					}
					want = append(want, fmt.Sprintf("%s %s\n", l.Text, program))
					return fmt.Sprintf("%s %s", l.Text, program)
				}), "out", Sink[string](out+"/o", test.options...))
				must.Get(askback.Run(t.Context(), top, askback.WithStrategy(test.strategy), askback.WithDir(store), askback.WithSnapshotEvery(time.Hour), askback.WithDrain(start, 0)))
				var got []byte
				for _, part := range must.Get(filepath.Glob(out + "/o.0*")) {
					got = append(got, must.Get(os.ReadFile(part))...)
				}
				if open := program == "old" && test.options != nil; !open && string(got) != strings.Join(want, "") {
					t.Fatalf("the %s program leaves %d of %d lines, or others", program, strings.Count(string(got), "\n"), len(want))
				}
				put(t, in, "0", "added\n")
			}
			if !slices.EqualFunc(want, strings.Fields(string(input)), strings.HasPrefix) {
				t.Errorf("%d lines were read, and not those of the input", len(want))
			}
		})
	}
}
