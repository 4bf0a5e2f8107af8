package transport

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

// A Lender is a channel.Endpoint that can deliver within its process without a copy.
type Lender interface {
	// Lend is Send for a payload that will never change. The receiver may get those very bytes. Nothing tells it so:
	// it must know which messages are lent, and leave them unchanged too.
	Lend(kind channel.Kind, to msgid.Alias, payload []byte) error
}

// Lend lends a payload if the endpoint is a Lender, and else sends it.
func Lend(e channel.Endpoint, kind channel.Kind, to msgid.Alias, payload []byte) error {
	if l, ok := e.(Lender); ok {
		return l.Lend(kind, to, payload)
	}
	return e.Send(kind, to, payload)
}
