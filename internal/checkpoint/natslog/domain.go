package natslog

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/internal/transport/natscheck"
)

// api returns the way to the stream.
func (l *Log) api() jsapi.Stream { return jsapi.Stream{Conn: l.nc, Domain: l.opt.Domain, Name: l.name} }

// failure is apiFailure, with the two reasons for silence that it cannot know: the domain, and the user's permissions.
func (l *Log) failure(err error) error {
	var answer jetstream.JetStreamError
	switch {
	case errors.Is(err, nats.ErrNoResponders) && l.opt.Domain != "":
		return fmt.Errorf("%w: %w in domain %q, or no leaf node connects it (the server's own domain: %s): check the name, and that its servers are up (%w)",
			checkpoint.ErrUnknown, natscheck.ErrNoJetStream, l.opt.Domain, cmp.Or(l.nc.ConnectedDomain(), "none"), err)
	case !errors.As(err, &answer):
		if denied := natscheck.Denied(l.nc); denied != nil {
			return fmt.Errorf("%w; the server's last complaint: %v", apiFailure(err), denied) // which may be old, so it is not wrapped
		}
	}
	return apiFailure(err)
}
