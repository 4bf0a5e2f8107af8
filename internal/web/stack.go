package web

import (
	"regexp"
	"strings"
)

// A foldedText is an error whose stack the page shows only on request.
type foldedText struct{ Text, Stack string }

// stackStart matches the first line of a stack: the head of a goroutine, or a function above its indented file.
var stackStart = regexp.MustCompile(`\n(goroutine \d+ .*:\n|.*\n\s+\S.*\.go:\d+)`)

// foldStack splits the stack off a text. Other lines stay in sight: they may hold the remedy.
func foldStack(text string) foldedText {
	at := stackStart.FindStringIndex(text)
	if at == nil {
		return foldedText{Text: text}
	}
	return foldedText{Text: strings.TrimSpace(text[:at[0]]), Stack: strings.TrimSpace(text[at[0]:])}
}
