package secret

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
)

// Errors of this package. The message names the file or the topology, and no secret.
var (
	// ErrKey: a file does not hold the key that it should.
	ErrKey = errors.New("invalid key")
	// ErrSealed: secrets cannot be opened: they were sealed for another cluster, another topology, program or arguments.
	ErrSealed = errors.New("the secrets cannot be opened")
)

// A Use is what secrets are for. They are opened for this only.
type Use struct {
	Topology string   `json:"topology"`
	SHA256   string   `json:"sha256"` // of the program
	Args     []string `json:"args"`
}

// UseOf returns what a box of a topology was sealed for.
func UseOf(topology string, b *cluster.Box) Use {
	return Use{Topology: topology, SHA256: b.Artefact.SHA256, Args: b.Args}
}

func (u *Use) is(v *Use) bool {
	return u.Topology == v.Topology && u.SHA256 == v.SHA256 && slices.Equal(u.Args, v.Args)
}

// content is the text in the box.
type content struct {
	Use    Use               `json:"use"`
	Values map[string][]byte `json:"values"`
}

// NewKeys returns a new pair of keys as they are kept in files.
func NewKeys() (seed, public string, err error) {
	pair, err := nkeys.CreateCurveKeys()
	if err != nil {
		return "", "", fmt.Errorf("make keys: %w", err)
	}
	defer pair.Wipe()
	s, err1 := pair.Seed()
	public, err2 := pair.PublicKey()
	if err := errors.Join(err1, err2); err != nil {
		return "", "", fmt.Errorf("make keys: %w", err)
	}
	return string(s), public, nil
}

// ReadPublic reads the file with the public key that secrets are sealed with.
func ReadPublic(path string) (string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("public key: %w", err)
	}
	key := string(bytes.TrimSpace(text))
	if !nkeys.IsValidPublicCurveKey(key) {
		return "", fmt.Errorf("%w: %s is not the file secrets.pub of \"askback auth init\"", ErrKey, path) // it may be a seed: not repeated
	}
	return key, nil
}

// Seal seals values, by name, for the holders of the seed of a public key.
func Seal(public string, use Use, values map[string][]byte) (*cluster.Sealed, error) {
	pair, err := nkeys.CreateCurveKeys()
	if err != nil {
		return nil, fmt.Errorf("seal: %w", err)
	}
	defer pair.Wipe()
	sealed := &cluster.Sealed{Names: slices.Sorted(maps.Keys(values)), For: public}
	text, err := json.Marshal(content{use, values})
	if err == nil {
		sealed.Box, err = pair.Seal(text, public)
	}
	if err == nil {
		sealed.Key, err = pair.PublicKey()
	}
	if err != nil {
		return nil, fmt.Errorf("seal: %w", err)
	}
	return sealed, sealed.Check()
}

// maxSecret bounds a secret in bytes. A key or a chain of certificates is shorter.
const maxSecret = 64 << 10

// ReadFile reads the file of a secret.
func ReadFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, maxSecret+1))
	if err == nil && len(text) > maxSecret {
		err = fmt.Errorf("%s is longer than %d bytes", path, maxSecret)
	}
	if err != nil {
		return nil, err
	}
	return text, nil
}
