// Package withhold removes private text from what a user gets who may not read state.
//
// The text of an error is copied into reasons, problems, events and recoveries, and those are stored.
// So its private parts carry marks, which are sought in whole answers, and a new field cannot leak them:
//
//   - A process marks a text where it leaves the process: by Private, or by failure.Marked for an error.
//   - Whoever answers a user calls JSON or Text for the role view, and Reveal for the others.
//
// A text may be cut anywhere, for a part that is not closed is private to the end.
// Stored texts may have other marks, which hold too; see earlier.go. The output of a worker has no
// marks, and is private unless log.go lists it.
package withhold

import (
	"regexp"
	"strings"
)

// Note stands in place of the last part of a text that is removed, and an ellipsis in place of the others.
const Note = "(withheld: needs the role operate)"

// The marks around a private part. They are stored, so they never change. Neither JSON nor %q escapes them.
const (
	begin = "⟦‹"
	end   = "›⟧"
)

var (
	unmark = strings.NewReplacer(begin, "", end, "")
	defuse = strings.NewReplacer(begin, "⟦ ‹", end, "› ⟧")

	markedInJSON = regexp.MustCompile(begin + rest)
)

// Private marks a whole text as private. No mark within it can end that.
func Private(text string) string {
	if text == "" {
		return ""
	}
	text = strings.ToValidUTF8(text, "\ufffd") // if invalid bytes were dropped later, a mark could form
	return begin + defuse.Replace(Reveal(text)) + end
}

// Reveal returns a text, or JSON, with its private parts and without their marks.
func Reveal(text string) string { return unmark.Replace(text) }

// Text returns a text without its private parts.
func Text(text string) string { return withoutParts(earlierText(text)) }

// JSON returns an answer without the private parts of its strings, and without the values of arguments.
func JSON(text []byte) []byte {
	return markedInJSON.ReplaceAllFunc(earlierJSON(withoutArguments(text)), func(marked []byte) []byte {
		return []byte(withoutParts(string(marked)))
	})
}

// withoutParts replaces the parts between marks.
func withoutParts(text string) string {
	var open strings.Builder
	for {
		before, after, found := strings.Cut(text, begin)
		open.WriteString(before)
		if !found {
			return open.String()
		}
		_, text, _ = strings.Cut(after, end)
		if strings.Contains(text, begin) {
			open.WriteString("…")
		} else {
			open.WriteString(Note)
		}
	}
}
