package transport

import (
	"sync/atomic"

	"github.com/askback/askback/channel"
)

// Traffic counts the messages of one kind and their payloads' bytes.
type Traffic struct{ Sent, SentBytes, Received, ReceivedBytes uint64 }

// A Meter counts the Traffic of a transport, from any goroutine. The zero value has counted nothing.
type Meter struct {
	kinds [channel.Kinds]struct{ sent, sentBytes, received, receivedBytes atomic.Uint64 }
}

// Sent counts a message that was sent.
func (m *Meter) Sent(k channel.Kind, bytes int) {
	m.kinds[k].sent.Add(1)
	m.kinds[k].sentBytes.Add(uint64(bytes))
}

// Received counts a message that was delivered.
func (m *Meter) Received(k channel.Kind, bytes int) {
	m.kinds[k].received.Add(1)
	m.kinds[k].receivedBytes.Add(uint64(bytes))
}

// Traffic returns what was counted so far, by Kind.
func (m *Meter) Traffic() (all [channel.Kinds]Traffic) {
	for k := range all {
		n := &m.kinds[k]
		all[k] = Traffic{n.sent.Load(), n.sentBytes.Load(), n.received.Load(), n.receivedBytes.Load()}
	}
	return all
}
