package auth

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
)

// issuedFile lists the credentials that were made: a public key, a name and the end of the time for which they hold in each line.
const issuedFile = "offline/issued"

// ErrUnknownUser occurs when no credentials of a name were made in a directory. The message names those that were.
var ErrUnknownUser = errors.New("no such credentials")

// Revoke revokes the credentials of a file such as user-alice.creds, by that name with or without ".creds", or by the public key of
// a user. All credentials that were made under the name are revoked; those that are made later hold. It writes the revocation into
// the account's JWT in the configuration of each server and into the file trust, and returns the names of these files. The servers
// take it over when they are reloaded (SIGHUP), nimbus and supervisors at once.
func Revoke(dir, who string, now time.Time) (changed []string, err error) {
	keys, err := issuedTo(dir, strings.TrimSuffix(who, ".creds"))
	if err != nil {
		return nil, err
	}
	account, err := readKey(dir, accountFile, "the account's key")
	if err != nil {
		return nil, err
	}
	defer account.Wipe()
	users, err := readUsersKey(dir)
	if err != nil {
		return nil, err
	}
	defer users.Wipe()
	revoke := func(c *jwt.AccountClaims) {
		for _, key := range keys {
			c.RevokeAt(key, now)
		}
	}
	changed, err = editAccounts(dir, map[string]func(*jwt.AccountClaims){
		sure(account.PublicKey()): revoke,
		sure(users.PublicKey()):   revoke,
	})
	if err != nil {
		return changed, err
	}
	return append(changed, trustFile), distrust(dir, keys)
}

// Revoked returns the public keys that a directory has revoked.
func Revoked(dir string) ([]string, error) {
	_, revoked, err := ReadTrust(filepath.Join(dir, trustFile))
	return revoked, err
}

// issuedTo returns the public keys of a name, or of a key itself.
func issuedTo(dir, who string) (keys []string, err error) {
	if nkeys.IsValidPublicUserKey(who) {
		return []string{who}, nil
	}
	text, err := os.ReadFile(filepath.Join(dir, issuedFile))
	// The name of a file may be too long by its prefix.
	if !msgid.ValidName(who) && !msgid.ValidName(strings.TrimPrefix(who, "supervisor-")) && !msgid.ValidName(strings.TrimPrefix(who, "user-")) {
		return nil, fmt.Errorf("%w: %.80q: want the name of a file without \".creds\", or a user's public key", ErrUnknownUser, who)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("credentials: %w", err)
	}
	var names []string
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		if fields[1] == who {
			keys = append(keys, fields[0])
		}
		names = append(names, fields[1])
	}
	if len(keys) > 0 {
		return keys, nil
	}
	// They may have been made by a version that kept no list.
	if credentials, err := os.ReadFile(filepath.Join(dir, who+".creds")); err == nil {
		if pair, err := nkeys.ParseDecoratedUserNKey(credentials); err == nil {
			defer pair.Wipe()
			key, err := pair.PublicKey()
			return []string{key}, err
		}
	}
	return nil, fmt.Errorf("%w: %.80q; there are %s, and a user's public key will do", ErrUnknownUser, who, strings.Join(names, ", "))
}

// readKey reads a key that is kept offline.
func readKey(dir, file, what string) (nkeys.KeyPair, error) {
	seed, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		return nil, fmt.Errorf("%s, which is kept offline, is needed: %w", what, err)
	}
	pair, err := nkeys.FromSeed(bytes.TrimSpace(seed))
	if err != nil {
		return nil, fmt.Errorf("%w: %s holds no key", ErrIssue, file)
	}
	return pair, nil
}

// revokedPrefix begins a line of the file trust that names a user whose signature counts no more.
const revokedPrefix = "revoked "

// distrust adds keys to the file trust.
func distrust(dir string, keys []string) error {
	path := filepath.Join(dir, trustFile)
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("trust: %w", err)
	}
	for _, key := range keys {
		if len(text) > 0 && !bytes.HasSuffix(text, []byte("\n")) {
			text = append(text, '\n')
		}
		if line := revokedPrefix + key + "\n"; !bytes.Contains(text, []byte(line)) {
			text = append(text, line...)
		}
	}
	return replace(path, text)
}

// noteIssued adds credentials to the list of those that were made.
func noteIssued(dir, file string, credentials []byte) error {
	token, err := nkeys.ParseDecoratedJWT(credentials)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrIssue, err)
	}
	claims, err := jwt.DecodeUserClaims(token)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrIssue, err)
	}
	until := "for-ever"
	if claims.Expires != 0 {
		until = time.Unix(claims.Expires, 0).UTC().Format(time.RFC3339)
	}
	f, err := os.OpenFile(filepath.Join(dir, issuedFile), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("credentials: %w", err)
	}
	_, err = fmt.Fprintln(f, claims.Subject, strings.TrimSuffix(file, ".creds"), until)
	return errors.Join(err, f.Close())
}

// RenewUsers makes the JWTs of all credentials in a directory anew, with the same keys and permissions, for that time. It returns the
// names of the files; revoked ones stay as they are. Connections that use the old ones go on until these end; a program reads its file again with each connection.
func RenewUsers(dir string, validity time.Duration, now time.Time) (made []string, err error) {
	if validity < time.Minute || validity > caValidity {
		return nil, fmt.Errorf("%w: validity of %v: want a minute to ten years", ErrOptions, validity)
	}
	revoked, err := Revoked(dir)
	if err != nil {
		return nil, err
	}
	paths, err := filepath.Glob(filepath.Join(dir, "*.creds"))
	if err != nil {
		return nil, fmt.Errorf("credentials: %w", err)
	}
	for _, path := range paths {
		key, text, err := renewed(path, now.Add(validity))
		if err != nil {
			return made, err
		}
		if slices.Contains(revoked, key) {
			continue
		}
		if err := errors.Join(replace(path, text), noteIssued(dir, filepath.Base(path), text)); err != nil {
			return made, err
		}
		made = append(made, filepath.Base(path))
	}
	return made, nil
}

// renewed returns the key and the text of credentials with a later end.
func renewed(path string, until time.Time) (key string, text []byte, err error) {
	bad := func(err error) (string, []byte, error) { return "", nil, fmt.Errorf("%s: %w", path, err) }
	token, seed, err := natscheck.ReadCredentials(path)
	if err != nil {
		return "", nil, err
	}
	claims, err := jwt.DecodeUserClaims(token)
	if err != nil {
		return bad(err)
	}
	account, err := accountKey(filepath.Dir(path), claims.Tags)
	if err != nil {
		return "", nil, err
	}
	defer account.Wipe()
	claims.Expires = until.Unix()
	if token, err = claims.Encode(account); err != nil {
		return bad(err)
	}
	text, err = jwt.FormatUserConfig(token, []byte(seed))
	return claims.Subject, text, err
}
