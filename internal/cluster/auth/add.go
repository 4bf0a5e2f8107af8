package auth

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/base/atomicfile"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/msgid"
)

// AddSupervisor makes credentials for one more supervisor, in a directory that Init made and that has the account's
// key, for that time; 0 is UserValidity. Servers need no new configuration.
func AddSupervisor(dir string, p natscluster.Subjects, name string, validity time.Duration) (File, error) {
	if err := cluster.CheckName("supervisor", name, msgid.MaxName); err != nil {
		return File{}, fmt.Errorf("%w: %w", ErrOptions, err)
	}
	return addUser(dir, File{Path: supervisorFile(name), What: "for the supervisor " + name}, supervisorUser(p, name), validity)
}

// AddUser makes credentials for one more person, for that time; 0 is UserValidity.
func AddUser(dir string, p natscluster.Subjects, name string, role cluster.Role, validity time.Duration) (File, error) {
	if err := cluster.CheckName("user", name, msgid.MaxName); err != nil {
		return File{}, fmt.Errorf("%w: %w", ErrOptions, err)
	}
	return addUser(dir, File{Path: "user-" + name + ".creds", What: "for " + name + ", role " + role.String()}, person(p, name, role), validity)
}

// AddNimbus makes credentials for nimbus, in place of those that were revoked, for that time; 0 is UserValidity.
func AddNimbus(dir string, p natscluster.Subjects, validity time.Duration) (File, error) {
	return addUser(dir, File{Path: nimbusFile, What: "for nimbus"}, nimbusUser(p), validity)
}

func supervisorFile(name string) string { return "supervisor-" + name + ".creds" }

func addUser(dir string, f File, u user, validity time.Duration) (File, error) {
	validity = cmp.Or(validity, UserValidity)
	if validity < time.Minute || validity > caValidity {
		return File{}, fmt.Errorf("%w: validity of %v: want a minute to ten years", ErrOptions, validity)
	}
	account, err := accountKey(dir, u.tags)
	if err != nil {
		return File{}, err
	}
	defer account.Wipe()
	text, err := u.credentials(account, validity)
	if err != nil {
		return File{}, err
	}
	write := writeNew
	if isRevoked(dir, f.Path) { // they are of no use any more
		write = replace
	}
	if err := write(filepath.Join(dir, f.Path), text); err != nil {
		return File{}, err
	}
	return f, noteIssued(dir, f.Path, text)
}

// Renew makes new certificates with new keys for all servers, by the authority that Init made, for the same hosts. Copy
// them to the servers and reload those (SIGHUP): connections stay as they are. It returns the names of the files.
func Renew(dir string, validity time.Duration) ([]string, error) {
	if validity < time.Minute || validity > caValidity {
		return nil, fmt.Errorf("%w: validity of %v: want a minute to ten years", ErrOptions, validity)
	}
	authority, err := readAuthority(dir)
	if err != nil {
		return nil, err
	}
	old, err := filepath.Glob(filepath.Join(dir, "server-*.pem"))
	if err != nil || len(old) == 0 {
		return nil, fmt.Errorf("no server-*.pem in %s: nothing to renew", dir)
	}
	var made []string
	for _, path := range old {
		names, err := renew(authority, path, validity)
		if err != nil {
			return made, err
		}
		made = append(made, names...)
	}
	return made, nil
}

// readAuthority reads the authority that makes the certificates of a directory.
func readAuthority(dir string) (*ca, error) {
	certs, err := os.ReadFile(filepath.Join(dir, caFile))
	if err != nil {
		return nil, fmt.Errorf("the authority's certificate: %w", err)
	}
	key, err := os.ReadFile(filepath.Join(dir, caKeyFile))
	if err != nil {
		return nil, fmt.Errorf("the authority's key, which is kept offline, is needed: %w", err)
	}
	authority, err := readCA(certs, key)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return authority, nil
}

func renew(authority *ca, path string, validity time.Duration) ([]string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("credentials: %w", err)
	}
	old, err := parseCertificate(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	cert, key, err := authority.again(old, validity)
	if err != nil {
		return nil, err
	}
	keyPath := strings.TrimSuffix(path, ".pem") + ".key"
	if err := errors.Join(replace(keyPath, key), replace(path, cert)); err != nil {
		return nil, err
	}
	return []string{filepath.Base(path), filepath.Base(keyPath)}, nil
}

// replace writes a file that only its owner can read. A reader sees the old one or the new one.
func replace(path string, content []byte) error {
	if err := atomicfile.Write(path, content, 0o600); err != nil {
		return fmt.Errorf("credentials: %w", err)
	}
	return nil
}

// ReadTrust reads the file trust that Init makes: public keys of accounts, one in a line, and the keys of users that Revoke has added.
func ReadTrust(path string) (accounts, revoked []string, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, nil, fmt.Errorf("trust: %w", err)
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		key, isRevoked := strings.CutPrefix(line, revokedPrefix)
		switch {
		case isRevoked && nkeys.IsValidPublicUserKey(key):
			revoked = append(revoked, key)
		case !isRevoked && nkeys.IsValidPublicAccountKey(line):
			accounts = append(accounts, line)
		default:
			return nil, nil, fmt.Errorf("%w: %s: a line is no account's public key, and no revoked user's", ErrOptions, path) // it may be a seed: not repeated
		}
	}
	if len(accounts) == 0 { // an empty trust would be an open cluster
		return nil, nil, fmt.Errorf("%w: %s names no account", ErrOptions, path)
	}
	return accounts, revoked, nil
}
