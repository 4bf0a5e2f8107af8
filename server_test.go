package askback_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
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
