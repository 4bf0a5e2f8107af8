package daemon

import (
	"context"
	"crypto/tls"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/reread"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// errOtherUser occurs when a credentials file is replaced, and not renewed.
var errOtherUser = errors.New("these are the credentials of another key: restart the program to use them")

// ownExpiries returns a function that tells when the files of a program end. It follows their renewal.
func (h *common) ownExpiries(log *zap.Logger, c natscluster.Connection, owner func() string) func() []cluster.Expiry {
	key := ""
	read := func(string) (time.Time, error) {
		user, err := c.User()
		if err != nil {
			return time.Time{}, err
		}
		if key != "" && key != user.Key() {
			return time.Time{}, errOtherUser
		}
		key = user.Key()
		return user.Expires(), nil
	}
	credentials, err := reread.Open(c.Creds, read, reread.Logged(log, c.Creds))
	if err != nil || c.Creds == "" { // the connection reports the error
		credentials = nil
	}
	return func() []cluster.Expiry {
		all := h.Expiry(owner())
		if credentials != nil && !credentials.Get().IsZero() {
			all = append(all, cluster.Expiry{Kind: cluster.OfCredentials, Name: owner(), At: credentials.Get()})
		}
		return all
	}
}

// Expiry returns the end of the certificate of --http; none if there is no such certificate, or it cannot be read.
func (l Listeners) Expiry(owner string) []cluster.Expiry {
	if l.Cert == "" {
		return nil
	}
	pair, err := tls.LoadX509KeyPair(l.Cert, l.Key)
	if err != nil {
		return nil
	}
	return []cluster.Expiry{{Kind: cluster.OfHTTP, Name: owner, At: pair.Leaf.NotAfter}}
}

// Announce warns of what ends soon, at once and then every day, until ctx ends.
func Announce(ctx context.Context, ends func() []cluster.Expiry, warn func(notice string)) {
	for {
		for _, e := range ends() {
			if now := time.Now(); e.Soon(now) {
				warn(e.Notice(now))
			}
		}
		if retry.Sleep(ctx, 24*time.Hour) != nil {
			return
		}
	}
}

// announce runs Announce with a log, until stop is called.
func announce(ctx context.Context, log *zap.Logger, ends func() []cluster.Expiry) (stop func()) {
	return routine.Start(ctx, func(ctx context.Context) {
		Announce(ctx, ends, func(notice string) { log.Warn(notice) })
	})
}
