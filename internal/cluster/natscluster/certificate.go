package natscluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
)

// ReadAuthority reads a file with certificates of authorities, in PEM.
func ReadAuthority(path string) ([]byte, error) {
	pem, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("%w: the authority's certificate: %w", ErrCredentials, err)
	}
	if !x509.NewCertPool().AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%w: %s holds no certificate", ErrCredentials, path)
	}
	return pem, nil
}

// roots returns an option that reads the file CA again for each connection, so that the authority can be replaced. The
// first content counts while the file cannot be read.
func (c *Connection) roots(first []byte) nats.Option {
	path := c.CA
	return func(o *nats.Options) error {
		o.RootCAsCB = func() (*x509.CertPool, error) {
			pem, err := ReadAuthority(path)
			if err != nil {
				pem = first
			}
			pool := x509.NewCertPool()
			pool.AppendCertsFromPEM(pem)
			return pool, nil
		}
		return nil
	}
}

// A dialer dials until its context ends.
type dialer struct{ ctx context.Context }

func (d dialer) Dial(network, address string) (net.Conn, error) {
	return (&net.Dialer{Timeout: 2 * time.Second}).DialContext(d.ctx, network, address)
}

// Certificates connects to one server, and returns the ends of its certificate and of the authority that has signed it.
// With an error it still returns that of a certificate which was refused, as one that has expired is.
func (c *Connection) Certificates(ctx context.Context, url string, u *User) ([]cluster.Expiry, error) {
	options, err := c.Options(u)
	if err != nil {
		return nil, err
	}
	options = append(options, nats.Name("askback certificates"), nats.NoReconnect(), nats.SetCustomDialer(dialer{ctx}))
	nc, err := nats.Connect(url, options...)
	if refused, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return []cluster.Expiry{ServerExpiry(refused.UnverifiedCertificates[0])}, err
	}
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	state, err := nc.TLSConnectionState()
	if err != nil || len(state.VerifiedChains) == 0 {
		return nil, err
	}
	chain := state.VerifiedChains[0]
	ends := []cluster.Expiry{ServerExpiry(chain[0])}
	for _, above := range chain[1:] {
		name := above.Subject.CommonName
		ends = append(ends, cluster.Expiry{Kind: cluster.OfAuthority, Name: name, At: above.NotAfter})
	}
	return ends, nil
}

// ServerExpiry returns the end of a NATS server's certificate.
func ServerExpiry(cert *x509.Certificate) cluster.Expiry {
	name := cert.Subject.CommonName
	if name == "" && len(cert.DNSNames) > 0 {
		name = cert.DNSNames[0]
	}
	return cluster.Expiry{Kind: cluster.OfCertificate, Name: "NATS server " + name, At: cert.NotAfter}
}
