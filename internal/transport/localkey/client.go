package localkey

import (
	"cmp"
	"fmt"
	"net"
	"sync/atomic"

	"github.com/nats-io/nats.go"
)

// Option logs in with k, for a process that cannot read the user's files. The empty key changes nothing.
func (k Key) Option() nats.Option {
	return func(o *nats.Options) error {
		if k != "" {
			logIn(o, func() Key { return k })
		}
		return nil
	}
}

// Auto is an option that logs in to a server of the user, and leaves connections to others anonymous. It gives way to
// other credentials. It must be the last option, since it wraps the dialer.
func Auto(o *nats.Options) error {
	if o.UserJWT != nil || o.Nkey != "" || o.InProcessServer != nil {
		return nil
	}
	d := &dialer{next: cmp.Or[nats.CustomDialer](o.CustomDialer, &net.Dialer{Timeout: o.Timeout})}
	d.key.Store(new(Key))
	o.CustomDialer = d
	logIn(o, func() Key { return *d.key.Load() })
	return nil
}

// logIn puts the public key in place of a JWT. Unlike the option for an NKey, that one is asked again for each
// connection, and sends nothing if it is empty.
func logIn(o *nats.Options, key func() Key) {
	o.UserJWT = func() (string, error) { return key().Public(), nil }
	o.SignatureCB = func(nonce []byte) ([]byte, error) { return key().sign(nonce) }
}

// A dialer finds the key of the address that it has reached.
type dialer struct {
	next nats.CustomDialer
	key  atomic.Pointer[Key] // of the last connection
}

// Dial refuses to go from a server of the user to another one: any local user can listen on a port that has become
// free, and would then send programs to a supervisor.
func (d *dialer) Dial(network, address string) (net.Conn, error) {
	conn, err := d.next.Dial(network, address)
	if err != nil {
		return nil, err
	}
	key := Find(conn.RemoteAddr().String())
	if key == "" && *d.key.Load() != "" {
		_ = conn.Close()
		return nil, fmt.Errorf("the server on %s is not the one that you have started", address)
	}
	d.key.Store(&key)
	return conn, nil
}
