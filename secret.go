package askback

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/secret"
)

// ErrNoSecret occurs when a program asks for a secret that it was not given. Give it with --secret-file NAME=PATH.
var ErrNoSecret = errors.New("askback: no such secret")

// Secret returns a secret, such as a password, by its name: the content of the file that "submit --secret-file NAME=PATH"
// names, or in a local run of SecretFile. A line break at its end is left out. In a cluster it is sealed on its way, and no
// record, argument, environment or log holds it; do not put it there.
//
// A local run reads the file at each call. In a cluster, "askback secret" starts new workers with a new value.
//
// It may be called from any goroutine, before and after the topology is built. The caller may change the bytes.
func Secret(name string) ([]byte, error) {
	secrets.mu.Lock()
	defer secrets.mu.Unlock()
	m := given()
	value, ok := m.secrets[name]
	if path := secrets.files[name]; path != "" && !m.started {
		text, err := secret.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("askback: secret %q: %w", name, err)
		}
		value, ok = text, true
	}
	if !ok {
		return nil, fmt.Errorf("%w: %q: give it with --secret-file %[2]s=PATH", ErrNoSecret, name)
	}
	return bytes.TrimSuffix(slices.Clone(value), []byte("\n")), nil
}

// SecretFile names the file of a secret for a local run; package cli does it for --secret-file. It counts for nothing in a
// process that a cluster has started.
func SecretFile(name, path string) error {
	if err := cluster.CheckSecretName(name); err != nil {
		return err
	}
	secrets.mu.Lock()
	defer secrets.mu.Unlock()
	if secrets.files == nil {
		secrets.files = map[string]string{}
	}
	secrets.files[name] = path
	return nil
}

// secrets is the process's: it is one worker, or one local run.
var secrets struct {
	mu    sync.Mutex
	files map[string]string // by name, in a local run
}

// A message is what a cluster gives a process that it starts.
type message struct {
	raw     []byte // the Launch of a worker
	started bool   // by a cluster, or to describe the topology
	secrets map[string][]byte
}

// given is that of this process. It is read once, and its descriptor closed: processes that an operator starts must not
// inherit it.
var given = sync.OnceValue(func() (m message) {
	if !InCluster() {
		return m
	}
	m.started = true
	f := os.NewFile(cluster.LaunchFD, "launch")
	defer func() { _ = f.Close() }()
	m.raw, _ = io.ReadAll(io.LimitReader(f, cluster.MaxLaunch+1)) // a worker reports what is missing
	var l struct {
		Secrets map[string][]byte `json:"secrets"`
	}
	_ = json.Unmarshal(m.raw, &l)
	m.secrets = l.Secrets
	return m
})
