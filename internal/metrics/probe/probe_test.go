package probe_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/askback/askback/internal/metrics/probe"
)

// Outside loopback there must be TLS, and a renewed certificate counts at once.
func TestTLS(t *testing.T) {
	dir := t.TempDir()
	a := probe.Address{Listen: "0.0.0.0:0", Cert: filepath.Join(dir, "cert"), Key: filepath.Join(dir, "key")}
	for _, bad := range []probe.Address{{Listen: a.Listen}, {Listen: a.Listen, Cert: a.Cert}, {Listen: "127.0.0.1:0", Key: a.Key}, a} {
		if _, _, err := probe.Serve(bad, probe.Handlers{}); !errors.Is(err, probe.ErrAddress) {
			t.Errorf("%+v: %v", bad, err)
		}
	}
	first := certificate(t, a)
	at, stop, err := probe.Serve(a, probe.Handlers{
		Ready:   http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { probe.Answer(w, true, "ready") }),
		Metrics: http.NotFoundHandler(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	get := func(trusted []byte) error {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(trusted)
		transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
		defer transport.CloseIdleConnections()
		_, port, _ := net.SplitHostPort(at)
		r, err := (&http.Client{Transport: transport}).Get("https://127.0.0.1:" + port + "/readyz")
		if err == nil {
			_ = r.Body.Close()
		}
		return err
	}
	if err := get(first); err != nil {
		t.Error(err)
	}
	second := certificate(t, a)
	if err := get(second); err != nil {
		t.Errorf("after the renewal: %v", err)
	}
	if err := get(first); err == nil {
		t.Error("the old certificate is still used")
	}
}

// A page from elsewhere whose name resolves to loopback reads nothing.
func TestForeignHost(t *testing.T) {
	ok := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { probe.Answer(w, true, "ready") })
	at, stop, err := probe.Serve(probe.Address{Listen: "127.0.0.1:0"}, probe.Handlers{Ready: ok, Metrics: ok, Page: ok})
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	for _, path := range []string{"/metrics", "/readyz", "/livez", "/"} {
		for host, status := range map[string]int{"evil.example": 403, "evil.example:8080": 403, "localhost": 200, at: 200} {
			r, err := http.NewRequest(http.MethodGet, "http://"+at+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Host = host
			answer, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			_ = answer.Body.Close()
			if answer.StatusCode != status {
				t.Errorf("%s as %s: status %d, want %d", path, host, answer.StatusCode, status)
			}
		}
	}
}

// certificate writes a certificate and its key, and returns the first.
func certificate(t *testing.T, a probe.Address) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	for path, text := range map[string][]byte{a.Cert: cert, a.Key: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return cert
}
