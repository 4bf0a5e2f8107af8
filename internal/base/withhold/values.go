package withhold

import (
	"bytes"
	"regexp"
	"strings"
)

// This file takes the values of records out of texts that go to logs. Some of these texts are stored, as the faults of
// tables are, and a replay must repeat them. So values are recognized by the phrases before them.

// NoValues begins what stands in place of a record.
const NoValues = "(values withheld"

var (
	// beforeRecord precedes a record, a row or a key. A colon and the cause follow that.
	beforeRecord = regexp.MustCompile(`(?:` + AtTuple + `(?: ` + messageID + `)?` +
		`| refuses row| refuses tuple [^ "]+ with row) `)
	// aroundRows are phrases of tables with rows between them.
	aroundRows = regexp.MustCompile(`(?s)(two rows have one key of the [a-z ]+, |of a row that is not there, )` +
		`.*?(: give the |: have the source |$)`)
	// inDetail finds the values that PostgreSQL quotes.
	inDetail = regexp.MustCompile(`(\)=|row contains )\(.*\)`)

	// literal finds quoted text with the word before it, and numbers of four or more characters.
	literal = regexp.MustCompile(`(\w+ )?("(?:[^"\\]|\\.)*"?)|\d[\d.]{2,}\d`)
	naming  = regexp.MustCompile(`^(?i:field|column|tag|option|step|operator|table|relation|constraint|topic|type) $`)
	word    = regexp.MustCompile(`[A-Za-z0-9]+`)
)

// Values returns a text without the records that it quotes after AtTuple and the like, and without quoted text in
// their causes. It keeps places and remedies.
func Values(text string) string {
	var open strings.Builder
	for line := range strings.Lines(aroundRows.ReplaceAllString(text, "${1}"+NoValues+")${2}")) {
		open.WriteString(withoutRecords(line))
	}
	return open.String()
}

func withoutRecords(line string) string {
	at := beforeRecord.FindStringIndex(line)
	if at == nil {
		return line
	}
	before, record := line[:at[1]], line[at[1]:]
	if strings.HasPrefix(record, NoValues) || strings.HasPrefix(record, "data for now") { // a server's outage
		return before + withoutRecords(record)
	}
	cause := withoutRecords(record[recordLength(record):])
	return before + NoValues + ")" + Literals(inDetail.ReplaceAllString(cause, "${1}(…)"), nil)
}

// recordLength returns the index of the first colon that is neither quoted nor in brackets, or of the line's end.
func recordLength(text string) int {
	depth, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{' || c == '(' || c == '[':
			depth++
		case c == '}' || c == ')' || c == ']':
			depth--
		case depth == 0 && strings.HasPrefix(text[i:], ": "):
			return i
		}
	}
	return len(strings.TrimSuffix(text, "\n"))
}

// Literals returns the error text of a decoder without the quoted text and the long numbers that it has taken from a
// record. Names of fields stay. If the record is not known, all other quoted text goes.
func Literals(text string, record []byte) string {
	return literal.ReplaceAllStringFunc(text, func(found string) string {
		parts := literal.FindStringSubmatch(found)
		before, quoted := parts[1], parts[2]
		switch {
		case quoted == "" && bytes.Contains(record, []byte(found)):
			return "…"
		case quoted == "", quoted == `""`, naming.MatchString(before):
			return found
		case len(record) == 0, before == "key ", mayBeFrom(record, quoted):
			return before + `"…"`
		}
		return found
	})
}

// mayBeFrom reports whether quoted text may be a value of a record. The record may spell it with other escapes, so the
// longest word decides. The name of a member in JSON is no value.
func mayBeFrom(record []byte, quoted string) bool {
	if bytes.Contains(record, []byte(quoted+":")) {
		return false
	}
	longest := ""
	for _, w := range word.FindAllString(quoted, -1) {
		if len(w) > len(longest) {
			longest = w
		}
	}
	return strings.Contains(quoted, `\`) || bytes.Contains(record, []byte(longest))
}
