package daemon

import (
	"errors"
	"fmt"
	"io"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/reread"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/msgid"
)

// AddConnection adds the settings of the NATS connection. They are the same for all programs.
func AddConnection(t *settings.Table, c *natscluster.Connection) {
	c.Servers, c.Prefix = "nats://127.0.0.1:4222", natscluster.DefaultPrefix
	t.Add(&c.Servers, settings.Setting{Name: "server", Unit: "URLs, separated by commas", About: "NATS servers; outside loopback they need TLS and --creds"})
	t.Add(&c.Creds, settings.Setting{Name: "creds", Unit: "file", About: `credentials that "askback auth init" has made (only a cluster on loopback may do without)`})
	t.Add(&c.CA, settings.Setting{Name: "ca", Unit: "file", About: "certificate of the authority that the servers' are checked against", Otherwise: "the system's"})
	t.Add(&c.Prefix, settings.Setting{Name: "prefix", Unit: "name", About: "the beginning of all subjects, streams and buckets of the cluster"})
}

// errTrust: with credentials the trusted signers must be named.
var errTrust = errors.New(`--creds without --trust: name the file trust that "askback auth init" has made, which lists the signers whose programs may run`)

// resolve reads the settings, and returns the logger and whose artefacts may run.
func (h *common) resolve(c *natscluster.Connection, logs io.Writer) (log *zap.Logger, t artefact.Trust, err error) {
	if err := h.table.Resolve(); err != nil {
		return nil, t, err
	}
	if log, err = NewLogger(h.level, h.format, logs); err != nil {
		return nil, t, err
	}
	if h.trust != "" {
		t, err = readTrust(log, h.trust)
	} else if c.Creds != "" {
		err = errTrust
	}
	return log, t, err
}

// issuer reads the key that signs workers' permissions; nil in an open cluster.
func issuer(
	log *zap.Logger, c *natscluster.Connection, path string, t artefact.Trust,
) (*reread.File[*auth.Issuer], error) {
	if path == "" {
		if c.Creds != "" {
			return nil, errors.New(`--creds without --issuer: name the file issuer.json that "askback auth init" has made, by which workers get their permissions`)
		}
		return nil, nil
	}
	user, err := c.User()
	if err != nil {
		return nil, err
	}
	if user.Key() == "" {
		return nil, fmt.Errorf("--issuer without --creds: an open cluster has no permissions")
	}
	if err := auth.CheckAccounts(user.JWT(), t.Accounts); err != nil {
		return nil, err
	}
	read := func(path string) (*auth.Issuer, error) { return auth.ReadIssuer(path, c.Subjects()) }
	return reread.Open(path, read, reread.Logged(log, path))
}

// A liveIssuer signs with the keys that its file has now.
type liveIssuer struct{ *reread.File[*auth.Issuer] }

// IssueWorker implements nimbus.Issuer.
func (l liveIssuer) IssueWorker(
	key string, slot cluster.WorkerSlot, tasks []msgid.Alias, from cluster.Instance, ttl time.Duration,
	savepoints ...string,
) (string, error) {
	return l.Get().IssueWorker(key, slot, tasks, from, ttl, savepoints...)
}

// IssueJournal implements nimbus.Issuer.
func (l liveIssuer) IssueJournal(
	key string, slot cluster.WorkerSlot, owner, source string, ttl time.Duration,
) (string, error) {
	return l.Get().IssueJournal(key, slot, owner, source, ttl)
}

// readTrust reads the file trust. Later revocations in it count at once.
func readTrust(log *zap.Logger, path string) (artefact.Trust, error) {
	accounts, _, err := auth.ReadTrust(path)
	if err != nil {
		return artefact.Trust{}, err
	}
	read := func(path string) ([]string, error) {
		_, revoked, err := auth.ReadTrust(path)
		return revoked, err
	}
	revoked, err := reread.Open(path, read, reread.Logged(log, path))
	if err != nil {
		return artefact.Trust{}, err
	}
	return artefact.Trust{Accounts: accounts, Revoked: revoked.Get}, nil
}
