package follow

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/askback/askback/internal/testkit/must"
)

// certificateFor returns the certificate of a host, which is its own authority. The host's name decides its key,
// since a process reads the roots of the system only once.
func certificateFor(host string) tls.Certificate {
	seed := make([]byte, ed25519.SeedSize)
	copy(seed, host)
	key := ed25519.NewKeyFromSeed(seed)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: host}, DNSNames: []string{host},
		NotBefore: time.Unix(0, 0), NotAfter: time.Unix(1<<33, 0), IsCA: true, BasicConstraintsValid: true,
	}
	der := must.Get(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// rootsFile returns a file with the certificates of some hosts.
func rootsFile(t *testing.T, hosts ...string) string {
	var text []byte
	for _, host := range hosts {
		block := &pem.Block{Type: "CERTIFICATE", Bytes: certificateFor(host).Certificate[0]}
		text = append(text, pem.EncodeToMemory(block)...)
	}
	file := filepath.Join(t.TempDir(), "roots.pem")
	must.Do(t, os.WriteFile(file, text, 0o600))
	return file
}

// shakeHands returns the error of a client whose server has the certificate of a host.
func shakeHands(t *testing.T, client *tls.Config, host string) error {
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	near := must.Get(net.Dial("tcp", listener.Addr().String()))
	far := must.Get(listener.Accept())
	defer far.Close()
	server := tls.Server(far, &tls.Config{Certificates: []tls.Certificate{certificateFor(host)}})
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.HandshakeContext(t.Context()) })
	defer serving.Wait()
	defer near.Close()
	return tls.Client(near, client).HandshakeContext(t.Context())
}

// What exposed takes for verified must keep out a stranger, whose certificate the system may well trust.
// Before 5.14, pgx let one in under verify-ca without sslrootcert.
func TestVerifiedTLSKeepsStrangersOut(t *testing.T) {
	t.Setenv("SSL_CERT_FILE", rootsFile(t, "db.invalid", "stranger.invalid"))
	t.Setenv("HOME", t.TempDir())
	t.Setenv("PGSSLROOTCERT", "")
	own := " sslrootcert=" + rootsFile(t, "own.invalid")
	for _, c := range []struct{ mode, good string }{
		{"verify-full", "db.invalid"},
		{"verify-ca", "db.invalid"},
		{"verify-ca sslrootcert=system", "db.invalid"},
		{"verify-ca" + own, "own.invalid"},
		{"require" + own, "own.invalid"},
	} {
		config := must.Get(pgconn.ParseConfig("host=db.invalid sslmode=" + c.mode))
		if exposed(config) != "" {
			t.Errorf("%s counts as not verified", c.mode)
		}
		if err := shakeHands(t, config.TLSConfig, c.good); err != nil {
			t.Errorf("%s refuses %s: %v", c.mode, c.good, err)
		}
		if shakeHands(t, config.TLSConfig, "stranger.invalid") == nil {
			t.Errorf("%s takes the certificate of a stranger", c.mode)
		}
	}
}
