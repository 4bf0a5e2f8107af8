package auth

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// firstCAFile keeps the first authority of a cluster on Kubernetes. Its Secrets and volumes are named after that.
const firstCAFile = "first-ca.pem"

// A nextCA is the authority that replaces another, in PEM.
type nextCA struct{ Key, Cert, Old []byte }

func createCA(dir string) ([]byte, error) {
	old, err := readAuthority(dir)
	if err != nil {
		return nil, err
	}
	prefix, err := prefixOf(dir)
	if err != nil {
		return nil, err
	}
	made := newCA(prefix+" "+time.Now().UTC().Format(time.DateOnly), caValidity)
	return json.Marshal(nextCA{formatKey(made.key), formatCertificate(made.cert.Raw), formatCertificate(old.cert.Raw)})
}

// withCA returns a step that gets the next authority, and the present content of ca.pem.
func withCA(step func(dir string, next nextCA, accepted []byte) ([]string, error)) action {
	return func(dir string, text []byte) ([]string, error) {
		var next nextCA
		if json.Unmarshal(text, &next) != nil {
			return nil, fmt.Errorf("%w: %s is damaged", ErrCertificate, nextFile(dir, CA))
		}
		accepted, err := os.ReadFile(filepath.Join(dir, caFile))
		if err != nil {
			return nil, fmt.Errorf("the authority's certificate: %w", err)
		}
		return step(dir, next, accepted)
	}
}

func addCA(dir string, next nextCA, accepted []byte) ([]string, error) {
	if _, err := os.Stat(filepath.Join(dir, releaseFile)); !errors.Is(err, fs.ErrNotExist) {
		if err := writeNew(filepath.Join(dir, firstCAFile), accepted); err != nil && !errors.Is(err, ErrExists) {
			return nil, err
		}
	}
	if !bytes.Contains(accepted, next.Cert) {
		accepted = append(append(bytes.TrimRight(accepted, "\n"), '\n'), next.Cert...)
	}
	return []string{caFile}, replace(filepath.Join(dir, caFile), accepted)
}

func useCA(dir string, next nextCA, _ []byte) ([]string, error) {
	if err := replace(filepath.Join(dir, caKeyFile), next.Key); err != nil {
		return nil, err
	}
	return Renew(dir, CertificateValidity)
}

func retireCA(dir string, next nextCA, accepted []byte) ([]string, error) {
	var others []byte
	for block, rest := pem.Decode(accepted); block != nil; block, rest = pem.Decode(rest) {
		if cert := pem.EncodeToMemory(block); !bytes.Equal(cert, next.Old) {
			others = append(others, cert...)
		}
	}
	return []string{caFile}, replace(filepath.Join(dir, caFile), others)
}
