package daemon

import (
	"errors"
	"fmt"
	"io"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/settings"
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
	warnOfEnd(log, c)
	if h.trust != "" {
		t.Accounts, t.Revoked, err = auth.ReadTrust(h.trust)
	} else if c.Creds != "" {
		err = errTrust
	}
	return log, t, err
}

// issuer reads the key that signs workers' permissions; nil in an open cluster.
func issuer(c *natscluster.Connection, path string) (*auth.Issuer, error) {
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
	return auth.ReadIssuer(path, c.Subjects())
}

// soon is how long before the end of credentials a program warns of it at its start.
const soon = 30 * 24 * time.Hour

// warnOfEnd warns of credentials that end soon. Those that cannot be read are reported elsewhere.
func warnOfEnd(log *zap.Logger, c *natscluster.Connection) {
	user, err := c.User()
	if err != nil || user.Expires().IsZero() || time.Until(user.Expires()) > soon {
		return
	}
	log.Warn(`the credentials end soon: replace the file by one that "askback auth renew" has made; a running program takes it over`,
		zap.String("file", c.Creds), zap.Time("end", user.Expires()))
}
