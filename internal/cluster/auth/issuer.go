package auth

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/msgid"
)

// ErrIssue: a JWT cannot be issued. The message names the fault of the request.
var ErrIssue = errors.New("cannot issue")

// An Issuer issues workers. Nimbus has it. It cannot issue people, nor any other user of the cluster's account: workers
// have accounts of their own.
type Issuer struct {
	p        natscluster.Subjects
	sync     time.Duration
	always   bool
	accounts [cluster.Accounts]signer
}

// A signer signs the users of an account.
type signer struct {
	account string
	// pair is a function, so that the seed is in no field that something prints.
	pair func() (nkeys.KeyPair, error)
}

// newSigner returns that of a workers' account with the seed of one of its signing keys.
func newSigner(account string, seed []byte) (s signer, err error) {
	if !nkeys.IsValidPublicAccountKey(account) {
		return s, fmt.Errorf("%w: the key given is no account's public key", ErrIssue) // it may be a seed: not repeated
	}
	seed = bytes.Clone(bytes.TrimSpace(seed))
	s = signer{account: account, pair: func() (nkeys.KeyPair, error) { return nkeys.FromSeed(seed) }}
	pair, err := s.pair()
	if err != nil {
		return s, fmt.Errorf("%w: the signing key's seed: %w", ErrIssue, err)
	}
	defer pair.Wipe()
	if key, err := pair.PublicKey(); err != nil || !nkeys.IsValidPublicAccountKey(key) {
		return s, fmt.Errorf("%w: the signing key is not an account's", ErrIssue)
	}
	return s, nil
}

// ReadIssuer reads the file issuer.json that Init makes.
func ReadIssuer(path string, p natscluster.Subjects) (*Issuer, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("issuer: %w", err)
	}
	var f issuerFile
	if err := json.Unmarshal(text, &f); err != nil || len(f.Accounts) != cluster.Accounts {
		return nil, fmt.Errorf("%s is no issuer file of this version's \"askback auth init\": want a JSON object with %d accounts and their seeds", path, cluster.Accounts)
	}
	i := &Issuer{p: p}
	i.always = f.SyncInterval == syncAlways
	if i.sync, err = time.ParseDuration(cmp.Or(f.SyncInterval, "0")); err != nil && !i.always {
		return nil, fmt.Errorf("%s: sync_interval: %w", path, err)
	}
	for n, a := range f.Accounts {
		if i.accounts[n], err = newSigner(a.Account, []byte(a.Seed)); err != nil {
			return nil, fmt.Errorf("%s: account %d: %w", path, n, err)
		}
	}
	return i, nil
}

// SyncInterval returns the sync_interval of the servers' configurations that were made with the issuer; 0: it is not known.
func (i *Issuer) SyncInterval() time.Duration { return i.sync }

// SyncsAlways reports whether those configurations have the servers sync each write before they acknowledge it.
func (i *Issuer) SyncsAlways() bool { return i.always }

const syncAlways = "always"

type issuerFile struct {
	Accounts []issuerAccount `json:"accounts"`
	// SyncInterval is that of the servers' configurations; releases up to 0.4 wrote a duration or nothing.
	SyncInterval string `json:"sync_interval,omitempty"`
}

type issuerAccount struct {
	Account string `json:"account"` // of workers; public
	Seed    string `json:"seed"`    // of the signing key
}

// Account returns the public key of the account of an instance's workers.
func (i *Issuer) Account(of cluster.Instance) string { return i.accounts[of.Account()].account }

