package auth

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"github.com/askback/askback/internal/cluster/secret"
)

// createSecretsKey returns the content of a new secrets.seed.
func createSecretsKey(string) ([]byte, error) {
	seed, _, err := secret.NewKeys()
	return []byte(seed + "\n"), err
}

func addSecretsKey(dir string, next []byte) ([]string, error) {
	path := filepath.Join(dir, secretsFile)
	seeds, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("copy a supervisor's secrets.seed to the directory first: %w", err)
	}
	if !bytes.Contains(seeds, next) {
		seeds = append(append(bytes.TrimSpace(seeds), '\n'), next...)
	}
	return []string{secretsFile}, replace(path, seeds)
}

func useSecretsKey(dir string, _ []byte) ([]string, error) {
	_, public, err := NextSecretsKey(dir)
	if err != nil {
		return nil, err
	}
	return []string{SealFile}, replace(filepath.Join(dir, SealFile), []byte(public+"\n"))
}

func retireSecretsKey(dir string, next []byte) ([]string, error) {
	return []string{secretsFile}, replace(filepath.Join(dir, secretsFile), next)
}

// NextSecretsKey returns, during a rotation, the opener for the old key and the new one, and the new public key.
func NextSecretsKey(dir string) (both *secret.Opener, public string, err error) {
	next, err := secret.ReadOpener(nextFile(dir, SecretsKey))
	if err != nil {
		return nil, "", err
	}
	both, err = secret.ReadOpener(filepath.Join(dir, secretsFile))
	return both, next.Keys()[0], err
}
