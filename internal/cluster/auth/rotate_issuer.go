package auth

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// createIssuer returns an issuer file with a new signing key for each account of workers.
func createIssuer(dir string) ([]byte, error) {
	path := filepath.Join(dir, issuerOfFile)
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("copy nimbus's issuer.json to the directory first: %w", err)
	}
	var f issuerFile
	if json.Unmarshal(text, &f) != nil || len(f.Accounts) == 0 {
		return nil, fmt.Errorf("%w: %s is no issuer file", ErrIssue, path)
	}
	for n := range f.Accounts {
		f.Accounts[n].Seed = newPair(nkeys.CreateAccount).seed()
	}
	return append(sure(json.Marshal(f)), '\n'), nil
}

func addIssuer(dir string, next []byte) ([]string, error) {
	return editSigningKeys(dir, next, func(c *jwt.AccountClaims, key string) { c.SigningKeys.Add(key) })
}

func useIssuer(dir string, next []byte) ([]string, error) {
	return []string{issuerOfFile}, replace(filepath.Join(dir, issuerOfFile), next)
}

func retireIssuer(dir string, next []byte) ([]string, error) {
	return editSigningKeys(dir, next, func(c *jwt.AccountClaims, key string) {
		c.SigningKeys = jwt.SigningKeys{}
		c.SigningKeys.Add(key)
	})
}

// editSigningKeys edits each account of an issuer file. Edit gets the public key that the file has for the account.
func editSigningKeys(dir string, issuer []byte, edit func(c *jwt.AccountClaims, key string)) ([]string, error) {
	damaged := fmt.Errorf("%w: %s is damaged", ErrIssue, nextFile(dir, IssuerKey))
	var f issuerFile
	if json.Unmarshal(issuer, &f) != nil {
		return nil, damaged
	}
	edits := map[string]func(*jwt.AccountClaims){}
	for _, a := range f.Accounts {
		pair, err := nkeys.FromSeed([]byte(a.Seed))
		if err != nil {
			return nil, damaged
		}
		key := sure(pair.PublicKey())
		edits[a.Account] = func(c *jwt.AccountClaims) { edit(c, key) }
	}
	return editAccounts(dir, edits)
}
