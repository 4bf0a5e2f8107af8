package natslog

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/natstest"
)

// A request without an answer ends for each of its reasons, and only silence makes the log more patient.
func TestRequestEnds(t *testing.T) {
	t.Parallel()
	s := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT})
	natstest.Ready(t, s)
	for name, c := range map[string]struct {
		patience, timeout, after time.Duration
		want                     error
	}{
		"silence":  {firstPatience, time.Hour, 2 * firstPatience, context.DeadlineExceeded},
		"timeout":  {time.Hour, time.Millisecond, time.Hour, context.DeadlineExceeded},
		"broken":   {time.Minute, time.Hour, time.Minute, nats.ErrDisconnected},
		"canceled": {time.Minute, time.Hour, time.Minute, context.Canceled},
	} {
		t.Run(name, func(t *testing.T) {
			nc, err := nats.Connect(s.ClientURL(), natstest.Patient)
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if _, err := nc.Subscribe(name, func(*nats.Msg) {
				switch name {
				case "broken":
					_ = nc.ForceReconnect()
				case "canceled":
					cancel()
				}
			}); err != nil {
				t.Fatal(err)
			}
			l := newLog(nc, nil, Options{Timeout: c.timeout})
			l.patience.least = c.patience
			if _, err := l.request(ctx, &nats.Msg{Subject: name}); !errors.Is(err, c.want) || l.patience.get() != c.after {
				t.Errorf("%v, and a patience of %v; want %v and %v", err, l.patience.get(), c.want, c.after)
			}
		})
	}
}
