package jetstream

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// An outgoing message waits for its acknowledgement.
type outgoing struct {
	*nats.Msg
	id    msgid.ID
	check gather.Check // after its tuple; zero if it has none
	given bool         // its Nats-Msg-Id is not the sink's
	alone bool         // nothing else is in flight, so its tuple can fail by itself

	original stamp  // that of the publisher
	copyMark string // its copyHeader; "" if it has none

	// These are for its order; see order.go.
	msgID   string
	idHash  uint64 // of msgID, if that is given
	size    int    // without a link
	expects bool   // it has a Nats-Expected-Last-Msg-Id of its own
	repeats bool   // see noteRepeat
	links   int    // how many messages its chain has before it

	sent  instant
	ack   <-chan *jetstream.PubAck
	fail  <-chan error
	acked *jetstream.PubAck // has come, and is yet to be taken
	err   error             // why it was not sent, or what has come instead of an acknowledgement
	left  bool              // it was handed to the connection
}

// maxSubject leaves room for the rest of a line of the protocol. A server closes the connection at
// a line above its max_control_line, 4096 bytes by default.
const maxSubject = 4000

// checkSubject returns why nothing can be published to a subject.
func checkSubject(subject string) error {
	switch {
	case subject == "":
		return errors.New("it is empty: set Message.Subject or SinkConfig.Subject")
	case len(subject) > maxSubject:
		return fmt.Errorf("it has %d bytes, want at most %d", len(subject), maxSubject)
	case strings.ContainsAny(subject, "*> \t\r\n"):
		return errors.New("it has white space or a wildcard")
	case subject[0] == '.' || subject[len(subject)-1] == '.' || strings.Contains(subject, ".."):
		return errors.New("it has an empty token")
	case strings.HasPrefix(subject, "$JS.") || strings.HasPrefix(subject, "$SYS."):
		return errors.New("it is the server's own")
	}
	return nil
}

// checkUnaltered returns why a message would not be read as it was given.
func checkUnaltered(m *Message) error {
	switch {
	case strings.ContainsAny(m.Subject, "\x00\x7f"):
		return fmt.Errorf("subject %.80q has NUL or DEL", m.Subject)
	case strings.ContainsAny(m.ID, "\r\n") || strings.Trim(m.ID, " \t") != m.ID:
		return fmt.Errorf("ID %.80q has a line end, or white space around it, so the stream would take it for another", m.ID)
	}
	for name, values := range m.Header {
		if slices.ContainsFunc(values, func(v string) bool { return strings.ContainsAny(v, "\r\n") }) {
			return fmt.Errorf("the value of header %.80q has a line end", name)
		}
	}
	return nil
}

// compose makes the message of a tuple. An error is the tuple's fault.
func (s *publisher) compose(id msgid.ID, msg Message) (m outgoing, err error) {
	msg.Subject = cmp.Or(msg.Subject, s.Subject)
	if err := checkSubject(msg.Subject); err != nil {
		return m, fmt.Errorf("nothing can be published to subject %.80q: %w", msg.Subject, err)
	}
	under := rules.Rules(s.task.Rules)
	if under.RefusesAlteredMessages() {
		if err := checkUnaltered(&msg); err != nil {
			return m, err
		}
	}
	m = outgoing{id: id, given: msg.ID != "", alone: s.InFlight == 1, original: s.original}
	if k := s.Here(); k.Last == id && !s.AtLeastOnce {
		m.check = k
		s.recent.Note(k)
	}
	header := maps.Clone(msg.Header)
	for name := range header {
		switch {
		case msg.Seq != 0 && tellsOrigin(name, under) && under.HeadersLoseOrders():
			delete(header, name)
		case strings.HasPrefix(name, "Nats-Batch-") || name == "Nats-Trace-Only":
			return m, fmt.Errorf("with header %.80q the stream would not acknowledge the message: leave it out", name)
		case strings.HasPrefix(name, "Nats-") && s.run.headersRefused.Load():
			m.alone = true
		}
	}
	m.Msg = &nats.Msg{Subject: msg.Subject, Data: slices.Clone(msg.Data), Header: header}
	if m.Header == nil {
		m.Header = nats.Header{}
	}
	if !s.AtLeastOnce && under.ReadIDsStayBehind() {
		m.copyMark = copyMark(&msg)
	}
	s.label(&m, msg.ID)
	_, m.expects = header[jetstream.ExpectedLastMsgIDHeader]
	if m.size-len(m.Data) > maxHeader || s.maxSize > 0 && m.size > s.maxSize {
		m.alone = true // the server decides: the limit may have been raised
	}
	return m, nil
}

