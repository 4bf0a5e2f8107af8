package journal

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"net/url"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
)

// A Message is one of a core NATS subject.
type Message struct {
	Subject string
	Reply   string      // where its sender awaits an answer; "" if it is no request
	Header  nats.Header // nil if it has none
	Data    []byte
	Time    time.Time // when the journal stored it, in UTC
}

// appendLine appends a message as the journal stores it. A subject has no white space, and the rest is escaped:
//
//	SUBJECT REPLY HEADERS-AS-A-URL-QUERY DATA-IN-BASE64
func appendLine(dst []byte, m *nats.Msg) []byte {
	dst = append(dst, m.Subject...)
	dst = append(dst, ' ')
	dst = append(dst, m.Reply...)
	dst = append(dst, ' ')
	dst = append(dst, url.Values(m.Header).Encode()...)
	dst = append(dst, ' ')
	return base64.StdEncoding.AppendEncode(dst, m.Data)
}

// parseLine reads what appendLine has written. It leaves out all but the data, unless whole is set.
func parseLine(line []byte, whole bool) (m Message, ok bool) {
	space := []byte{' '}
	subject, rest, _ := bytes.Cut(line, space)
	reply, rest, _ := bytes.Cut(rest, space)
	header, data, ok := bytes.Cut(rest, space)
	data, err := base64.StdEncoding.AppendDecode(nil, data)
	if !ok || err != nil {
		return m, false
	}
	m.Data = data
	if !whole {
		return m, true
	}
	m.Subject, m.Reply = string(subject), string(reply)
	if len(header) > 0 {
		m.Header = parseHeader(header)
	}
	return m, true
}

// parseHeader is url.ParseQuery without its limit on the number of values.
func parseHeader(query []byte) nats.Header {
	h := nats.Header{}
	for pair := range bytes.SplitSeq(query, []byte{'&'}) {
		escapedName, escapedValue, _ := bytes.Cut(pair, []byte{'='})
		name, _ := url.QueryUnescape(string(escapedName)) // appendLine has escaped both
		value, _ := url.QueryUnescape(string(escapedValue))
		h.Add(name, value)
	}
	return h
}

// decodeMessage decodes the message on a line of a batch into the first slot, and returns its data.
func (r *reader) decodeMessage(ctx context.Context, batch *request, line []byte) ([]byte, error) {
	enrich := r.set.subscription.enrich
	m, ok := parseLine(line, enrich != nil)
	if !ok {
		const foreign = "journal %s: entry %d holds no messages of a subject: give the source a Stream of its own"
		return nil, bolt.Permanent(fmt.Errorf(foreign, r.from.opt.Stream, batch.Seq))
	}
	err := r.decoder.Decode(ctx, m.Data, r.Slot(0))
	if err == nil && enrich != nil {
		m.Time = batch.Time.UTC()
		enrich(r.Slot(0), m)
	}
	return m.Data, err
}
