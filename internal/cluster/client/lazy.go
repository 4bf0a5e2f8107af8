package client

import (
	"errors"
	"sync"
)

// A Lazy connects when it is first used, and again until that succeeds. Its methods may be called
// from any goroutine.
type Lazy struct {
	Dial func() (*Client, error)

	mu     sync.Mutex
	client *Client
	closed bool
}

// Get returns the client.
func (l *Lazy) Get() (_ *Client, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, errors.New("the page is closed")
	}
	if l.client == nil {
		l.client, err = l.Dial()
	}
	return l.client, err
}

// Close ends the connection for good.
func (l *Lazy) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed = true; l.client != nil {
		l.client.Close()
	}
}
