package withhold

import "regexp"

// Stored records and events may have no marks. They have these phrases, after which a text is private.

// AtTuple precedes a space, perhaps a message id, and then the private part, to the end of the text.
const AtTuple = "could not process tuple"

const (
	rest      = `(?:[^"\\]|\\.)*` // of a string in JSON
	messageID = `[\w.:-]+(?:>|\\u003e)[\w.-]+#\d+`
	atTuple   = `(` + AtTuple + `(?: ` + messageID + `)?) `
	// atRow is of postgres.RejectedError, unless a mark follows.
	atRow   = `( refuses row| refuses tuple [^ "]+ with row) (?:[^⟦"\\]|\\.)`
	phrases = `(?:` + atTuple + `|` + atRow + `)`
)

var (
	inText  = regexp.MustCompile(`(?s)` + phrases + `.*`)
	inJSON  = regexp.MustCompile(phrases + rest)
	failure = regexp.MustCompile(`"tuple":"` + rest + `","cause":"` + rest)

	// The name by which a tuple is skipped ends in a hash of its contents, which would confirm a guess.
	skipField = regexp.MustCompile(`,"skip":"` + rest + `"|,"skips":\[(?:"` + rest + `",?)*\]`)
	skipText  = regexp.MustCompile(`(tuple [^ "]+:)[0-9a-f]{12}\b`)
)

func earlierText(text string) string {
	text = inText.ReplaceAllString(text, "$1$2 "+Note)
	return skipText.ReplaceAllString(text, "${1}…")
}

func earlierJSON(text []byte) []byte {
	text = inJSON.ReplaceAll(text, []byte("$1$2 "+Note))
	text = skipField.ReplaceAll(text, nil)
	text = skipText.ReplaceAll(text, []byte("${1}…"))
	return failure.ReplaceAll(text, []byte(`"cause":"`+Note))
}
