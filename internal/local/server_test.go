package local_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// onServer runs the squares on a server, and checks them unless the run has failed or resumed.
func onServer(t *testing.T, options ...askback.Option) (*askback.Report, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	b, sink := squares("squares", 1000)
	r, err := askback.Run(ctx, b, options...)
	if err == nil && !r.Resumed {
		hasSquares(t, sink, 1000)
	}
	return r, err
}

// A leaf node has JetStream of its own, and the log lies in the domain of its hub.
func TestDomain(t *testing.T) {
	hub, leaf := natstest.HubAndLeaf(t, true, "")
	there := []askback.Option{askback.WithServer(leaf), askback.WithDomain("hub")}
	kept := append(there[:2:2], askback.WithKeep())
	if _, err := onServer(t, there...); err != nil || streams(t, hub)+streams(t, leaf) != 0 {
		t.Fatalf("a run that keeps nothing leaves %d and %d streams: %v", streams(t, hub), streams(t, leaf), err)
	}
	for _, resumed := range []bool{false, true} {
		if r, err := onServer(t, kept...); err != nil || r.Resumed != resumed || streams(t, hub) != 1 || streams(t, leaf) != 0 {
			t.Fatalf("want resumed %v; the hub has %d streams, the leaf %d: %v", resumed, streams(t, hub), streams(t, leaf), err)
		}
	}
	b, _ := squares("squares", 1000)
	if _, err := askback.Replay(t.Context(), b, "square.0", there...); err != nil {
		t.Errorf("replay: %v", err)
	}

	// Without the domain a second log would be made on the leaf, and both would hear each append.
	if _, err := onServer(t, askback.WithServer(leaf), askback.WithKeep()); err == nil || !strings.Contains(err.Error(), "name the domain") || streams(t, leaf) != 0 {
		t.Errorf("a run that forgets the domain: %v", err)
	}
	if _, err := onServer(t, askback.WithServer(leaf), askback.WithDomain("hbu")); !errors.Is(err, askback.ErrServer) || !strings.Contains(err.Error(), `domain "hbu"`) {
		t.Errorf("a domain that is not there: %v", err)
	}
}

// The server drops the requests that read the log, so they time out as under load.
func TestLogWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	deaf := &server.Permissions{Publish: &server.SubjectPermission{Deny: []string{"$JS.API.STREAM.MSG.GET.>", "$JS.API.DIRECT.GET.>"}}}
	s := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: -1, JetStream: true, StoreDir: t.TempDir(),
		Users: []*server.User{{Username: "deaf", Password: "p", Permissions: deaf}, {Username: "all", Password: "p"}}})
	natstest.Ready(t, s)
	as := func(user string) askback.Option {
		return askback.WithServer(strings.Replace(s.ClientURL(), "//", "//"+user+":p@", 1))
	}
	out := new(sums)
	version{tasks: 1, upTo: 100, out: out}.must(t, as("all"), askback.WithKeep())
	next := version{tasks: 1, upTo: 200, out: out}
	_, err := next.run(t.Context(), as("deaf"), askback.WithKeep())
	says(t, err, "no answer from the task log", "nothing is lost: start again")
	next.must(t, as("all"), askback.WithKeep())
	out.check(t, 0, 0, 200)
}

// A guarded server has TLS with an authority of its own, and takes the users of one account.
type guarded struct {
	url, ca, dir string
	account      nkeys.KeyPair
}

func newGuarded(t *testing.T) *guarded {
	t.Helper()
	g := &guarded{dir: filepath.Join(t.TempDir(), "keys")}
	_, err := auth.Init(g.dir, auth.Options{Servers: []auth.Server{{Hosts: []string{"127.0.0.1"}}}}) // for its certificates
	must.Do(t, err)
	operator, _ := nkeys.CreateOperator()
	sign := func(c jwt.Claims) string {
		token, err := c.Encode(operator)
		must.Do(t, err)
		return token
	}
	system, _ := nkeys.CreateAccount()
	g.account, _ = nkeys.CreateAccount()
	account := jwt.NewAccountClaims(publicKey(g.account))
	account.Limits.DiskStorage = -1
	g.ca = filepath.Join(g.dir, "ca.pem")
	g.url = configured(t, fmt.Sprintf(`
		tls { cert_file: %q, key_file: %q, timeout: 60 }
		authorization { timeout: 60 }
		operator: %q
		system_account: %[4]q
		resolver: MEMORY
		resolver_preload: { %[4]s: %q, %s: %q }
		jetstream { store_dir: "$DIR" }`,
		filepath.Join(g.dir, "server-1.pem"), filepath.Join(g.dir, "server-1.key"), sign(jwt.NewOperatorClaims(publicKey(operator))),
		publicKey(system), sign(jwt.NewAccountClaims(publicKey(system))), publicKey(g.account), sign(account)))
	return g
}

