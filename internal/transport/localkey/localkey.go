// Package localkey keeps the NATS server of "askback dev" or "askback server" private to the user who has started it.
//
// Each address has a key, which is an NKey seed in a file of the user: servers/127.0.0.1-4222.nk below askback in
// os.UserConfigDir. The server admits clients that sign its nonce with that key, so the key itself is never sent.
//
// The server locks the file while it listens. A client looks at the lock after each dial. So it signs for no other
// server, not even for one that has taken over the address. The key outlives the server, so that running workers can
// connect to the next one.
package localkey

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/base/atomicfile"
	"github.com/askback/askback/internal/base/filelock"
)

// A Key is the seed of a NATS user; "" is none. It does not print itself.
type Key string

// String keeps the seed out of logs and errors.
func (Key) String() string { return "(key)" }

// GoString is String.
func (k Key) GoString() string { return k.String() }

// Public returns the public key; "" if k is invalid.
func (k Key) Public() string {
	pair, err := nkeys.FromSeed([]byte(k))
	if err != nil {
		return ""
	}
	public, _ := pair.PublicKey()
	return public
}

func (k Key) sign(nonce []byte) ([]byte, error) {
	pair, err := nkeys.FromSeed([]byte(k))
	if err != nil {
		return nil, err
	}
	return pair.Sign(nonce)
}

// Path returns the file with the key of an address, such as 127.0.0.1:4222.
func Path(address string) (string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", err
	}
	dir, err := os.UserConfigDir()
	if err != nil { // a service manager may set no HOME
		me, unknown := user.Current()
		if unknown != nil || me.HomeDir == "" {
			return "", err
		}
		dir = filepath.Join(me.HomeDir, ".config")
	}
	return filepath.Join(dir, "askback", "servers", strings.ReplaceAll(host, ":", "_")+"-"+port+".nk"), nil
}

func read(path string) Key {
	text, _ := os.ReadFile(path) // a file that cannot be read holds no key
	key := Key(strings.TrimSpace(string(text)))
	if key.Public() == "" {
		return ""
	}
	return key
}

// For returns the key for a server that is about to listen on an address: that of the last one, or a new one.
func For(address string) (Key, error) {
	resolved, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return "", err
	}
	if path, err := Path(resolved.String()); err == nil && read(path) != "" {
		return read(path), nil
	}
	pair, err := nkeys.CreateUser()
	if err != nil {
		return "", err
	}
	seed, err := pair.Seed()
	return Key(seed), err
}

var errHeld = errors.New("another server of yours has the same address, in another network or on another host")

// Offer lets the user's clients find the key of a server that listens on an address, until the lock is closed.
func (k Key) Offer(address string) (*filelock.Lock, error) {
	lock, err := k.offer(address)
	if err != nil {
		return nil, fmt.Errorf("store the server's key: %w; set XDG_CONFIG_HOME to a directory of your own, "+
			"for the server and its clients", err)
	}
	return lock, nil
}

func (k Key) offer(address string) (*filelock.Lock, error) {
	path, err := Path(address)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	if read(path) != k {
		if err := atomicfile.Write(path, []byte(string(k)+"\n"), 0o600); err != nil {
			return nil, err
		}
	}
	return filelock.Take(path, errHeld)
}

// Find returns the key of the user's server that listens on an address now; "" if there is none.
func Find(address string) Key {
	path, err := Path(address)
	if err != nil {
		return ""
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	// Clients look in turns, since each would take the lock of another for that of a server.
	turn, err := filelock.Take(filepath.Join(filepath.Dir(path), "clients.lock"), errHeld)
	if err != nil {
		return ""
	}
	defer func() { _ = turn.Close() }()
	free, err := filelock.Try(path, errHeld)
	if !errors.Is(err, errHeld) {
		_ = free.Close()
		return ""
	}
	return read(path)
}
