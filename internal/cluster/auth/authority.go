package auth

import (
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// keys are those of a new cluster.
type keys struct {
	operator, system, account, users pair
	// The keys of the accounts of workers, and those by which nimbus makes these.
	workers, signing [cluster.Accounts]pair
}

// A pair is a key with its public form.
type pair struct {
	nkeys.KeyPair
	public string
}

// newKeys makes the keys of a cluster.
func newKeys() keys {
	k := keys{operator: newPair(nkeys.CreateOperator), system: newPair(nkeys.CreateAccount), account: newPair(nkeys.CreateAccount)}
	k.users = newPair(nkeys.CreateAccount)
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
	operator, system, account, users string
	workers                          [cluster.Accounts]string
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
	users := newAccount(k.users.public, usersAccount)
	for n := range cluster.Accounts {
		workers := newAccount(k.workers[n].public, fmt.Sprintf("WORKERS-%d", n))
		workers.SigningKeys.Add(k.signing[n].public)
		workers.Limits.Conn = int64(connections - connections/4)
		workers.Limits.Subs = workersSubscriptions
		join(account, workers, p, n)
		passHeartbeats(users, workers, p)
		t.workers[n] = sure(workers.Encode(k.operator.KeyPair))
	}
	joinUsers(account, users, p)
	t.users = sure(users.Encode(k.operator.KeyPair))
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
	} {
		pass(account, workers, &jwt.Export{Subject: jwt.Subject(service.subject), Type: jwt.Service, ResponseType: service.answers, ResponseThreshold: service.within})
	}
	passHeartbeats(account, workers, p)
	for _, api := range workerAPI {
		importAPI(account, workers, p, api)
	}
	pass(workers, account, &jwt.Export{Subject: jwt.Subject(fmt.Sprintf("%s.worker.%d.*.*.*.*", p, n)), Type: jwt.Service, ResponseType: jwt.ResponseTypeSingleton, ResponseThreshold: apiAnswer})
	pass(workers, account, &jwt.Export{Subject: jwt.Subject(string(p) + ".*.data.*.*.*.*"), Type: jwt.Stream}) // tap
}

// passHeartbeats lets the heartbeats of workers reach another account. They are a service and not a stream, since
// answers that a worker has JetStream send in its name may pass on to streams.
func passHeartbeats(to, workers *jwt.AccountClaims, p natscluster.Subjects) {
	pass(to, workers, &jwt.Export{
		Subject: jwt.Subject(p.WorkerHeartbeats("*")), Type: jwt.Service,
		ResponseType: jwt.ResponseTypeSingleton, ResponseThreshold: heartbeatAnswer,
	})
}

// usersAccount is the name of the account of people and supervisors.
const usersAccount = "USERS"

// userAnswer is how long nimbus may take for a user's request. A client that waits longer asks again.
const userAnswer = 2 * time.Minute

// joinUsers lets messages between people and supervisors and all others pass the accounts. The cluster's account must
// have been joined with those of the workers.
func joinUsers(account, users *jwt.AccountClaims, p natscluster.Subjects) {
	service := func(subject string, answers jwt.ResponseType, within time.Duration) {
		pass(account, users, &jwt.Export{
			Subject: jwt.Subject(subject), Type: jwt.Service, ResponseType: answers, ResponseThreshold: within,
		})
	}
	for _, role := range []cluster.Role{cluster.View, cluster.Operate, cluster.Admin} {
		service(p.UserAPI(role, "*", "*"), jwt.ResponseTypeSingleton, userAnswer)
	}
	service(p.HostAPI("*", "*"), jwt.ResponseTypeSingleton, userAnswer)
	service(p.HostHeartbeat("*"), jwt.ResponseTypeSingleton, heartbeatAnswer)
	service(p.Event("*"), jwt.ResponseTypeSingleton, apiAnswer)
	service("$O."+p.Artefacts()+".>", jwt.ResponseTypeSingleton, userAnswer)
	service("$JS.API.DIRECT.GET.>", jwt.ResponseTypeStream, logAnswer)
	service(services, jwt.ResponseTypeStream, apiAnswer)
	for _, api := range readAPI {
		importAPI(account, users, p, api)
	}
	pass(account, users, &jwt.Export{Subject: jwt.Subject(p.Changed(">")), Type: jwt.Stream})
	for _, from := range account.Imports { // orders to workers, and their tuples for a tap
		users.Imports.Add(new(*from))
	}
}

// importAPI lets an account without JetStream send one kind of request to that of the cluster's account.
func importAPI(account, to *jwt.AccountClaims, p natscluster.Subjects, api string) {
	from, local := jwt.Subject("$JS.API."+api+".*"), mapped(p, api, "$1")
	if !account.Exports.HasExportContainingSubject(from) {
		account.Exports.Add(&jwt.Export{
			Name: string(from), Subject: from, Type: jwt.Service,
			ResponseType: jwt.ResponseTypeSingleton, ResponseThreshold: logAnswer,
		})
	}
	to.Imports.Add(&jwt.Import{
		Name: string(from), Subject: from, Account: account.Subject, Type: jwt.Service,
		LocalSubject: jwt.RenamingSubject(local),
	})
	to.AddMapping(from, jwt.WeightedMapping{Subject: jwt.Subject(local)})
}

// pass exports a subject from one account, and imports it into the other. That of a service needs a wildcard: else the
// server would pass on an answer that a client has directed there.
func pass(from, to *jwt.AccountClaims, e *jwt.Export) {
	e.Name = string(e.Subject)
	same := func(x *jwt.Export) bool { return x.Subject == e.Subject && x.Type == e.Type }
	if !slices.ContainsFunc(from.Exports, same) {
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

// The tags of users that are no people.
const (
	nimbusTag     = "role:nimbus"
	supervisorTag = "role:supervisor"
)

func nimbusUser(p natscluster.Subjects) user {
	return user{
		name: "nimbus", tags: []string{nimbusTag}, subscriptions: nimbusSubscriptions,
		may: func(key string) jwt.Permissions { return NimbusPermissions(p, key) },
	}
}

func supervisorUser(p natscluster.Subjects, name string) user {
	return user{name: "supervisor " + name, tags: []string{supervisorTag}, may: func(key string) jwt.Permissions {
		return SupervisorPermissions(p, key, name)
	}}
}

func person(p natscluster.Subjects, name string, role cluster.Role) user {
	return user{name: name, tags: []string{role.Tag()}, may: func(key string) jwt.Permissions {
		return RolePermissions(p, key, role)
	}}
}

// accountKey reads the key of the account that a user with these tags belongs to.
func accountKey(dir string, tags []string) (nkeys.KeyPair, error) {
	if slices.Contains(tags, nimbusTag) {
		return readKey(dir, accountFile, "the account's key")
	}
	return readUsersKey(dir)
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
