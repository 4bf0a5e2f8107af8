package results

import (
	"errors"
	"testing"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A nullID has the binary form of uuid.NullUUID, which rejects what it writes for its zero value.
type nullID struct {
	ID    byte
	Valid bool
}

func (n nullID) MarshalBinary() ([]byte, error) {
	if !n.Valid {
		return nil, nil
	}
	return []byte{n.ID}, nil
}

func (n *nullID) UnmarshalBinary(b []byte) error {
	if len(b) != 1 {
		return errors.New("invalid id")
	}
	*n = nullID{b[0], true}
	return nil
}

func TestZeroValueThatItsMethodRejects(t *testing.T) {
	h := streamtest.New(t)
	in := streamtest.In[nullID](h, "in")
	keyed := stream.KeyBy(in.Stream(), func(n nullID) nullID { return n })
	out := streamtest.Out(h, "out", stream.Aggregate(keyed, "last", func(last *nullID, n nullID) { *last = n }).Parallel(2))
	in.Send(nullID{}, nullID{7, true})
	restore(h)
	h.Finish()
	same(t, out.Values(), "{{0 false} {0 false}}", "{{7 true} {7 true}}")
}
