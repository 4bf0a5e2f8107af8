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

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/transport/natscheck"
)

// ErrOneAccount occurs for keys of release 0.4 or earlier, in which people and supervisors share nimbus's account.
var ErrOneAccount = errors.New("with these keys, operators and supervisors could forge the cluster's records: " +
	"run \"askback auth upgrade DIR\", and hand out the files that it changes")

// CheckAccounts returns ErrOneAccount if nimbus, whose JWT is given, is of the only account that it trusts.
func CheckAccounts(nimbus string, trusted []string) error {
	claims, err := jwt.DecodeUserClaims(nimbus)
	if err == nil && slices.Equal(trusted, []string{claims.Issuer}) {
		return ErrOneAccount
	}
	return nil
}

// Upgrade moves the people and supervisors of a directory of release 0.4 or earlier to an account of their own. They
// keep their keys, and the cluster's account keeps the store. All credentials that the cluster's account has signed
// are revoked, and those in the directory are made again. It returns the names of the files that it has changed.
// It can be repeated.
func Upgrade(dir string) (changed []string, err error) {
	prefix, err := prefixOf(dir)
	if err != nil {
		return nil, err
	}
	account, err := readKey(dir, accountFile, "the account's key")
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(dir, nimbusFile)); err != nil {
		return nil, fmt.Errorf("copy nimbus's credentials to the directory first: %w", err)
	}
	users, err := ensureUsersKey(dir)
	if err != nil {
		return nil, err
	}
	u := &upgrade{
		dir: dir, p: natscluster.Subjects(prefix), now: time.Now(),
		account: pair{account, sure(account.PublicKey())}, users: pair{users, sure(users.PublicKey())},
	}
	for _, step := range []func() error{u.configurations, u.credentials, u.trust} {
		if err := step(); err != nil {
			return u.changed, err
		}
	}
	return u.changed, nil
}

// ensureUsersKey returns the key of the users' account, which it makes if there is none.
func ensureUsersKey(dir string) (nkeys.KeyPair, error) {
	err := writeNew(filepath.Join(dir, usersFile), []byte(newPair(nkeys.CreateAccount).seed()))
	if err != nil && !errors.Is(err, ErrExists) {
		return nil, err
	}
	return readUsersKey(dir)
}

// readUsersKey reads the key that makes people and supervisors.
func readUsersKey(dir string) (nkeys.KeyPair, error) {
	key, err := readKey(dir, usersFile, "the users' account's key")
	if _, absent := os.Stat(filepath.Join(dir, accountFile)); errors.Is(err, fs.ErrNotExist) && absent == nil {
		return nil, ErrOneAccount
	}
	return key, err
}

type upgrade struct {
	dir            string
	p              natscluster.Subjects
	now            time.Time
	account, users pair
	changed        []string
}

// configurations adds the users' account to each server's configuration that lacks it.
func (u *upgrade) configurations() error {
	operator, err := readKey(u.dir, operatorFile, "the operator's key")
	if err != nil {
		return err
	}
	paths, err := configurations(u.dir)
	if err != nil {
		return err
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("credentials: %w", err)
		}
		if setting(u.users.public).Match(text) {
			continue
		}
		if text, err = u.configuration(text, operator); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if err := u.replace(path, text); err != nil {
			return err
		}
	}
	return nil
}

func (u *upgrade) configuration(text []byte, operator nkeys.KeyPair) ([]byte, error) {
	users := newAccount(u.users.public, usersAccount)
	text, err := editAccount(text, u.account.public, func(account *jwt.AccountClaims) {
		account.RevokeAt(jwt.All, u.now)
		joinUsers(account, users, u.p)
	}, operator)
	if err != nil {
		return nil, err
	}
	for _, orders := range users.Imports {
		if orders.Account == u.account.public || orders.Type != jwt.Service { // one is left for each account of workers
			continue
		}
		edit := func(workers *jwt.AccountClaims) { passHeartbeats(users, workers, u.p) }
		if text, err = editAccount(text, orders.Account, edit, operator); err != nil {
			return nil, err
		}
	}
	line := setting(u.account.public).Find(text)
	added := fmt.Appendf(nil, "%s\n  %s: %q", line, u.users.public, sure(users.Encode(operator)))
	return bytes.Replace(text, line, added, 1), nil
}

// credentials makes those of the directory again that the cluster's account has signed, unless they were revoked.
func (u *upgrade) credentials() error {
	paths, err := filepath.Glob(filepath.Join(u.dir, "*.creds"))
	if err != nil {
		return fmt.Errorf("credentials: %w", err)
	}
	// A revocation holds for JWTs that were signed up to its second.
	time.Sleep(time.Until(u.now.Truncate(time.Second).Add(time.Second)))
	for _, path := range paths {
		token, seed, err := natscheck.ReadCredentials(path)
		if err != nil {
			return err
		}
		claims := sure(jwt.DecodeUserClaims(token))
		if claims.Issuer != u.account.public || isRevoked(u.dir, filepath.Base(path)) {
			continue
		}
		token, err = claims.Encode(u.move(claims))
		if err != nil {
			return fmt.Errorf("%w: %s: %w", ErrIssue, path, err)
		}
		if err := u.replace(path, sure(jwt.FormatUserConfig(token, []byte(seed)))); err != nil {
			return err
		}
	}
	return nil
}

// move gives a user the permissions of its role, and returns the key of the account that it belongs to.
func (u *upgrade) move(claims *jwt.UserClaims) nkeys.KeyPair {
	if claims.Tags.Contains(nimbusTag) {
		return u.account.KeyPair
	}
	if claims.Tags.Contains(supervisorTag) {
		claims.Permissions = SupervisorPermissions(u.p, claims.Subject, strings.TrimPrefix(claims.Name, "supervisor "))
	}
	for _, role := range []cluster.Role{cluster.View, cluster.Operate, cluster.Admin} {
		if claims.Tags.Contains(role.Tag()) {
			claims.Permissions = RolePermissions(u.p, claims.Subject, role)
		}
	}
	return u.users.KeyPair
}

// trust adds the users' account to the file trust. The cluster's account stays, since it vouches for the signers of
// the programs that are stored.
func (u *upgrade) trust() error {
	path := filepath.Join(u.dir, trustFile)
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("trust: %w", err)
	}
	if bytes.Contains(text, []byte(u.users.public)) {
		return nil
	}
	return u.replace(path, slices.Concat([]byte(u.users.public+"\n"), text))
}

func (u *upgrade) replace(path string, content []byte) error {
	u.changed = append(u.changed, filepath.Base(path))
	return replace(path, content)
}