// IssueWorker returns the JWT of a worker's public key, which may be those tasks in that slot for ttl. From is the instance
// that the topology was before, if its log is still needed. Savepoints are the IDs of those that the worker may read.
func (i *Issuer) IssueWorker(key string, slot cluster.WorkerSlot, tasks []msgid.Alias, from cluster.Instance, ttl time.Duration, savepoints ...string) (string, error) {
	claims, pair, err := i.workerClaims(key, slot, ttl)
	if err != nil {
		return "", err
	}
	defer pair.Wipe()
	if from != "" && (from.Check() != nil || from.Name() != slot.Instance.Name()) {
		return "", fmt.Errorf("%w: %.80q is no earlier instance of %s", ErrIssue, string(from), slot.Instance)
	}
	for _, id := range savepoints {
		if err := cluster.CheckName("savepoint", id, msgid.MaxName); err != nil {
			return "", fmt.Errorf("%w: %w", ErrIssue, err)
		}
	}
	for _, task := range tasks {
		if !msgid.ValidName(task.Operator) || task.Index < 0 {
			return "", fmt.Errorf("%w: %.80q is not a task", ErrIssue, task.String())
		}
	}
	claims.Limits.Subs += workerTaskSubscriptions * int64(len(tasks))
	for _, names := range [][]string{namesOf(tasks), operatorsOf(tasks)} {
		claims.Permissions = WorkerPermissions(i.p, key, slot, names, from, savepoints...)
		if token, err := claims.Encode(pair); err != nil {
			return "", fmt.Errorf("%w: %w", ErrIssue, err)
		} else if len(token) <= maxToken {
			return token, nil
		}
	}
	return "", fmt.Errorf("%w: the permissions of a worker with tasks of %d operators are longer than the %d bytes that a server takes: use more workers",
		ErrIssue, len(operatorsOf(tasks)), maxToken)
}

// IssueJournal returns a JWT of a worker's public key that reaches one journal for ttl, and nothing else.
func (i *Issuer) IssueJournal(key string, slot cluster.WorkerSlot, owner, source string, ttl time.Duration) (string, error) {
	if !msgid.ValidName(owner) || !msgid.ValidName(source) {
		return "", fmt.Errorf("%w: %.80q of %.80q is no journal", ErrIssue, source, owner)
	}
	claims, pair, err := i.workerClaims(key, slot, ttl)
	if err != nil {
		return "", err
	}
	defer pair.Wipe()
	claims.Permissions = journalPermissions(i.p, key, owner, source)
	return claims.Encode(pair)
}

// workerClaims returns those of a worker without permissions, and the key that signs them.
func (i *Issuer) workerClaims(key string, slot cluster.WorkerSlot, ttl time.Duration) (*jwt.UserClaims, nkeys.KeyPair, error) {
	switch err := slot.Check(); {
	case !nkeys.IsValidPublicUserKey(key):
		return nil, nil, fmt.Errorf("%w: the key given is no user's public key", ErrIssue) // it may be a seed: not repeated
	case err != nil:
		return nil, nil, fmt.Errorf("%w: %w", ErrIssue, err)
	case ttl < time.Second:
		return nil, nil, fmt.Errorf("%w: a life of %v: want at least 1s, for JWTs count in seconds", ErrIssue, ttl)
	}
	claims, by := jwt.NewUserClaims(key), i.accounts[slot.Instance.Account()]
	claims.Name, claims.IssuerAccount, claims.Expires = slotName(slot), by.account, time.Now().Add(ttl).Unix()
	claims.Tags.Add("role:worker")
	claims.Limits.Subs = workerOwnSubscriptions
	return claims, sure(by.pair()), nil // newSigner has checked the seed
}

// maxToken is the longest JWT of a worker in bytes. Its connection sends it with some more in one control line.
const maxToken = maxControlLine - 4<<10

// operatorsOf returns the aliases "operator.*" of the tasks. With them a worker of very many tasks may speak for the others of
// these operators, too: to list all tasks would make a JWT that servers do not take.
func operatorsOf(tasks []msgid.Alias) (all []string) {
	for _, t := range tasks {
		all = append(all, t.Operator+".*")
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func namesOf(tasks []msgid.Alias) (all []string) {
	for _, t := range tasks {
		all = append(all, t.String())
	}
	return all
}

// String keeps the seeds out of logs and errors.
func (i *Issuer) String() string { return fmt.Sprintf("issuer of %d accounts", len(i.accounts)) }

// GoString is String.
func (i *Issuer) GoString() string { return i.String() }
