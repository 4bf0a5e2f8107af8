package natscluster

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/transport/localkey"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
)

// Errors of connecting.
var (
	// ErrInsecure occurs for a server outside loopback without TLS and credentials: "askback auth init" makes both.
	ErrInsecure = errors.New("outside loopback TLS and credentials are required")
	// ErrAddress occurs when the address of a server is none.
	ErrAddress = errors.New("invalid address of a NATS server")
	// ErrCredentials occurs when the credentials cannot be read or used.
	ErrCredentials = errors.New("invalid credentials")
)

// A Connection holds the settings of a connection to NATS.
type Connection struct {
	Servers string // URLs, separated by commas; default nats://127.0.0.1:4222
	Prefix  string // of all subjects, streams and buckets; default DefaultPrefix
	CA      string // PEM file of the authority that the servers' certificates are checked against; default: the system's
	Creds   string // file with a user's JWT and the seed of its key, as "askback auth init" makes it; default: none

	// CAPEM and Login replace CA and Creds when these are empty.
	CAPEM []byte
	Login cluster.Login

	// LocalKey is that of "askback dev" or "askback server", for a worker. Others find it by themselves.
	LocalKey localkey.Key `json:"-"`

	// InProcess is a server in this process, which is connected in place of Servers; default none.
	InProcess nats.InProcessConnProvider `json:"-"`
}

// A User is the identity of a connection. Its JWT may be replaced at any time, and takes effect with the next connection.
// The zero User is anonymous. Its methods may be called from any goroutine.
type User struct {
	jwt     atomic.Pointer[string]
	expires atomic.Int64 // of jwt, in seconds since 1970; 0: never
	seed    []byte
	key     string
}

// NewUser returns the user of a login; an empty login is anonymous.
func NewUser(l cluster.Login) (*User, error) {
	u := &User{}
	if l.Seed == "" {
		return u, nil
	}
	pair, err := nkeys.FromSeed([]byte(l.Seed))
	if err != nil {
		return nil, fmt.Errorf("%w: the key's seed: %w", ErrCredentials, err)
	}
	defer pair.Wipe()
	if u.key, err = pair.PublicKey(); err != nil {
		return nil, fmt.Errorf("%w: the key's seed: %w", ErrCredentials, err)
	}
	u.seed = []byte(l.Seed)
	u.SetJWT(l.JWT)
	return u, nil
}

// Key returns the public key; "" if the user is anonymous.
func (u *User) Key() string { return u.key }

// JWT returns the present JWT.
func (u *User) JWT() string {
	if t := u.jwt.Load(); t != nil {
		return *t
	}
	return ""
}

// SetJWT replaces the JWT.
func (u *User) SetJWT(token string) {
	var expires int64
	if c, err := jwt.DecodeUserClaims(token); err == nil { // it verifies a signature: too much for each heartbeat
		expires = c.Expires
	}
	u.jwt.Store(&token)
	u.expires.Store(expires)
}

// Expires returns when the JWT expires; zero is never.
func (u *User) Expires() time.Time {
	if at := u.expires.Load(); at != 0 {
		return time.Unix(at, 0)
	}
	return time.Time{}
}

// Sign signs with the user's key.
func (u *User) Sign(data []byte) ([]byte, error) {
	pair, err := nkeys.FromSeed(u.seed)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCredentials, err)
	}
	defer pair.Wipe()
	return pair.Sign(data)
}

// String returns the public key: the seed is kept out of logs and errors.
func (u *User) String() string { return cmp.Or(u.key, "anonymous") }

// GoString is String.
func (u *User) GoString() string { return u.String() }

// User reads the credentials and returns their user.
func (c *Connection) User() (*User, error) {
	if c.Creds == "" {
		return NewUser(c.Login)
	}
	token, seed, err := natscheck.ReadCredentials(c.Creds)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCredentials, err)
	}
	return NewUser(cluster.Login{JWT: token, Seed: seed})
}

// reread takes over the JWT of the credentials file, which may have been renewed, for the same key.
func (c *Connection) reread(u *User) {
	if c.Creds == "" {
		return
	}
	if now, err := c.User(); err == nil && now.Key() == u.Key() {
		u.SetJWT(now.JWT())
	}
}

// Subjects returns the cluster's subjects.
func (c *Connection) Subjects() Subjects { return Subjects(cmp.Or(c.Prefix, DefaultPrefix)) }

