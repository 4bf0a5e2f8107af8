package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/askback/askback/internal/base/filelock"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/transport/localkey"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// An ownServer is a NATS server on loopback that admits only the user who has started it.
type ownServer struct {
	*embed.Server
	key      *filelock.Lock // the file of its key
	freePort bool           // its address is not used again, so the file is removed at the end
}

// startOwnServer starts one. It calls onStore as embed.Options says.
func startOwnServer(listen, dir string, onStore func(error)) (*ownServer, error) {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return nil, usage(fmt.Errorf("--listen %.100q: want host:port, such as 127.0.0.1:4222", listen))
	}
	if !natscluster.Loopback(host) {
		return nil, usage(fmt.Errorf("--listen %.100s: %w", listen, errOpenServer))
	}
	key, err := localkey.For(listen)
	if err != nil {
		return nil, fmt.Errorf("%w on %.100s: %w", embed.ErrListen, listen, err)
	}
	s := &ownServer{freePort: port == "0"}
	s.Server, err = startServer(listen, dir, key, onStore)
	if err != nil {
		return nil, err
	}
	s.key, err = key.Offer(strings.TrimPrefix(s.URL(), "nats://"))
	if err != nil {
		return nil, errors.Join(err, s.Server.Stop())
	}
	return s, nil
}

// Stop withdraws the key before the port becomes free, and ends the server.
func (s *ownServer) Stop() error {
	err := s.key.Close()
	if s.freePort {
		_ = os.Remove(s.key.Name()) // a file that stays is never used without its lock
	}
	return errors.Join(err, s.Server.Stop())
}
