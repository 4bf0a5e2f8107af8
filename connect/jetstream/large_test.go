package jetstream

import (
	"fmt"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

func TestReadAppliesAGivenLimit(t *testing.T) {
	nc, js := embedded(t)
	copySizes := func(limit int, drop bool, sizes ...int) (SinkConfig, error) {
		from := newStream(t, nc, js, nil)
		for _, size := range sizes {
			must.Get(js.Publish(t.Context(), from.Subject, make([]byte, size)))
		}
		top, to := stream.New("sizes"), newStream(t, nc, js, nil)
		in := stream.From(top, "in", Read(Messages(nc, from.Stream).Ends(), format.Bytes()))
		if drop {
			in = in.Drop()
		}
		stream.To(stream.Map(in, "size", func(b []byte) int { return len(b) }), "out", Write(to, format.JSON[int]()))
		_, err := askback.Run(t.Context(), top, askback.WithMaxRecord(limit))
		return to, err
	}
	has(t, js, must.Get(copySizes(10, true, 10, 11, 1)), "10", "1")
	if _, err := copySizes(10, false, 10, 11); !strings.Contains(fmt.Sprint(err), "message 2: the record has more than 10 bytes: raise --max-record") {
		t.Errorf("without a policy: %v", err)
	}
}
