package inventory

import (
	"strings"
	"time"
)

// What this package knows of the messages of a webhook; see package journal.
const (
	plainToken = "http" // ends the subject of each message without a header
	lostToken  = "lost"
	lostHeader = "NATS/1.0\r\nAskback-Kind: lost\r\n\r\n"
)

// journalSubject returns the subject with a last token.
func (s settings) journalSubject(token string) string {
	return strings.TrimSuffix(strings.Join(s.Subjects, " "), ">") + token
}

// A filler puts a mark in the place of each message that a journal has lost, so that its reader can tell
// the user, and go on.
type filler struct {
	subject string
	last    uint64    // the last message so far; 0: there is none, and so no hole
	at      time.Time // its time, which the marks get: readers search by time
}

// fill appends the marks up to a sequence number.
func (f *filler) fill(c checker, block []byte, upTo uint64) []byte {
	for f.last != 0 && f.last < upTo {
		f.last++
		block = c.appendMessage(block, f.last, f.at, f.subject, lostHeader)
	}
	return block
}
