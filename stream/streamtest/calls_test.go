package streamtest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/state/disk"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A spreader adds a number to many keys, and counts these under key 0.
type spreader struct{ sums *stream.State[int, int] }

func (s *spreader) Open(c *stream.Context) (err error) {
	s.sums, err = stream.OpenState[int, int](c, "sums")
	return err
}

func (s *spreader) spread(_ *stream.Context, n int, out func(int)) error {
	count := s.sums.At(0)
	for key := range n {
		*s.sums.At(1 + key) += n
		*count++
	}
	stored, _ := s.sums.Get(0)
	out(stored)
	return nil
}

func TestPointerIntoStateOnDiskLastsForTheCall(t *testing.T) {
	top, d := stream.New("job"), disk.New(keyed.LeastMemory)
	(*keyed.Disk)(d).Settings().Cache = 4 << 10
	in := stream.From(top, "in", stream.Slice(1000, 1000))
	counts := stream.Process("spread", func() *spreader { return new(spreader) }, stream.On(in, (*spreader).spread))
	var got []int
	stream.ForEach(counts.OnDisk(d), "out", func(_ context.Context, n int) error {
		got = append(got, n)
		return nil
	})
	if _, err := askback.Run(t.Context(), top); err != nil || fmt.Sprint(got) != "[1000 2000]" {
		t.Error(got, err)
	}
}

// A summingSink keeps a sum in its snapshot. It fails for a negative number after it has added that.
type summingSink struct{ sum *int }

func (s summingSink) New() stream.Writer[int] {
	*s.sum = 0
	return s
}

func (s summingSink) Write(_ context.Context, n int) error {
	*s.sum += n
	if n < 0 {
		return errors.New("negative")
	}
	return nil
}

func (s summingSink) Snapshot() ([]byte, error) { return fmt.Append(nil, *s.sum), nil }

func (s summingSink) Restore(data []byte) error {
	_, err := fmt.Sscan(string(data), s.sum)
	return err
}

// So it is with more failures before one snapshot than a task remembers panics.
func TestFailedCallOfASinkLeavesNoTrace(t *testing.T) {
	for _, bad := range []int{1, 1030} {
		h, sum := streamtest.New(t), 0
		in := streamtest.In[int](h, "in")
		stream.To(in.Stream(), "out", summingSink{&sum}).Drop()
		in.Send(100)
		for range bad {
			in.Send(-1)
		}
		in.Send(20)
		h.Finish()
		if sum != 120 || h.Dropped() != uint64(bad) {
			t.Errorf("%d bad values: the sum is %d, and %d are dropped", bad, sum, h.Dropped())
		}
	}
}
