package jetstream_test

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
)

// Tasks stop in the middle of messages, and their number changes before they have passed each other.
func TestLinesComeOnceUnderAnyNumberOfTasks(t *testing.T) {
	t.Parallel()
	const messages, lines = 24, 1500
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance := rand.New(rand.NewPCG(seed, 0))
	nc, js := fixture(t, nil)
	for m := range messages {
		var text strings.Builder
		for n := range lines {
			fmt.Fprintln(&text, m*lines+n)
		}
		must.Get(js.Publish(t.Context(), fmt.Sprint("s.", m%5), []byte(text.String())))
	}
	for _, bySubject := range []bool{false, true} {
		source := jetstream.Spout(nc, "s", jetstream.Data).Lines().Ends()
		if bySubject {
			source.BySubject()
		}
		var left [][]byte
		var got []int
		for plan, tasks := range []int{2, 3, 3, 1, 4, 2} {
			var next [][]byte
			for i := range tasks {
				s, out, most := open(t, source, i, tasks), bolttest.NewEmitter("line"), chance.IntN(2*lines)
				if left != nil {
					entering := open(t, source, i, tasks)
					must.Do(t, entering.(savepoint.Carrier).Enter(left, false))
					must.Do(t, s.Seek(entering.Position(nil)))
				}
				if plan == 5 {
					most = -1
				}
				if err := read(t, s, out, most); !errors.Is(err, io.EOF) {
					must.Do(t, err)
				}
				got, next = append(got, numbers(t, out.Rows(""))...), append(next, must.Get(s.(savepoint.Carrier).Leave()))
			}
			left = next
		}
		if slices.Sort(got); !slices.Equal(got, sequence(0, messages*lines-1)) {
			t.Errorf("by subject %t: %d lines, of which %d differ; want %d", bySubject, len(got), len(slices.Compact(got)), messages*lines)
		}
	}
}
