package wordcheck

import (
	"io"
	"maps"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/askback/askback/internal/tools/words"
)

// Words are the same however the input is cut into pieces, and whether a word ends it or not.
func TestCountWords(t *testing.T) {
	for _, text := range []string{"", "a", " a", "a ", "one two one", "x_1-x_1\n\n9", strings.Repeat("long", 50_000) + " b " + strings.Repeat("c ", 50_000)} {
		want := map[string]int64{}
		for w := range words.Of([]byte(text)) {
			want[string(w)] += 3
		}
		for name, r := range map[string]io.Reader{
			"whole": strings.NewReader(text), "bytes": iotest.OneByteReader(strings.NewReader(text)),
			"halves": iotest.HalfReader(strings.NewReader(text)), "end with data": iotest.DataErrReader(strings.NewReader(text)),
		} {
			got := map[string]int64{}
			if err := countWords(got, r, 3); err != nil || !maps.Equal(got, want) {
				t.Errorf("%.20q, %s: %d words, want %d; %v", text, name, len(got), len(want), err)
			}
		}
	}
}

// A count reads its input in pieces of bounded size, so its memory does not grow with the input.
func TestCountWordsInPieces(t *testing.T) {
	counts := map[string]int64{}
	r := &repeated{text: "some words here, ", left: 64 << 20}
	if err := countWords(counts, r, 1); err != nil || counts["words"] < 1e6 {
		t.Fatalf("counted %d, %v", counts["words"], err)
	}
	if r.longest > 1<<20 {
		t.Errorf("an input of 64 MiB was read into a buffer of %d bytes", r.longest)
	}
}

// repeated reads as the same text again and again.
type repeated struct {
	text    string
	left    int
	longest int // buffer
}

func (r *repeated) Read(p []byte) (n int, _ error) {
	r.longest = max(r.longest, len(p))
	if r.left <= 0 {
		return 0, io.EOF
	}
	for n+len(r.text) <= len(p) {
		n += copy(p[n:], r.text)
	}
	r.left -= n
	return n, nil
}
