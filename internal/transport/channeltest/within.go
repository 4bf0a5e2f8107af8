package channeltest

import (
	"fmt"
	"sync"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

// Within returns the network of transports that connect to nothing: of each prefix and topology there is one, made by begin, and
// whoever dials gets a part of it.
func Within(begin func() channel.Transport) Network {
	all := map[[2]string]channel.Transport{}
	return Network{
		Nameless: true,
		Dial: func(prefix, topology string) (channel.Transport, error) {
			name := [2]string{prefix, topology}
			if all[name] == nil {
				all[name] = begin()
			}
			return &part{whole: all[name]}, nil
		},
	}
}

// A part is a transport whose Close makes only its own endpoints leave.
type part struct {
	whole     channel.Transport
	mu        sync.Mutex
	endpoints []channel.Endpoint
	closed    bool
}

func (p *part) Join(self msgid.Alias, deliver func(channel.Message)) (channel.Endpoint, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, fmt.Errorf("join %s: %w", self, channel.ErrClosed)
	}
	e, err := p.whole.Join(self, deliver)
	if err == nil {
		p.endpoints = append(p.endpoints, e)
	}
	return e, err
}

func (p *part) MaxPayload() int { return p.whole.MaxPayload() }

func (p *part) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range p.endpoints {
		if err := e.Leave(); err != nil {
			return err
		}
	}
	p.closed, p.endpoints = true, nil
	return nil
}
