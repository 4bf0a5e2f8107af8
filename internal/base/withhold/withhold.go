// Package withhold removes the contents of failing tuples from what a user gets who may not read state.
//
// The text of a bolt.TupleError is copied into reasons, problems, events, recoveries and logs, also
// by workers of earlier releases. So the private part of a text follows a mark, which is sought in whole
// answers, and a new field cannot leak it. The cause goes too: errors often quote the value.
package withhold

import (
	"bytes"
	"encoding/json"
	"regexp"
)

// Note stands in place of what is removed.
const Note = "(contents and cause are shown only to those who may read state)"

// The marks. Stored records and the logs of earlier releases have them, so they never change.
const (
	// AtTuple precedes a space, perhaps a message id, and then the private part, to the end of the text.
	AtTuple = "could not process tuple"
	// GivenUp is the message of a log entry that is private from its field "error" on.
	GivenUp = "tuple given up"
)

const (
	rest    = `(?:[^"\\]|\\.)*` // of a string in JSON
	atTuple = `(` + AtTuple + `(?: [\w.:-]+(?:>|\\u003e)[\w.-]+#\d+)?) `
)

var (
	inText  = regexp.MustCompile(atTuple + `.*`)
	inJSON  = regexp.MustCompile(atTuple + rest)
	failure = regexp.MustCompile(`"tuple":"` + rest + `","cause":"` + rest)
	givenUp = regexp.MustCompile(`("msg":"` + GivenUp + `".*?"error":").*`)

	// The name by which a tuple is skipped ends in a hash of its contents, which would confirm a guess.
	skipField = regexp.MustCompile(`,"skip":"` + rest + `"|,"skips":\[(?:"` + rest + `",?)*\]`)
	skipText  = regexp.MustCompile(`(tuple [^ "]+:)[0-9a-f]{12}\b`)
)

// JSON returns an answer without the contents of tuples.
func JSON(text []byte) []byte {
	text = inJSON.ReplaceAll(text, []byte("$1 "+Note))
	text = skipText.ReplaceAll(skipField.ReplaceAll(text, nil), []byte("${1}…"))
	return failure.ReplaceAll(text, []byte(`"cause":"`+Note))
}

// Line is JSON for a line of a worker's output, which may be any text.
func Line(line []byte) []byte {
	if !bytes.Contains(line, []byte("tuple")) {
		return line
	}
	if line = givenUp.ReplaceAll(line, []byte("${1}"+Note+`"}`)); json.Valid(line) {
		return JSON(line)
	}
	return inText.ReplaceAll(line, []byte("$1 "+Note))
}
