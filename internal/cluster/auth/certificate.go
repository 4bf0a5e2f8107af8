package auth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"time"
)

// ErrCertificate: a file does not hold the certificate or key that it is to hold.
var ErrCertificate = errors.New("invalid certificate")

// backdated is how far the clocks of hosts may differ.
const backdated = time.Hour

// A ca issues certificates.
type ca struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// newCA makes an authority that issues certificates of servers, and nothing else.
func newCA(name string, validity time.Duration) *ca {
	key, t := newKey(), certificate(name+" authority", validity)
	t.IsCA, t.BasicConstraintsValid, t.MaxPathLenZero = true, true, true
	t.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	der := sure(x509.CreateCertificate(rand.Reader, t, t, &key.PublicKey, key))
	return &ca{sure(x509.ParseCertificate(der)), key}
}

func newKey() *ecdsa.PrivateKey { return sure(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

// readCA reads the authority of a key. Its certificate may be one of several.
func readCA(certsPEM, keyPEM []byte) (*ca, error) {
	if _, err := parseCertificate(certsPEM); err != nil {
		return nil, err
	}
	block, _ := pem.Decode(keyPEM)
	if block == nil {
		return nil, fmt.Errorf("%w: the authority's key is no PEM", ErrCertificate)
	}
	key, err := x509.ParseECPrivateKey(block.Bytes)
	for block, rest := pem.Decode(certsPEM); err == nil && block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil && key.PublicKey.Equal(cert.PublicKey) {
			return &ca{cert, key}, nil
		}
	}
	return nil, fmt.Errorf("%w: the key is not the authority's", ErrCertificate)
}

func parseCertificate(text []byte) (*x509.Certificate, error) {
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, fmt.Errorf("%w: no PEM", ErrCertificate)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCertificate, err)
	}
	return cert, nil
}

// again issues a certificate like an old one, with a new key.
func (c *ca) again(old *x509.Certificate, validity time.Duration) (cert, key []byte, err error) {
	t := certificate(old.Subject.CommonName, validity)
	t.DNSNames, t.IPAddresses = old.DNSNames, old.IPAddresses
	return c.issue(t, old.ExtKeyUsage...)
}

// issue issues a certificate for some uses, with a new key.
func (c *ca) issue(t *x509.Certificate, uses ...x509.ExtKeyUsage) (certPEM, keyPEM []byte, err error) {
	t.KeyUsage, t.ExtKeyUsage = x509.KeyUsageDigitalSignature, uses
	if t.NotAfter.After(c.cert.NotAfter) {
		t.NotAfter = c.cert.NotAfter
	}
	key := newKey()
	der, err := x509.CreateCertificate(rand.Reader, t, c.cert, &key.PublicKey, c.key)
	if err != nil {
		return nil, nil, fmt.Errorf("make certificate of %s: %w", t.Subject.CommonName, err)
	}
	return formatCertificate(der), formatKey(key), nil
}

func certificate(name string, validity time.Duration, hosts ...string) *x509.Certificate {
	now := time.Now()
	t := &x509.Certificate{
		Subject:   pkix.Name{CommonName: name},
		NotBefore: now.Add(-backdated),
		NotAfter:  now.Add(validity),
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, host)
		}
	}
	return t
}

func formatCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func formatKey(key *ecdsa.PrivateKey) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: sure(x509.MarshalECPrivateKey(key))})
}
