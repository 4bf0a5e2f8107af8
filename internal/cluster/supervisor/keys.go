package supervisor

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/atomicfile"
	"github.com/askback/askback/internal/base/reread"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/secret"
	"github.com/askback/askback/internal/transport/localkey"
)

// keyFiles are the files that may be replaced while the supervisor runs.
type keyFiles struct {
	secrets *reread.File[*secret.Opener] // nil: topologies with secrets are not started
	opened  atomic.Uint64                // counts the changes of secrets

	authority *reread.File[[]byte] // nil: Connection.CA names no file
	sharing   sync.Mutex
	shared    []byte // what the workers' copy of the authority holds

	local atomic.Value // the localkey.Key that was found last
}

func (k *keyFiles) open(cfg *Config) (err error) {
	if path := cfg.SecretsKey; path != "" {
		logged := reread.Logged(cfg.Log, path)
		k.secrets, err = reread.Open(path, secret.ReadOpener, func(err error) {
			k.opened.Add(1)
			logged(err)
		})
		if err != nil {
			return fmt.Errorf("%w: --secrets-key: %w", ErrConfig, err)
		}
	}
	if path := cfg.Connection.CA; path != "" {
		k.authority, err = reread.Open(path, natscluster.ReadAuthority, reread.Logged(cfg.Log, path))
	}
	return err
}

// secretsKeys returns the public keys whose secrets the supervisor can open.
func (k *keyFiles) secretsKeys() []string {
	if k.secrets == nil {
		return nil
	}
	return k.secrets.Get().Keys()
}

// shareAuthority returns the present authority, and the path of a copy that it keeps up to date. Workers, which are
// another user, read that for each connection. The path is "" if there is no copy.
func (s *Supervisor) shareAuthority() (pem []byte, path string) {
	k := &s.keys
	if k.authority == nil {
		return s.cfg.Connection.CAPEM, ""
	}
	k.sharing.Lock()
	defer k.sharing.Unlock()
	pem, path = k.authority.Get(), filepath.Join(string(s.dir), "workers", "ca.pem")
	if bytes.Equal(pem, k.shared) {
		return pem, path
	}
	if err := publish(path, pem); err != nil {
		s.cfg.Log.Debug("the authority's certificate cannot be copied for workers yet", zap.Error(err))
		return pem, ""
	}
	k.shared = pem
	return pem, path
}

// localKey returns the key of the user's own server, which workers cannot look for. While that server is away, it is
// the last one.
func (s *Supervisor) localKey() localkey.Key {
	if key := localkey.Find(s.nc.ConnectedAddr()); key != "" {
		s.keys.local.Store(key)
	}
	key, _ := s.keys.local.Load().(localkey.Key)
	return key
}

// publish replaces a file by one that all users may read, whatever the umask is.
func publish(path string, content []byte) error {
	return atomicfile.Fill(path, 0o644, func(file *os.File) error {
		_, err := file.Write(content)
		return errors.Join(err, file.Chmod(0o644))
	})
}

// openSecrets returns the secrets of a topology. They are kept nowhere.
func (s *Supervisor) openSecrets(r *cluster.Record) (cluster.Secrets, error) {
	name, kept := r.Instance.Name(), r.Secrets()
	if len(kept.Boxes) == 0 {
		return nil, nil
	}
	if s.keys.secrets == nil {
		return nil, fmt.Errorf("topology %s has secrets, and supervisor %s has no --secrets-key to open them",
			name, s.cfg.Name)
	}
	// Secrets are no code: they stay valid when the user who gave them is revoked.
	trust := artefact.Trust{Accounts: s.cfg.Trust.Accounts}
	for _, b := range kept.Boxes {
		if err := artefact.Verify(b.Artefact, artefact.OfBox(name, &b), trust); err != nil {
			return nil, err
		}
	}
	return s.keys.secrets.Get().OpenAll(name, kept)
}
