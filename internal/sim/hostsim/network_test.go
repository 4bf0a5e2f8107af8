package hostsim

import (
	"slices"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/transport/bundlechan"
	"github.com/askback/askback/msgid"
)

// A clock calls functions at whole milliseconds. It is a bundlechan.Clock.
type clock struct {
	now int64
	due map[int64][]func()
}

func (c *clock) after(ms int64, f func()) { c.due[c.now+ms] = append(c.due[c.now+ms], f) }

func (c *clock) tick() {
	c.now++
	for _, f := range c.due[c.now] {
		f()
	}
	delete(c.due, c.now)
}

func (c *clock) Now() time.Duration { return time.Duration(c.now) * time.Millisecond }

func (c *clock) AfterFunc(d time.Duration, f func()) bundlechan.Timer {
	t := &timer{clock: c, f: f}
	t.Reset(d)
	return t
}

type timer struct {
	clock *clock
	f     func()
	at    int64 // 0: it is stopped
}

func (t *timer) Reset(d time.Duration) bool {
	was, ms := t.Stop(), max(1, d.Milliseconds())
	t.at = t.clock.now + ms
	t.clock.after(ms, func() {
		if t.at == t.clock.now {
			t.at = 0
			t.f()
		}
	})
	return was
}

func (t *timer) Stop() bool {
	was := t.at != 0
	t.at = 0
	return was
}

// A volume counts messages and their bytes.
type volume struct{ messages, bytes int }

// A network carries messages between hosts, and counts all that are sent.
type network struct {
	clock   *clock
	sent    *volume
	members map[msgid.Alias]*endpoint
}

// A port is the channel.Transport of one host.
type port struct {
	*network
	host int
}

func (port) MaxPayload() int { return 1 << 20 }
func (port) Close() error    { return nil }

func (p port) Join(self msgid.Alias, deliver func(channel.Message)) (channel.Endpoint, error) {
	e := &endpoint{p, self, deliver}
	p.members[self] = e
	return e, nil
}

type endpoint struct {
	port
	self    msgid.Alias
	deliver func(channel.Message)
}

func (e *endpoint) Leave() error { return nil }

func (e *endpoint) Send(kind channel.Kind, to msgid.Alias, payload []byte) error {
	e.sent.messages++
	e.sent.bytes += len(payload)
	if target := e.members[to]; target != nil && target.host != e.host {
		m := channel.Message{Kind: kind, From: e.self, Payload: slices.Clone(payload)}
		e.clock.after(1, func() { target.deliver(m) })
	}
	return nil
}
