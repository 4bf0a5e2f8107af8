package auth

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/transport/natscheck"
)

// configurations returns the paths of the servers' configurations in a directory.
func configurations(dir string) ([]string, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "server-*.conf"))
	if err != nil || len(paths) == 0 {
		return nil, fmt.Errorf("no server-*.conf in %s: copy the servers' configurations there first", dir)
	}
	return paths, nil
}

// setting finds a quoted value in a server's configuration.
func setting(name string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^\s*` + regexp.QuoteMeta(name) + `: "([^"]+)"`)
}

// editAccounts edits accounts, by their public keys, in the configuration of each server. It returns the files' names.
func editAccounts(dir string, edits map[string]func(*jwt.AccountClaims)) (changed []string, err error) {
	operator, err := readKey(dir, operatorFile, "the operator's key")
	if err != nil {
		return nil, err
	}
	defer operator.Wipe()
	paths, err := configurations(dir)
	if err != nil {
		return nil, err
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return changed, fmt.Errorf("credentials: %w", err)
		}
		for account, edit := range edits {
			if text, err = editAccount(text, account, edit, operator); err != nil {
				return changed, fmt.Errorf("%s: %w", path, err)
			}
		}
		if err := replace(path, text); err != nil {
			return changed, err
		}
		changed = append(changed, filepath.Base(path))
	}
	return changed, nil
}

// editAccount returns a server's configuration in which the JWT of an account is edited, and signed again.
func editAccount(conf []byte, account string, edit func(*jwt.AccountClaims), operator nkeys.KeyPair) ([]byte, error) {
	found := setting(account).FindSubmatchIndex(conf)
	if found == nil {
		return nil, fmt.Errorf("it has no JWT of account %s: it is not a configuration that \"askback auth "+
			"init\" has made with these keys", account)
	}
	from, to := found[2], found[3]
	claims, err := jwt.DecodeAccountClaims(string(conf[from:to]))
	if err != nil {
		return nil, fmt.Errorf("the JWT of account %s: %w", account, err)
	}
	edit(claims)
	token, err := claims.Encode(operator)
	if err != nil {
		return nil, fmt.Errorf("%w: account: %w", ErrIssue, err)
	}
	return slices.Concat(conf[:from], []byte(token), conf[to:]), nil
}

// valuesOf returns the value of a setting in each configuration that has it.
func valuesOf(dir, name string) (all []string, err error) {
	paths, err := configurations(dir)
	if err != nil {
		return nil, err
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("credentials: %w", err)
		}
		if found := setting(name).FindSubmatch(text); found != nil {
			all = append(all, string(found[1]))
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no server-*.conf in %s has the setting %s", dir, name)
	}
	return all, nil
}

// prefixOf returns the prefix of the cluster that a directory is for.
func prefixOf(dir string) (string, error) {
	tokens, err := valuesOf(dir, "operator")
	if err != nil {
		return "", err
	}
	claims, err := jwt.DecodeOperatorClaims(tokens[0])
	if err != nil {
		return "", fmt.Errorf("the operator's JWT in the servers' configurations: %w", err)
	}
	return claims.Name, nil
}

// Reach returns a connection to the cluster that a directory is for, and to no other. Its user is an administrator who
// is made for it, and whose key is stored nowhere.
func Reach(dir string) (natscluster.Connection, error) {
	prefix, err := prefixOf(dir)
	if err != nil {
		return natscluster.Connection{}, err
	}
	addresses, err := valuesOf(dir, "client_advertise")
	if err != nil {
		return natscluster.Connection{}, err
	}
	account, err := readUsersKey(dir)
	if err != nil {
		return natscluster.Connection{}, err
	}
	defer account.Wipe()
	login, err := person(natscluster.Subjects(prefix), "offline-keys", cluster.Admin).login(account, 0)
	return natscluster.Connection{
		Servers: "tls://" + strings.Join(addresses, ",tls://"), Prefix: prefix, CA: filepath.Join(dir, caFile),
		Login: login,
	}, err
}

// isRevoked reports whether a file has credentials that the directory's file trust revokes.
func isRevoked(dir, file string) bool {
	revoked, err := Revoked(dir)
	if err != nil {
		return false
	}
	token, _, err := natscheck.ReadCredentials(filepath.Join(dir, file))
	if err != nil {
		return false
	}
	claims, err := jwt.DecodeUserClaims(token)
	return err == nil && slices.Contains(revoked, claims.Subject)
}