// Options returns the options by which a NATS client connects as a user, or ErrInsecure.
func (c *Connection) Options(u *User) ([]nats.Option, error) {
	if err := cluster.CheckName("prefix", string(c.Subjects()), msgid.MaxName); err != nil {
		return nil, err
	}
	pem, err := c.authority()
	if err != nil {
		return nil, err
	}
	if strings.Contains(c.servers(), "@") {
		return nil, fmt.Errorf("%w %.200s: secrets do not belong into addresses; use a credentials file", ErrAddress, natscheck.Redact(c.servers()))
	}
	open, secure := true, len(pem) > 0
	for server := range strings.SplitSeq(c.servers(), ",") {
		at, err := url.Parse(strings.TrimSpace(server))
		if err != nil || at.Host == "" {
			return nil, fmt.Errorf("%w %.200q: want nats://host:port or tls://host:port", ErrAddress, server)
		}
		secure = secure || at.Scheme == "tls"
		if !Loopback(at.Hostname()) {
			open = false
		}
	}
	if !open && (!secure || u.Key() == "") {
		return nil, fmt.Errorf("%w: %s", ErrInsecure, c.servers())
	}
	options := []nats.Option{c.LocalKey.Option()}
	if c.InProcess != nil {
		options = append(options, nats.InProcessServer(c.InProcess))
	}
	if secure {
		config := &tls.Config{MinVersion: tls.VersionTLS12}
		if len(pem) > 0 {
			config.RootCAs = x509.NewCertPool()
			if !config.RootCAs.AppendCertsFromPEM(pem) {
				return nil, fmt.Errorf("%w: %s holds no certificate", ErrCredentials, c.CA)
			}
		}
		options = append(options, nats.Secure(config))
		if c.CA != "" {
			options = append(options, c.roots(pem))
		}
	}
	if u.Key() != "" {
		options = append(options,
			nats.UserJWT(func() (string, error) { c.reread(u); return u.JWT(), nil }, u.Sign),
			nats.CustomInboxPrefix(InboxPrefix(u.Key())))
	}
	return options, nil
}

// InboxPrefix is the prefix of a user's inboxes. No other user may subscribe there. The key is a token of its own, so that
// permission to answer any user differs from permission to publish anywhere.
func InboxPrefix(key string) string { return "_INBOX." + key }

// InboxOwner returns the public key of the user who may subscribe to an inbox; "" for another subject.
func InboxOwner(subject string) string {
	rest, is := strings.CutPrefix(subject, InboxPrefix(""))
	if !is {
		return ""
	}
	key, _, _ := strings.Cut(rest, ".")
	return key
}

// ValidReply reports whether a request's reply subject is a user's inbox, or one that the server made for a request
// from another account. NATS does not check whether a requester may publish to its reply subject.
// So a service with more rights must not answer elsewhere: its answer would be a message that the requester forged.
func ValidReply(reply string) bool {
	return strings.HasPrefix(reply, "_INBOX.") || strings.HasPrefix(reply, "_R_.")
}

// FromStream reports whether JetStream has read a message from a stream, rather than a client published it. A worker may
// read its own log, and have the answer sent to a subject to which it may not publish: receivers of assignments, requests
// and heartbeats drop such messages.
func FromStream(m *nats.Msg) bool { return m.Header.Get("Nats-Stream") != "" }

// Loopback reports whether a host name or address is this machine's loopback.
func Loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

func (c *Connection) servers() string { return cmp.Or(c.Servers, nats.DefaultURL) }

func (c *Connection) authority() ([]byte, error) {
	if c.CA == "" {
		return c.CAPEM, nil
	}
	return ReadAuthority(c.CA)
}

// Connect connects to NATS for control messages. A lost connection is restored for as long as it takes; if the first
// attempt fails, the error names the servers. A server that is too old is natscheck.ErrTooOld.
func (c *Connection) Connect(name string, u *User, more ...nats.Option) (*nats.Conn, error) {
	options, err := c.Options(u)
	if err != nil {
		return nil, err
	}
	options = append([]nats.Option{
		nats.Name(name),
		nats.Timeout(2 * time.Second),
		nats.PingInterval(time.Second),
		nats.MaxPingsOutstanding(2),
		nats.FlusherTimeout(2 * time.Second),
		nats.ReconnectOnFlusherError(),
		nats.MaxReconnects(-1),
		nats.ReconnectWait(50 * time.Millisecond),
		nats.ReconnectJitter(150*time.Millisecond, 150*time.Millisecond),
		nats.IgnoreAuthErrorAbort(),
		nats.ReconnectBufSize(-1), // a message that cannot be sent is an error, and its sender tries again
	}, options...)
	nc, err := nats.Connect(c.servers(), slices.Concat(options, more, []nats.Option{localkey.Auto})...)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", c.servers(), natscheck.Refusal(c.servers(), err))
	}
	if err := natscheck.Version(nc); err != nil {
		nc.Close()
		return nil, fmt.Errorf("the cluster's connection: %w", err)
	}
	return nc, nil
}
