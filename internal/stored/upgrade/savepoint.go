package upgrade

import "bytes"

// Stuck returns why a step of a savepoint cannot move to another plan, given the stored reason. Format 8 marked each
// dormant step with a reason, so that earlier releases would reject it.
func Stuck(stored string) string {
	if stored == "it is dormant, which needs a later release of Askback" {
		return ""
	}
	return stored
}

// refusal ends a table of partitions that formats 7 and 8 put before the real one, so that release 0.2 would reject it.
const refusal = `"a later release has given the files to other tasks: ` +
	`let it go on with one task for this source, and then go back to this program"`

// refusalHead bounds the bytes of that table before the text.
const refusalHead = 100

// Partitions returns the table of partitions in what a source has left in a savepoint.
func Partitions(left []byte) []byte {
	front := left[:min(len(left), refusalHead+len(refusal))]
	at := bytes.Index(front, []byte(refusal))
	if at < 0 {
		return left
	}
	return left[at+len(refusal):]
}