func publicKey(pair nkeys.KeyPair) string {
	key, _ := pair.PublicKey()
	return key
}

// user returns a credentials file and its seed. The user may not publish to some subjects.
func (g *guarded) user(t *testing.T, denied ...string) (file, seed string) {
	t.Helper()
	pair, _ := nkeys.CreateUser()
	claims := jwt.NewUserClaims(publicKey(pair))
	claims.Pub.Deny.Add(denied...)
	token, err := claims.Encode(g.account)
	must.Do(t, err)
	key, _ := pair.Seed()
	text, err := jwt.FormatUserConfig(token, key)
	must.Do(t, err)
	file = filepath.Join(t.TempDir(), "user.creds")
	must.Do(t, os.WriteFile(file, text, 0o600))
	return file, string(key)
}

func TestCredentialsAndCA(t *testing.T) {
	g := newGuarded(t)
	creds, seed := g.user(t)
	server, login, ca := askback.WithServer(g.url), askback.WithCredentials(creds), askback.WithCA(g.ca)
	if _, err := onServer(t, server, login, ca, askback.WithKeep(), askback.WithTransport(askback.NATS)); err != nil {
		t.Fatal(err)
	}
	b, _ := squares("squares", 1000)
	if _, err := askback.Replay(t.Context(), b, "square.0", server, login, ca); err != nil {
		t.Errorf("replay: %v", err)
	}

	text, err := os.ReadFile(creds)
	must.Do(t, err)
	onlySeed := filepath.Join(t.TempDir(), "user.nk")
	must.Do(t, os.WriteFile(onlySeed, []byte(seed), 0o600))
	mute, _ := g.user(t, "askback.*.claim")
	for name, c := range map[string]struct {
		options []askback.Option
		want    string
	}{
		"no authority":        {[]askback.Option{server, login}, "--ca"},
		"no credentials":      {[]askback.Option{server, ca}, "--creds"},
		"no such file":        {[]askback.Option{server, ca, askback.WithCredentials(creds + "x")}, "user.credsx"},
		"a key alone":         {[]askback.Option{server, ca, askback.WithCredentials(onlySeed)}, "has no JWT"},
		"the file's text":     {[]askback.Option{server, ca, askback.WithCredentials(string(text))}, "not what is in it"},
		"a seed as the file":  {[]askback.Option{server, ca, askback.WithCredentials(seed)}, "not what is in it"},
		"no certificate":      {[]askback.Option{server, login, askback.WithCA(creds)}, "certificate"},
		"a server in clear":   {[]askback.Option{askback.WithServer(configured(t, "")), ca}, "has no TLS"},
		"a permission":        {[]askback.Option{server, ca, askback.WithCredentials(mute)}, `Publish to "askback.squares.claim"`},
		"without a server":    {[]askback.Option{login}, "WithCredentials is for WithServer"},
		"a domain with a dot": {[]askback.Option{server, askback.WithDomain("a.b")}, "WithDomain"},
	} {
		if _, err := onServer(t, c.options...); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), seed) {
			t.Errorf("%s: %v; want %q, and no seed", name, err, c.want)
		}
	}
}

