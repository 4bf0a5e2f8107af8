package failure

import (
	"context"
	"errors"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/askback/askback/internal/base/withhold"
)

// Declare returns err with the same text, in which these phrases are public; nil if err is nil.
// They are in the order of the text. Only our own words, names from the plan and numbers of messages are fit.
func Declare(err error, phrases ...string) error {
	if err == nil {
		return nil
	}
	return &declared{text: err.Error(), phrases: [][]string{phrases}, err: err}
}

// Flat returns an error with the text of err, public where that is, in which errors.Is and errors.As find nothing.
func Flat(err error) error {
	return &declared{text: err.Error(), phrases: publicPhrases(err)}
}

type declared struct {
	text    string
	phrases [][]string
	err     error // may be nil
}

func (d *declared) Error() string { return d.text }
func (d *declared) Unwrap() error { return d.err }

// Marked returns a text that was made of err, such as its Line, with all marked as private that neither
// err nor an error within it declares public. Package withhold says what becomes of the marks.
func Marked(err error, text string) string {
	text = withhold.Passwords(text)
	public := make([]bool, len(text))
	for _, phrases := range publicPhrases(err) {
		find(text, phrases, public)
	}
	var marked strings.Builder
	for from := 0; from < len(text); {
		length := slices.Index(public[from:], !public[from])
		if length < 0 {
			length = len(text) - from
		}
		part := text[from : from+length]
		if !public[from] {
			part = private(part)
		}
		marked.WriteString(part)
		from += length
	}
	return marked.String()
}

// find notes the bytes of some phrases in a text. It takes each phrase once, so private text that
// repeats one shows no more than the phrase itself would.
func find(text string, phrases []string, public []bool) {
	from := 0
	for _, phrase := range phrases {
		at := strings.Index(text[from:], phrase)
		if at < 0 {
			continue
		}
		from += at
		for range len(phrase) {
			public[from] = true
			from++
		}
	}
}

// private marks a part, but for the punctuation that joins it to its neighbours.
func private(part string) string {
	const joints = ".:;, "
	rest := strings.TrimLeft(part, joints)
	inner := strings.TrimRight(rest, joints)
	return part[:len(part)-len(rest)] + withhold.Private(inner) + rest[len(inner):]
}

// fixed are errors of the standard library whose texts never vary.
var fixed = []error{context.Canceled, context.DeadlineExceeded, os.ErrDeadlineExceeded, io.EOF, io.ErrUnexpectedEOF}

// publicPhrases returns the phrases that the errors in the tree of err declare.
func publicPhrases(err error) [][]string {
	var all [][]string
	for _, e := range flatten(err) {
		switch e := e.(type) {
		case *declared:
			all = append(all, e.phrases...)
		case *Error:
			all = append(all, []string{e.Public, e.Remedy})
		case syscall.Errno:
			all = append(all, []string{e.Error()})
		case interface{ SQLState() string }:
			all = append(all, []string{"(SQLSTATE " + e.SQLState() + ")"})
		}
	}
	for _, known := range fixed {
		if errors.Is(err, known) {
			all = append(all, []string{known.Error()})
		}
	}
	return all
}

var verb = regexp.MustCompile(`%[-+# 0-9.*\[\]]*[a-zA-Z%]`)

// wordsOf returns what a format has between its verbs.
func wordsOf(format string) []string { return verb.Split(format, -1) }
