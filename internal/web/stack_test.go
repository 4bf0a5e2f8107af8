package web

import "testing"

func TestFoldStack(t *testing.T) {
	const frames = "main.parse(...)\n\t/src/main.go:12 +0x1d"
	const stack = "goroutine 7 [running]:\n" + frames
	const remedy = "the table is not published: run\n\tALTER PUBLICATION askback ADD TABLE orders;"
	for text, want := range map[string]foldedText{
		"panic: two\nlines\n" + stack: {"panic: two\nlines", stack},
		"panic: boom\n" + frames:      {"panic: boom", frames},
		remedy:                        {Text: remedy},
	} {
		if got := foldStack(text); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
