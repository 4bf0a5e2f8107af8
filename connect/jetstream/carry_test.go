package jetstream_test

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	natsjs "github.com/nats-io/nats.go/jetstream"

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

// The stream has lost messages that follow the position of an old savepoint.
func TestSavepointWhoseInputIsGone(t *testing.T) {
	t.Parallel()
	nc, js := fixture(t, nil)
	publish(t, js, "s.a", 1, 4)
	source := jetstream.Spout(nc, "s", jetstream.Data)
	first := open(t, source, 0, 1)
	must.Do(t, read(t, first, bolttest.NewEmitter("data"), 4))
	left := [][]byte{must.Get(first.(savepoint.Carrier).Leave())}
	publish(t, js, "s.a", 5, 12)
	must.Do(t, must.Get(js.Stream(t.Context(), "s")).Purge(t.Context(), natsjs.WithPurgeSequence(9)))
	for _, tasks := range []int{1, 2} {
		s, out := open(t, source, 0, tasks), bolttest.NewEmitter("data")
		must.Do(t, s.(savepoint.Carrier).Enter(left, false))
		if missing, is := errors.AsType[*jetstream.MissingError](read(t, s, out, 1)); !is || missing.From != 5 || len(out.Rows("")) > 0 {
			t.Errorf("%d tasks: %v after %v, want a loss from 5 on", tasks, missing, out.Rows(""))
		}
	}
}
