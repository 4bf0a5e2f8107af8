//go:build unix

package kafkatest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"sync"
	"time"

	"github.com/askback/askback/internal/testkit/must"
)

// A Security is what a listener asks of its clients.
type Security int

const (
	// Plaintext asks nothing.
	Plaintext Security = iota
	// SASL asks for TLS, and for User and Password by PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. The user
	// may do everything that has no ACL; on kfake with kfake.EnableACLs only what an ACL allows.
	SASL
	// MutualTLS asks for TLS with the Certificate.
	MutualTLS
)

// The login under SASL.
const User, Password = "tester", "tester-password"

// Certificate returns, as PEM, the self-signed certificate for 127.0.0.1 that brokers and clients
// show, and its key.
func Certificate() (cert, key []byte) { return certificate() }

var certificate = sync.OnceValues(func() (cert, key []byte) {
	private := must.Get(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: User}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, DNSNames: []string{"localhost"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 0, 7), IsCA: true, BasicConstraintsValid: true,
	}
	der := must.Get(x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private))
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must.Get(x509.MarshalPKCS8PrivateKey(private))})
})

// ClientTLS returns the settings of a client that trusts the Certificate, and shows it if asked.
func ClientTLS() *tls.Config {
	cert, key := Certificate()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{must.Get(tls.X509KeyPair(cert, key))}}
}
