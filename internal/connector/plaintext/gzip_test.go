package plaintext_test

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/connector/plaintext/savedtest"
)

func read(content string) (string, error) {
	r, err := plaintext.Decode(strings.NewReader(content))
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(r)
	return string(text), err
}

func TestBehindGzip(t *testing.T) {
	a, empty := string(savedtest.Gzip([]byte("a"))), string(savedtest.Gzip(nil))
	for _, rest := range []string{"", "\x00", strings.Repeat("\x00", 100_000)} {
		if text, err := read(a + strings.Repeat(empty, 200) + a + rest); text != "aa" || err != nil {
			t.Errorf("%d zeros: %q, %v", len(rest), text, err)
		}
	}
	for _, rest := range []string{"\x00" + a, "x", "what is no member", a[:1], a[:10]} {
		if text, err := read(a + rest); text != "a" || err == nil {
			t.Errorf("%q: %q, %v", rest, text, err)
		}
	}
}

// The file is sound, so the error must not call it damaged.
func TestLargeWindow(t *testing.T) {
	const frame = "\x28\xb5\x2f\xfd\x00\xa8" + "\x09\x00\x00a" // a window of 2 GiB, and one raw block
	if _, err := read(frame); !errors.As(err, new(*plaintext.ArchiveError)) {
		t.Error(err)
	}
}
