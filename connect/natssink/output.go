package natssink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/format"
)

// An output is one task's connect.Output. Its record is a message, or nil for an answer that nobody awaits.
type output[T any] struct {
	link
	of      *Publisher[T]
	encoder format.Encoder[T]
	value   T // a field, so that it is not allocated for each message
}

// Encode implements connect.Output. It refuses each message that the client or the server would.
func (o *output[T]) Encode(ctx context.Context, v T) (*nats.Msg, error) {
	subject := o.of.subjectFor(v)
	if !validSubject(subject) {
		if o.replies {
			return nil, nil
		}
		return nil, errors.New("natssink: the subject of the value is invalid: " + wantSubject)
	}
	o.value = v
	data, err := o.encoder.Append(ctx, nil, &o.value)
	o.value = *new(T)
	if err != nil {
		return nil, err
	}
	m := &nats.Msg{Subject: strings.Clone(subject), Data: data}
	if o.of.headers != nil {
		if m.Header, err = copyHeader(o.of.headers(v)); err != nil {
			return nil, err
		}
	}
	if size := int64(m.Size() - len(subject)); o.maxPayload > 0 && size > o.maxPayload {
		const tooLarge = "natssink: the message has %d bytes, and the server takes %d: raise its max_payload"
		return nil, fmt.Errorf(tooLarge, size, o.maxPayload)
	}
	return m, nil
}

// maxSubject leaves room for the rest of a line of the protocol. A server closes the connection at a line above its
// max_control_line, 4096 bytes by default.
const maxSubject = 4000

const wantSubject = "want at most 4000 bytes of tokens between dots, without wildcards or white space"

// validSubject reports whether subscribers can get a message. The client and the server check less, and drop it.
func validSubject(subject string) bool {
	if len(subject) > maxSubject || strings.ContainsAny(subject, " \t\r\n") {
		return false
	}
	for token := range strings.SplitSeq(subject, ".") {
		if token == "" || token == "*" || token == ">" {
			return false
		}
	}
	return true
}

func copyHeader(h nats.Header) (nats.Header, error) {
	if len(h) == 0 {
		return nil, nil
	}
	own := make(nats.Header, len(h))
	for name, values := range h {
		if name == "" || strings.ContainsFunc(name, notInName) {
			return nil, errors.New("natssink: the name of a header is invalid: " +
				"want letters, digits, hyphens, underscores or dots")
		}
		if slices.ContainsFunc(values, hasLineBreak) { // the client would replace it
			return nil, errors.New("natssink: the value of a header has a line break: escape it")
		}
		own[name] = slices.Clone(values)
	}
	return own, nil
}

func notInName(c rune) bool {
	return c <= ' ' || c > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, c)
}

func hasLineBreak(value string) bool { return strings.ContainsAny(value, "\r\n") }
