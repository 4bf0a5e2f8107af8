package cluster

import (
	"crypto/sha256"
	"fmt"
)

// Sealed holds the secrets of a topology in a form that only supervisors can read: see package secret. It prints names only.
type Sealed struct {
	Names []string `json:"names"`
	Key   string   `json:"key"` // public curve key of the submission, made for it alone
	Box   []byte   `json:"box"`
	// For is the public key whose seed opens the box. A stored record may name none.
	For string `json:"for,omitempty"`
}

// MaxSealed bounds the box of a submission's secrets in bytes.
const MaxSealed = 256 << 10

// maxSecrets bounds the number of a submission's secrets.
const maxSecrets = 100

// String keeps the box out of logs and errors.
func (s *Sealed) String() string {
	if s == nil {
		return "no secrets"
	}
	return fmt.Sprintf("secrets %q, sealed", s.Names)
}

// ID identifies the submission that the secrets were sealed for; "" is none.
func (s *Sealed) ID() string {
	if s == nil || s.Key == "" {
		return ""
	}
	return SecretsID(s.Key)
}

// SecretsID returns the ID of the secrets in a box with that Key. It outlives the box, so it must not reveal the key.
func SecretsID(key string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(key))) }

// List returns the names.
func (s *Sealed) List() []string {
	if s == nil {
		return nil
	}
	return s.Names
}

// Check returns an error that names the rule which invalid secrets break. It does not open them.
func (s *Sealed) Check() error {
	if s == nil {
		return nil
	}
	if len(s.Names) > maxSecrets || len(s.Box) > MaxSealed {
		return fmt.Errorf("%d secrets of %d bytes: want at most %d of %d", len(s.Names), len(s.Box), maxSecrets, MaxSealed)
	}
	for _, name := range s.Names {
		if err := CheckSecretName(name); err != nil {
			return err
		}
	}
	return nil
}

// CheckSecretName returns an error that names the rule unless name can be that of a secret.
func CheckSecretName(name string) error { return CheckName("secret", name, 64) }