// A password or token in a URL logs in, and is in no error and no log.
func TestSecretInURL(t *testing.T) {
	at := strings.TrimPrefix(configured(t, `jetstream { store_dir: "$DIR" }`+"\nauthorization { user: me, password: s3cret, timeout: 60 }"), "nats://")
	old := strings.TrimPrefix(natstest.Pretend(t, "2.10.29"), "nats://")
	var log strings.Builder
	logger := askback.WithLogger(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})))
	if _, err := onServer(t, askback.WithServer("nats://me:s3cret@"+at), logger); err != nil || strings.Contains(log.String(), "s3cret") {
		t.Fatalf("%v\n%s", err, &log)
	}
	b, _ := squares("squares", 1)
	_, noLog := askback.Replay(t.Context(), b, "square.0", askback.WithServer("nats://me:s3cret@"+at))
	_, both := onServer(t, askback.WithServer("nats://me:s3cret@"+at), askback.WithDir(t.TempDir()))
	errs := []error{noLog, both}
	for _, url := range []string{
		"nats://you:s3cret@" + at, "s3cret@" + at, "nats://me:s3cret%@" + at, "nats://me:s3cret/@" + at, "nats://s3cret@" + old,
		"nats://you:s3cret@" + at + ",nats://you:@s3cret@" + at,
	} {
		_, err := onServer(t, askback.WithServer(url))
		errs = append(errs, err)
	}
	for i, err := range errs {
		if err == nil || strings.Contains(err.Error(), "s3cret") || !strings.Contains(err.Error(), "127.0.0.1") {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

// A run that keeps no log deletes its own, and not a stream of another application that has the same name.
func TestForeignStreamStays(t *testing.T) {
	url := configured(t, `jetstream { store_dir: "$DIR" }`)
	nc, err := nats.Connect(url, nats.Timeout(time.Minute))
	must.Do(t, err)
	defer nc.Close()
	js, err := jetstream.New(nc, jetstream.WithDefaultTimeout(time.Minute))
	must.Do(t, err)
	s, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "askback-squares", Subjects: []string{"orders"}})
	must.Do(t, err)
	_, err = js.Publish(t.Context(), "orders", []byte("one"))
	must.Do(t, err)
	if _, err := onServer(t, askback.WithServer(url)); err == nil || !strings.Contains(err.Error(), "another prefix or name") {
		t.Errorf("the run: %v", err)
	}
	if _, err := s.GetMsg(t.Context(), 1); err != nil {
		t.Errorf("the order: %v", err)
	}
}

// A run on a server that lacks what it needs names the lack and the remedy: before it starts, or, when room is missing, in
// the state of a task, which waits for it.
func TestServerLacks(t *testing.T) {
	account := func(limits string) string {
		return `jetstream { store_dir: "$DIR" }` + "\n" + `accounts { A { ` + limits + `, users: [{user: a, password: a}] } }` + "\nno_auth_user: a\n"
	}
	old := natstest.Pretend(t, "2.10.29")
	for name, c := range map[string]struct {
		url, config string
		want        string
		class       error // nil: the run waits
	}{
		"too old":              {url: old, want: "version 2.10.29; replace it by 2.11 or newer", class: askback.ErrServer},
		"without JetStream":    {want: "start the server with -js", class: askback.ErrServer},
		"account without":      {config: account("jetstream: disabled"), want: "enable it for the account", class: askback.ErrServer},
		"account without disk": {config: account("jetstream { max_file: 0, max_mem: 1000000 }"), want: "or of the account (max_file)", class: errAny},
		"account of no stream": {config: account("jetstream { max_file: 100000, max_streams: 1 }") + "# taken", want: "raise the account's max_streams", class: errAny},
		"account full":         {config: account("jetstream { max_file: 100 }"), want: "raise the account's limits (max_file)"},
		"account soon full":    {config: account("jetstream { max_file: 2000 }"), want: "raise the account's limits (max_file)"},
		"server full":          {config: `jetstream { store_dir: "$DIR", max_file: 2000 }`, want: "raise the server's limits (max_file_store)"},
	} {
		t.Run(name, func(t *testing.T) {
			url := c.url
			if url == "" {
				url = configured(t, c.config)
			}
			if strings.HasSuffix(c.config, "# taken") {
				nc, _ := natstest.MakeStream(t, url, "other")
				nc.Close()
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			shown := ""
			_, err := askback.Run(ctx, numbers(), askback.WithServer(url), askback.WithSnapshotEvery(10*time.Millisecond), askback.OnProgress(func(p askback.Progress) {
				for _, i := range p.Tasks {
					if err := errors.Join(i.LogError, i.Err); err != nil && shown == "" {
						shown = err.Error()
						cancel()
					}
				}
			}))
			if c.class != nil {
				if err == nil || !strings.Contains(err.Error(), c.want) || c.class != errAny && !errors.Is(err, c.class) {
					t.Errorf("%v, want %q", err, c.want)
				}
			} else if !errors.Is(err, context.Canceled) || !strings.Contains(shown, c.want) {
				t.Errorf("the run ended with %v; shown was %q, want %q", err, shown, c.want)
			}
		})
	}
}

var errAny = errors.New("any")

// numbers is a topology of a source without an end and a sink.
func numbers() *topology.Builder {
	b := topology.New("numbers")
	b.Spout("numbers", spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Emit(i) }).Rate(100_000)).Fields("n")
	b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("numbers")
	return b
}

// configured runs a server with a configuration, in which $DIR is a directory, and returns its address.
func configured(t *testing.T, config string) string {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "server.conf")
	text := "listen: 127.0.0.1:-1\n" + os.Expand(config, func(string) string { return dir })
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s := natstest.Configured(t, file)
	natstest.Ready(t, s)
	return s.ClientURL()
}

