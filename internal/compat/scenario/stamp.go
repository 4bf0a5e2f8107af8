package scenario

import (
	"strings"

	"github.com/askback/askback/stream"
)

// stampMark stands before the part of a line that differs from run to run.
const stampMark = " ~ "

// Unstamped returns the part of a line that is the same in each run.
func Unstamped(line string) string {
	plain, _, _ := strings.Cut(line, stampMark)
	return plain
}

// A stamper adds to each value all that determinants record: its place among the values of two
// inputs, the time and a random number. A restored task that cannot read its determinants emits
// other lines than those that a sink has written.
type stamper struct {
	name string // begins each line
	sums *stream.State[string, int64]
}

// stamp emits a line for every tenth number of two streams.
func (e *Env) stamp(name string, a, b stream.Stream[event]) stream.Stream[string] {
	take := func(input string) func(*stamper, *stream.Context, event, func(string)) error {
		return func(s *stamper, c *stream.Context, v event, out func(string)) error { return s.take(c, input, v, out) }
	}
	return stream.Process("stamp", func() *stamper { return &stamper{name: name} },
		stream.On(a, take("a")), stream.On(b, take("b")))
}

func (s *stamper) Open(c *stream.Context) (err error) {
	s.sums, err = stream.OpenState[string, int64](c, "sums")
	return err
}

func (s *stamper) take(c *stream.Context, input string, v event, out func(string)) error {
	*s.sums.At("place")++
	*s.sums.At(input) += v.Amount
	if v.N%10 != 0 {
		return nil
	}
	place, _ := s.sums.Get("place")
	total, _ := s.sums.Get(input)
	text := line(s.name, input, v.N, total) + stampMark + line(place, c.Now().UnixMilli(), c.Rand()%1000)
	out(text)
	return nil
}

func wantStamped(name string) func(int64) []string {
	return func(size int64) (want []string) {
		total := int64(0)
		for n := range size {
			if total += eventOf(n).Amount; n%10 == 0 {
				want = append(want, line(name, "a", n, total), line(name, "b", n, total))
			}
		}
		return want
	}
}

// stampEvents is stamp over two generators.
func (e *Env) stampEvents(t *stream.Topology, name string) stream.Stream[string] {
	return e.stamp(name, e.events(t, "a", stream.Generate(e.Size, eventOf)), e.events(t, "b", stream.Generate(e.Size, eventOf)))
}
