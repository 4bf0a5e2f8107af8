package jobs

import (
	"fmt"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/stream"
)

func TestLargeSavepointLoadsWithSmallPayload(t *testing.T) {
	t.Parallel()
	small := askback.WithMaxPayload(128 << 10)
	program := func(j *job, n int) *stream.Topology {
		top := stream.New("job")
		var numbers []int
		for i := range n {
			numbers = append(numbers, i%1024)
		}
		in := stream.KeyBy(from(j, top, "in", numbers...), func(n int) int { return n })
		to(j, keep(in, 0, func(s *stream.State[int, string], n int) string {
			text := s.At(n)
			*text += strings.Repeat("x", 1024)
			return fmt.Sprint(n, " ", len(*text))
		}))
		return top
	}
	j := newJob(t)
	file := j.backUp(program(j, 1024), 1024, small)
	j = newJob(t)
	j.must(program(j, 1026), small, askback.WithSavepoint(file))
	j.want("0 2048", "1 2048")
}
