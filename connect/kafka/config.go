package kafka

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// A Config names a Kafka cluster, and how to log in to it.
//
// If a broker is beyond loopback, all connections use TLS unless Plaintext is set. The functions
// for secrets are called for each new connection, from any goroutine, so a rotated secret needs no
// restart.
type Config struct {
	// Brokers are the addresses, host:port, by which the cluster is found.
	Brokers []string

	// TLS asks for TLS on loopback too. CA, Certificate and ServerName imply it.
	TLS bool
	// Plaintext declares that records and passwords may cross the network unencrypted.
	Plaintext bool
	// CA returns the certificates, as PEM, that sign those of the brokers. The default is the system's.
	CA func() ([]byte, error)
	// Certificate and Key return the client's certificate chain and its private key, as PEM.
	Certificate, Key func() ([]byte, error)
	// ServerName is the name that each broker's certificate must have. The default is the broker's host.
	ServerName string

	// SASL is how to log in: Plain, ScramSHA256, ScramSHA512, OAuthBearer, or another mechanism for
	// franz-go, such as that of AWS. The default is none.
	SASL sasl.Mechanism
	// ClientID names the client in the brokers' logs and quotas. The default is "askback".
	ClientID string
	// Dial opens the connection to a broker, as through a proxy. TLS runs on top of it.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

const dialWithin = 10 * time.Second

// check refuses settings that cannot work. It does no I/O.
func (c Config) check() error {
	if len(c.Brokers) == 0 {
		return errors.New("kafka: Config.Brokers is empty: name a broker as host:port")
	}
	for i, broker := range c.Brokers {
		if strings.Contains(broker, "@") { // not shown: it may hold a password
			return fmt.Errorf("kafka: Config.Brokers[%d] has an @: name a broker as host:port, and log in with Config.SASL", i)
		}
		host, port, err := net.SplitHostPort(broker)
		if n, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || n == 0 || host == "" || strings.ContainsAny(host, "/, ") {
			return fmt.Errorf("kafka: Config.Brokers[%d] is %q: name one broker in each element, as host:port", i, broker)
		}
	}
	switch login, _ := c.SASL.(login); {
	case c.Plaintext && c.asksForTLS():
		return errors.New("kafka: Config.Plaintext is set together with TLS, CA, Certificate or ServerName: choose one")
	case (c.Certificate == nil) != (c.Key == nil):
		return errors.New("kafka: Config.Certificate and Config.Key are needed together")
	default:
		return login.invalid
	}
}

// client returns a client of the cluster, which connects when it is first used.
func (c Config) client(options ...kgo.Opt) (*kgo.Client, error) {
	all := []kgo.Opt{
		kgo.SeedBrokers(c.Brokers...),
		kgo.Dialer(c.dial),
		kgo.ClientID(cmp.Or(c.ClientID, "askback")),
		kgo.DisableClientMetrics(),
	}
	if c.SASL != nil {
		all = append(all, kgo.SASL(c.SASL))
	}
	return kgo.NewClient(append(all, options...)...)
}

func (c Config) asksForTLS() bool {
	return c.TLS || c.CA != nil || c.Certificate != nil || c.ServerName != ""
}

// usesTLS holds for the whole cluster, so that it cannot lead a client to a broker without TLS.
func (c Config) usesTLS() bool {
	return c.asksForTLS() || !c.Plaintext && slices.ContainsFunc(c.Brokers, beyondLoopback)
}

func beyondLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip, err := netip.ParseAddr(host)
	return !strings.EqualFold(host, "localhost") && (err != nil || !ip.Unmap().IsLoopback())
}

var errExposed = errors.New("it is beyond loopback, and the connection would not be encrypted")

// dial connects to a broker of the Config, or to one that the cluster advertises.
func (c Config) dial(ctx context.Context, network, address string) (net.Conn, error) {
	var secure *tls.Config
	if c.usesTLS() {
		var err error
		if secure, err = c.tlsConfig(address); err != nil {
			return nil, err
		}
	} else if !c.Plaintext && beyondLoopback(address) {
		return nil, fmt.Errorf("the cluster advertises the broker %s: %w", address, errExposed)
	}
	ctx, cancel := context.WithTimeout(ctx, dialWithin)
	defer cancel()
	dial := c.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, network, address)
	if err != nil || secure == nil {
		return conn, err
	}
	encrypted := tls.Client(conn, secure)
	if err := encrypted.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, &handshakeError{address, err}
	}
	return encrypted, nil
}

func (c Config) tlsConfig(address string) (*tls.Config, error) {
	host, _, _ := net.SplitHostPort(address)
	t := &tls.Config{ServerName: cmp.Or(c.ServerName, host)}
	if c.CA != nil {
		text, err := c.CA()
		if err != nil {
			return nil, &secretError{"Config.CA", err}
		}
		if t.RootCAs = x509.NewCertPool(); !t.RootCAs.AppendCertsFromPEM(text) {
			return nil, &secretError{"Config.CA", errors.New("it holds no certificate in PEM format")}
		}
	}
	if c.Certificate != nil {
		chain, err := c.Certificate()
		if err != nil {
			return nil, &secretError{"Config.Certificate", err}
		}
		key, err := c.Key()
		if err != nil {
			return nil, &secretError{"Config.Key", err}
		}
		pair, err := tls.X509KeyPair(chain, key)
		if err != nil {
			return nil, &secretError{"Config.Certificate and Config.Key", err}
		}
		t.Certificates = []tls.Certificate{pair}
	}
	return t, nil
}
