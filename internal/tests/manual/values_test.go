package manual_test

import (
	"regexp"
	"testing"

	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

func init() {
	stream.RegisterCodec(
		func(r *regexp.Regexp) ([]byte, error) { return []byte(r.String()), nil },
		func(b []byte) (*regexp.Regexp, error) { return regexp.CompilePOSIX(string(b)) })
}

// Without the codec the expression would arrive as one that prefers the first match to the longest.
func TestCodec(t *testing.T) {
	h := streamtest.New(t)
	sent := stream.From(h.Topology(), "in", stream.Slice(regexp.MustCompilePOSIX("a|ab"))).Isolate()
	out := streamtest.Out(h, "out", stream.Map(sent, "find", func(r *regexp.Regexp) string { return r.FindString("ab") }))
	h.Finish()
	if got := out.Values(); len(got) != 1 || got[0] != "ab" {
		t.Errorf("got %q", got)
	}
}
