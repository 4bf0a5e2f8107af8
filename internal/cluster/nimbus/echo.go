package nimbus

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster/beat"
	"github.com/askback/askback/internal/cluster/nimbus/core"
)

// echoAgain is the pause before a server is connected to again, and between two looks for new servers.
const echoAgain = time.Second

// hearServers has nimbus send messages to itself through each server of a cluster of NATS servers, until ctx ends. They take
// the way of the heartbeats of that server's clients, so the core knows whose silence it is.
func (t *term) hearServers(ctx context.Context) {
	var group sync.WaitGroup
	defer group.Wait()
	inbox := t.nc.NewInbox()
	sub, err := t.nc.Subscribe(inbox, func(m *nats.Msg) { t.serverHeard(string(m.Data)) })
	if err != nil {
		return // the connection is closed
	}
	defer func() { _ = sub.Unsubscribe() }()
	known := map[string]bool{}
	for ; ctx.Err() == nil; _ = retry.Sleep(ctx, beat.Within(echoAgain)) {
		servers := t.nc.Servers()
		if len(servers) < 2 || t.nc.ConnectedClusterName() == "" {
			continue
		}
		for _, url := range servers {
			if !known[url] {
				known[url] = true
				t.serverHeard(url) // it may have frozen a moment ago
				group.Go(func() { t.keepEcho(ctx, url, inbox) })
			}
		}
	}
}

func (t *term) serverHeard(url string) {
	t.enqueueHeartbeat("server "+url, true, func() { t.ServerHeard(url) })
}

// keepEcho sends through one server whenever that is possible, until ctx ends.
func (t *term) keepEcho(ctx context.Context, url, inbox string) {
	var said complaint
	for ; ctx.Err() == nil; _ = retry.Sleep(ctx, echoAgain) {
		switch err := t.echo(ctx, url, inbox); {
		case ctx.Err() != nil:
		case vanished(err):
			said.log(t.log.With(zap.String("server", url)), "a NATS server does not answer", errVanished)
		default:
			t.enqueueHeartbeat("server "+url, false, func() { t.ServerClosed(url) })
		}
	}
}

var errVanished = errors.New("it is frozen, overloaded or cut off")

// echo connects to a server, and sends its URL to the inbox: every core.EchoEvery, and when look says so.
// It returns why the connection has ended.
func (t *term) echo(ctx context.Context, url, inbox string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	to := t.cfg.Connection
	to.Servers = url
	user, err := to.User()
	if err != nil {
		return err
	}
	nc, err := to.Connect("nimbus "+t.cfg.Name+" echo", user, nats.NoReconnect(), nats.SetCustomDialer(dialer{ctx}),
		nats.ErrorHandler(t.onError), nats.ClosedHandler(func(*nats.Conn) { cancel() }))
	if err != nil {
		return err
	}
	defer nc.Close()
	for ctx.Err() == nil && nc.Publish(inbox, []byte(url)) == nil {
		select {
		case <-ctx.Done():
		case <-*t.asking.Load():
		case <-time.After(beat.Within(core.EchoEvery)):
		}
	}
	return nc.LastError()
}

// vanished reports whether an error is the silence of a server, rather than its answer.
func vanished(err error) bool {
	var late net.Error
	return errors.Is(err, nats.ErrStaleConnection) || errors.Is(err, nats.ErrTimeout) || errors.As(err, &late) && late.Timeout() ||
		errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}

// A dialer makes connections that end with its context, lest a frozen server delay the end of a term.
type dialer struct{ ctx context.Context }

// Dial implements nats.CustomDialer.
func (d dialer) Dial(network, address string) (net.Conn, error) {
	c, err := (&net.Dialer{Timeout: nats.DefaultTimeout}).DialContext(d.ctx, network, address)
	if err == nil {
		context.AfterFunc(d.ctx, func() { _ = c.Close() })
	}
	return c, err
}
