package journal_test

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

func TestSubscribeConformance(t *testing.T) {
	suite.System(t)
	connecttest.Source[string]{
		New: newSubjectOutside,
		Open: func(t *testing.T, url string) stream.Source[string] {
			return journal.Subscribe(dialCore(t, url), "in.>", format.JSON[string]()).Acknowledge()
		},
		Text: func(v string) string { return v },
		Live: true,
	}.Test(t)
}

// newSubjectOutside has no Damage: the journal is in the run's directory, and the webhook's cases damage one.
func newSubjectOutside(t *testing.T) connecttest.Outside {
	o := server.Options{Port: natstest.FreePort(t)}
	s := coreServer(t, o)
	p := &patientPublisher{nc: dialCore(t, s.ClientURL())}
	t.Cleanup(routine.Start(context.Background(), p.run))
	return connecttest.Outside{
		Address: s.ClientURL(),
		Append: func(_ int, records []string) {
			for _, record := range records {
				p.add(strconv.Quote(record))
			}
		},
		AppendBad: func(int) { p.add("{}") },
		Down:      func() { s.Shutdown(); s.WaitForShutdown() },
		Up:        func() { s = coreServer(t, o) },
		BadLogin: func() (address, secret string) {
			guarded := coreServer(t, server.Options{Username: "reader", Password: "right"})
			return strings.Replace(guarded.ClientURL(), "//", "//reader:not-the-password@", 1), "not-the-password"
		},
	}
}

// A patientPublisher repeats its requests until they are acknowledged, in their order.
type patientPublisher struct {
	nc   *nats.Conn
	mu   sync.Mutex
	data []string
}

func (p *patientPublisher) add(data string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.data = append(p.data, data)
}

// run sends a single request after a failure. A subscription that began within many would get only the later ones.
func (p *patientPublisher) run(ctx context.Context) {
	for done, window := 0, 1; retry.Sleep(ctx, time.Millisecond) == nil; {
		p.mu.Lock()
		next := p.data[done:min(done+window, len(p.data))]
		p.mu.Unlock()
		if len(next) == 0 || !p.nc.IsConnected() {
			window = 1
		} else if window = 1; p.send(ctx, done, next) {
			done, window = done+len(next), 250
		}
	}
}

func (p *patientPublisher) send(ctx context.Context, first int, data []string) bool {
	answers := must.Get(p.nc.SubscribeSync(p.nc.NewInbox()))
	defer func() { _ = answers.Unsubscribe() }()
	for i, text := range data {
		header := nats.Header{nats.MsgIdHdr: {strconv.Itoa(first + i)}}
		m := &nats.Msg{Subject: "in.all", Reply: answers.Subject, Header: header, Data: []byte(text)}
		if p.nc.PublishMsg(m) != nil {
			return false
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	for range data {
		if answer, err := answers.NextMsgWithContext(ctx); err != nil || string(answer.Data) != "+OK" {
			return false
		}
	}
	return true
}
