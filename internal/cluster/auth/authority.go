package auth

import (
	"fmt"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// keys are those of a new cluster.
type keys struct {
	operator, system, account pair
	workers, signing          [cluster.Accounts]pair // of the accounts of workers, and the keys by which nimbus makes these
}

// A pair is a key with its public form.
type pair struct {
	nkeys.KeyPair
	public string
}

// newKeys makes the keys of a cluster.
func newKeys() keys {
	k := keys{operator: newPair(nkeys.CreateOperator), system: newPair(nkeys.CreateAccount), account: newPair(nkeys.CreateAccount)}
	for n := range cluster.Accounts {
		k.workers[n], k.signing[n] = newPair(nkeys.CreateAccount), newPair(nkeys.CreateAccount)
	}
	return k
}

func newPair(create func() (nkeys.KeyPair, error)) pair {
	made := sure(create())
	return pair{made, sure(made.PublicKey())}
}

// sure is for what cannot fail: crypto/rand, and the encoding of what this package has just made.
func sure[T any](value T, err error) T {
	if err != nil {
		panic("auth: " + err.Error())
	}
	return value
}

// seed returns the text that a key is kept as.
func (p pair) seed() string { return string(sure(p.Seed())) }

func (p pair) String() string   { return p.public }
func (p pair) GoString() string { return p.public }

// tokens are the JWTs that servers need.
type tokens struct {
	operator, system, account string
	workers                   [cluster.Accounts]string
}

// issue makes the JWTs of the operator and its accounts, for servers that take a number of connections.
func (k keys) issue(name string, p natscluster.Subjects, connections int) (t tokens) {
	operator := jwt.NewOperatorClaims(k.operator.public)
	operator.Name = name
	operator.SystemAccount = k.system.public
	t.operator = sure(operator.Encode(k.operator.KeyPair))
	system := jwt.NewAccountClaims(k.system.public)
	system.Name = "SYS"
	t.system = sure(system.Encode(k.operator.KeyPair))
	account := newAccount(k.account.public, "ASKBACK")
	account.Limits.JetStreamLimits = jwt.JetStreamLimits{
		MemoryStorage: jwt.NoLimit, DiskStorage: jwt.NoLimit, Streams: jwt.NoLimit, Consumer: jwt.NoLimit,
	}
	for n := range cluster.Accounts {
		workers := newAccount(k.workers[n].public, fmt.Sprintf("WORKERS-%d", n))
		workers.SigningKeys.Add(k.signing[n].public)
		workers.Limits.Conn = int64(connections - connections/4)
		workers.Limits.Subs = workersSubscriptions
		join(account, workers, p, n)
		t.workers[n] = sure(workers.Encode(k.operator.KeyPair))
	}
	t.account = sure(account.Encode(k.operator.KeyPair))
	return t
}

// Limits of subscriptions: of all workers on a server together, and of single users. A worker's depends on its tasks.
const (
	workersSubscriptions    = 250_000
	nimbusSubscriptions     = 10_000
	userSubscriptions       = 1_000
	workerOwnSubscriptions  = 64 // besides those of its tasks
	workerTaskSubscriptions = 8
)

// How long the server keeps the way back of an answer, which costs about 700 bytes; a flood of requests has twice that time.
// Nothing answers a heartbeat, but a worker can ask for it.
const (
	logAnswer       = 30 * time.Second // an election of the stream's leader takes a third of that
	apiAnswer       = 10 * time.Second
	heartbeatAnswer = 100 * time.Millisecond
)

func newAccount(key, name string) *jwt.AccountClaims {
	a := jwt.NewAccountClaims(key)
	a.Name = name
	a.Limits.LeafNodeConn = 0
	// A user issued without permissions may do nothing, and not everything.
	a.DefaultPermissions.Pub.Deny.Add(">")
	a.DefaultPermissions.Sub.Deny.Add(">")
	return a
}

// join lets messages between the workers of account n and the others pass the accounts. See package doc for why there are
// several.
func join(account, workers *jwt.AccountClaims, p natscluster.Subjects, n int) {
	// No two of these subjects overlap for any names: the server would see a cycle, and drop one.
	for _, service := range []struct {
		subject string
		answers jwt.ResponseType
		within  time.Duration
	}{
		{string(p) + ".*.log.*.*", jwt.ResponseTypeSingleton, logAnswer}, // and the blocks of savepoints
		{"$JS.API.DIRECT.GET.>", jwt.ResponseTypeStream, logAnswer},      // a batch
		{string(p) + ".api.worker.*.*.*.*", jwt.ResponseTypeSingleton, apiAnswer},
		{p.Event("*"), jwt.ResponseTypeSingleton, apiAnswer},
		// Not a stream: answers that a worker has JetStream send in its name pass on to streams, and not to services.
		{string(p) + ".heartbeat.worker.*.*.*", jwt.ResponseTypeSingleton, heartbeatAnswer},
	} {
		pass(account, workers, &jwt.Export{Subject: jwt.Subject(service.subject), Type: jwt.Service, ResponseType: service.answers, ResponseThreshold: service.within})
	}
	for _, api := range workerAPI {
		from := jwt.Subject("$JS.API." + api + ".*")
		if n == 0 {
			account.Exports.Add(&jwt.Export{Name: string(from), Subject: from, Type: jwt.Service, ResponseType: jwt.ResponseTypeSingleton, ResponseThreshold: logAnswer})
		}
		workers.Imports.Add(&jwt.Import{Name: string(from), Subject: from, Account: account.Subject, Type: jwt.Service, LocalSubject: jwt.RenamingSubject(mapped(p, api, "$1"))})
		workers.AddMapping(from, jwt.WeightedMapping{Subject: jwt.Subject(mapped(p, api, "$1"))})
	}
	pass(workers, account, &jwt.Export{Subject: jwt.Subject(fmt.Sprintf("%s.worker.%d.*.*.*.*", p, n)), Type: jwt.Service, ResponseType: jwt.ResponseTypeSingleton, ResponseThreshold: apiAnswer})
	pass(workers, account, &jwt.Export{Subject: jwt.Subject(string(p) + ".*.data.*.*.*.*"), Type: jwt.Stream}) // tap
}

// pass exports a subject from one account, and imports it into the other.
func pass(from, to *jwt.AccountClaims, e *jwt.Export) {
	e.Name = string(e.Subject)
	if !from.Exports.HasExportContainingSubject(e.Subject) {
		from.Exports.Add(e)
	}
	to.Imports.Add(&jwt.Import{Name: e.Name, Subject: e.Subject, Account: from.Subject, Type: e.Type})
}

// A user is one to be made. Its permissions depend on its key.
type user struct {
	name string
	tags []string
	may  func(key string) jwt.Permissions // nil: the account's default permissions

	subscriptions int64 // at most; 0 is userSubscriptions
}

func nimbusUser(p natscluster.Subjects) user {
	return user{
		name: "nimbus", tags: []string{"role:nimbus"}, subscriptions: nimbusSubscriptions,
		may: func(key string) jwt.Permissions { return NimbusPermissions(p, key) },
	}
}

func supervisorUser(p natscluster.Subjects, name string) user {
	return user{name: "supervisor " + name, tags: []string{"role:supervisor"}, may: func(key string) jwt.Permissions {
		return SupervisorPermissions(p, key, name)
	}}
}

func person(p natscluster.Subjects, name string, role cluster.Role) user {
	return user{name: name, tags: []string{role.Tag()}, may: func(key string) jwt.Permissions {
		return RolePermissions(p, key, role)
	}}
}

// credentials makes a user's key, and returns the text of its credentials file, which holds for a time; 0 is for ever.
func (u user) credentials(account nkeys.KeyPair, validity time.Duration) ([]byte, error) {
	l, err := u.login(account, validity)
	if err != nil {
		return nil, err
	}
	return jwt.FormatUserConfig(l.JWT, []byte(l.Seed))
}

// login is credentials without the form of a file.
func (u user) login(account nkeys.KeyPair, validity time.Duration) (cluster.Login, error) {
	own := newPair(nkeys.CreateUser)
	defer own.Wipe()
	claims := jwt.NewUserClaims(own.public)
	claims.Name = u.name
	claims.Limits.Subs = max(u.subscriptions, userSubscriptions)
	claims.Tags.Add(u.tags...)
	if validity > 0 {
		claims.Expires = time.Now().Add(validity).Unix()
	}
	if u.may != nil {
		claims.Permissions = u.may(own.public)
	}
	token, err := claims.Encode(account)
	if err != nil {
		return cluster.Login{}, fmt.Errorf("%w: user %s: %w", ErrIssue, u.name, err)
	}
	return cluster.Login{JWT: token, Seed: own.seed()}, nil
}