// Tuples are on the server's subjects if they shall travel there, and on none by default.
func TestTransport(t *testing.T) {
	server, err := embed.Start(embed.Options{Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Stop() }()
	conn, err := nats.Connect(server.URL(), natstest.Patient)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	data, err := conn.SubscribeSync("askback.watched.data.numbers.0.square.1")
	if err != nil {
		t.Fatal(err)
	}
	if err := conn.Flush(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		options []askback.Option
		watched bool
	}{{nil, false}, {[]askback.Option{askback.WithTransport(askback.NATS)}, true}} {
		b, sink := squares("watched", 1000)
		if _, err := askback.Run(t.Context(), b, append(c.options, askback.WithServer(server.URL()))...); err != nil {
			t.Fatal(err)
		}
		hasSquares(t, sink, 1000)
		if err := conn.Flush(); err != nil { // what the server has sent before the answer has arrived
			t.Fatal(err)
		}
		if n, _, err := data.Pending(); err != nil || n > 0 != c.watched {
			t.Errorf("%d messages on the subject, watched %v: %v", n, c.watched, err)
		}
	}
}

// Two runs of one topology name on one server: one counts every tuple once, and the other one returns ErrExists and leaves
// frames and log alone. When the first has ended, the name is free.
func TestExists(t *testing.T) {
	server, err := embed.Start(embed.Options{Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Stop() }()
	const n = 3000
	count := func(sum *atomic.Int64) *topology.Builder {
		b := topology.New("twice")
		b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Emit(i) }).Rate(10_000)).Fields("n")
		b.Bolt("sum", bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
			sum.Add(t.Int(0))
			return nil
		})).Global("numbers")
		return b
	}
	for round, transport := range []askback.Transport{askback.NATS, askback.Memory, askback.NATS} {
		var all sync.WaitGroup
		var sums [3]atomic.Int64
		var errs [3]error
		for i := range errs {
			all.Go(func() {
				_, errs[i] = askback.Run(t.Context(), count(&sums[i]), askback.WithServer(server.URL()), askback.WithTransport(transport))
			})
		}
		all.Wait()
		won := 0
		for i, err := range errs {
			switch {
			case err == nil:
				won++
				if got := sums[i].Load(); got != n*(n-1)/2 {
					t.Errorf("round %d: the run that won added up %d", round, got)
				}
			case !errors.Is(err, askback.ErrExists) || sums[i].Load() != 0:
				t.Errorf("round %d: %v, after %d", round, err, sums[i].Load())
			}
		}
		if won != 1 {
			t.Fatalf("round %d: %d runs won: %v", round, won, errs)
		}
	}
}

// In a local run a secret is the content of its file at the time that it is asked for.
func TestSecret(t *testing.T) {
	if _, err := askback.Secret("none"); !errors.Is(err, askback.ErrNoSecret) || !strings.Contains(err.Error(), "--secret-file none=PATH") {
		t.Errorf("no secret: %v", err)
	}
	if err := askback.SecretFile("a b", "x"); !errors.Is(err, cluster.ErrName) {
		t.Errorf("a bad name: %v", err)
	}
	file := filepath.Join(t.TempDir(), "password")
	if err := askback.SecretFile("db", file); err != nil {
		t.Fatal(err)
	}
	if _, err := askback.Secret("db"); !errors.Is(err, os.ErrNotExist) || !strings.Contains(err.Error(), `"db"`) {
		t.Errorf("no file: %v", err)
	}
	for _, text := range []string{"one\n", "two", "three\n\n"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if value, err := askback.Secret("db"); err != nil || string(value) != strings.TrimSuffix(text, "\n") {
			t.Errorf("%q is %q, %v", text, value, err)
		}
	}
}

// The server only pretends, so the run gets no further than the warning.
func TestWarnsOfAServerWithABypass(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	warned := warningOf{"get around permissions", cancel}
	b, _ := squares("squares", 1)
	server := askback.WithServer(natstest.PretendSecured(t, "2.12.6"))
	_, _ = askback.Run(ctx, b, server, askback.WithLogger(slog.New(slog.NewTextHandler(warned, nil))))
	if ctx.Err() != context.Canceled {
		t.Error("the run has not warned")
	}
}

// A warningOf is a log that calls seen for each warning with a text.
type warningOf struct {
	text string
	seen func()
}

func (w warningOf) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "level=WARN") && strings.Contains(string(line), w.text) {
		w.seen()
	}
	return len(line), nil
}