// label sets the sink's headers, in place of those that a copied message has.
func (s *publisher) label(m *outgoing, given string) {
	values := make([]string, 3)
	values[0], values[1] = s.Stream, given
	m.Header[jetstream.ExpectedStreamHeader] = values[0:1:1]
	delete(m.Header, jetstream.MsgIDHeader)
	delete(m.Header, markHeader)
	delete(m.Header, originHeader)
	delete(m.Header, copyHeader)
	if m.copyMark != "" {
		m.Header[copyHeader] = []string{m.copyMark}
	}
	if !s.AtLeastOnce {
		id := m.id.String()
		if !m.given {
			values[1] = messageID(s.task.Topology, id, m.Msg) + s.origin.suffix
		}
		if s.origin.header != nil {
			m.Header[originHeader] = s.origin.header
		}
		values[2] = mark{s.signature, s.ledger.Start, id, m.check.Sum, m.check.Last.Seq != 0}.String()
		m.Header[markHeader] = values[2:3:3]
	}
	if values[1] != "" {
		m.Header[jetstream.MsgIDHeader] = values[1:2:2]
	}
	m.msgID, m.size = values[1], headerSize(m.Header)+len(m.Data)
}

// messageID is the Nats-Msg-Id of a tuple's message. It names no run, so that a run which repeats an
// earlier one is noticed.
func messageID(topology, id string, m *nats.Msg) string {
	b := append(make([]byte, 0, 96), topology...)
	b = append(b, '/')
	b = append(b, id...)
	b = append(b, '/')
	b = strconv.AppendUint(b, tuple.Hash([]byte(m.Subject)), 36)
	b = append(b, '.')
	return string(strconv.AppendUint(b, tuple.Hash(m.Data), 36))
}

// maxHeader is the most bytes that the headers of a message in a stream can have.
const maxHeader = 1<<16 - 1

// headerSize returns the bytes of headers as the protocol has them.
func headerSize(h nats.Header) int {
	size := len("NATS/1.0\r\n\r\n")
	for name, values := range h {
		for _, v := range values {
			size += len(name) + len(": \r\n") + len(v)
		}
	}
	return size
}

// markHeader is the header that holds a mark.
const markHeader = "Askback-Tuple"

// A mark tells a sink which messages of a stream are its own, and of which tuples.
type mark struct {
	signature uint64 // of the run and the task
	start     uint64 // ledger.Start
	id        string // the tuple's
	sum       uint32 // of its channel, after it
	summed    bool   // there is a sum
}

func (m mark) String() string {
	b := strconv.AppendUint(make([]byte, 0, 96), m.signature, 36)
	b = strconv.AppendUint(append(b, '/'), m.start, 36)
	if b = append(append(b, '/'), m.id...); m.summed {
		b = strconv.AppendUint(append(b, '/'), uint64(m.sum), 36)
	}
	return string(b)
}

// markOf reads the mark of a message.
func markOf(h nats.Header) (m mark, ok bool) {
	signature, rest, _ := strings.Cut(h.Get(markHeader), "/")
	start, id, ok := strings.Cut(rest, "/")
	if !ok {
		return m, false
	}
	var err1, err2 error
	id, text, _ := strings.Cut(id, "/")
	sum, err := strconv.ParseUint(text, 36, 32)
	m.id, m.sum, m.summed = id, uint32(sum), err == nil
	m.signature, err1 = strconv.ParseUint(signature, 36, 64)
	m.start, err2 = strconv.ParseUint(start, 36, 64)
	return m, err1 == nil && err2 == nil
}

// faultOfMessage reports whether a refusal is for what the message is. Any other is the outside's
// fault: a subject that the stream lacks, a feature that it does not allow, no room, too much at once.
func faultOfMessage(err error) bool {
	var api *jetstream.APIError
	if !errors.As(err, &api) {
		return errors.Is(err, nats.ErrMaxPayload) || errors.Is(err, nats.ErrBadSubject) || errors.Is(err, nats.ErrBadHeaderMsg)
	}
	switch api.ErrorCode {
	case 10054, 10097: // too large: all of it, its headers
	case 10070, 10071, 10193: // Nats-Expected-Last-… does not hold, or is malformed
	case 10165, 10171, 10227: // Nats-TTL or Nats-Incr is malformed; Nats-Stream-Source
	case 10189, 10190, 10191, 10192, 10203, 10212, 10223: // Nats-Schedule… is malformed
	case 10111:
		return strings.HasPrefix(api.Description, "rollup value invalid")
	default:
		return false
	}
	return true
}
