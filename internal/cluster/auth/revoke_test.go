package auth_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/natstest"
)

// reload has the servers read their configurations again, as SIGHUP does.
func (y *yard) reload(t *testing.T) {
	t.Helper()
	for i, s := range y.servers {
		o, err := server.ProcessConfigFile(filepath.Join(y.dir, s.Name()+".conf"))
		if err != nil {
			t.Fatal(err)
		}
		o.NoSigs, o.NoLog = true, true
		if err := y.servers[i].ReloadOptions(o); err != nil {
			t.Fatal(err)
		}
	}
}

// of returns how the user of a credentials file connects.
func (y *yard) of(who string) natscluster.Connection {
	c := y.connection()
	c.Creds = filepath.Join(y.dir, who+".creds")
	return c
}

// admit makes a connection that ends with the test.
func admit(t *testing.T, c natscluster.Connection, u *natscluster.User, more ...nats.Option) (nc *nats.Conn) {
	t.Helper()
	natstest.Admit(t, func() (err error) {
		nc, err = c.Connect("test", u, append(more, natstest.Patient)...)
		return err
	})
	t.Cleanup(nc.Close)
	return nc
}

// refused reports whether the servers refuse a user.
func (y *yard) refused(t *testing.T, who string) (refused bool) {
	t.Helper()
	c := y.of(who)
	u, err := c.User()
	if err != nil {
		t.Fatal(err)
	}
	natstest.Admit(t, func() error {
		nc, err := c.Connect("test", u, natstest.Patient)
		nc.Close()
		if refused = errors.Is(err, nats.ErrAuthorization); refused {
			return nil
		}
		return err
	})
	return refused
}

// Revoked credentials are of no use: servers close their connections and refuse others, and what their user has signed is not run.
// All other credentials hold, and so do new ones for the same person.
func TestRevoke(t *testing.T) {
	t.Parallel()
	y := newYard(t, 1)
	for _, name := range []string{"alice", "bob"} {
		if _, err := auth.AddUser(y.dir, p, name, cluster.Operate, 0); err != nil {
			t.Fatal(err)
		}
	}
	// Alice has lost her first ones.
	if err := os.Rename(filepath.Join(y.dir, "user-alice.creds"), filepath.Join(y.dir, "lost.creds")); err != nil {
		t.Fatal(err)
	}
	if _, err := auth.AddUser(y.dir, p, "alice", cluster.Operate, 0); err != nil {
		t.Fatal(err)
	}
	closed := make(chan struct{}, 1)
	connection := y.of("user-alice")
	alice, err := connection.User()
	if err != nil {
		t.Fatal(err)
	}
	admit(t, connection, alice, nats.DisconnectErrHandler(func(*nats.Conn, error) {
		select {
		case closed <- struct{}{}:
		default:
		}
	}), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	a := cluster.Artefact{SHA256: strings.Repeat("ab", 32), Size: 1}
	statement := artefact.Statement{Name: "words", Nonce: "n"}
	if err := artefact.Sign(alice, statement, &a); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(filepath.Join(y.dir, "user-alice.creds"), filepath.Join(y.dir, "hers")); err != nil { // she has it
		t.Fatal(err)
	}
	for _, who := range []string{"user-alice", "supervisor-host-2"} {
		files, err := auth.Revoke(y.dir, who, time.Now())
		if err != nil || strings.Join(files, " ") != "server-1.conf trust" {
			t.Fatalf("revoke %s: %v, %v", who, files, err)
		}
	}
	y.reload(t)
	wait(t, closed, "her connection was not closed")
	accounts, revoked, err := auth.ReadTrust(filepath.Join(y.dir, "trust"))
	if err != nil || len(revoked) != 3 {
		t.Errorf("trust: %v, %v", revoked, err)
	}
	if err := artefact.Verify(a, statement, artefact.Trust{Accounts: accounts, Revoked: func() []string { return revoked }}); !errors.Is(err, artefact.ErrUntrusted) {
		t.Errorf("her program: %v", err)
	}
	if _, err := auth.AddUser(y.dir, p, "alice", cluster.Operate, 0); err != nil {
		t.Fatal(err)
	}
	for who, want := range map[string]bool{"supervisor-host-2": true, "supervisor-host-1": false, "user-bob": false, "nimbus": false, "user-alice": false, "lost": true} {
		if got := y.refused(t, who); got != want {
			t.Errorf("%s is refused: %t, want %t", who, got, want)
		}
	}
	if err := os.Rename(filepath.Join(y.dir, "hers"), filepath.Join(y.dir, "user-alice.creds")); err != nil {
		t.Fatal(err)
	}
	if !y.refused(t, "user-alice") {
		t.Error("her old credentials hold")
	}
	if _, err := auth.Revoke(y.dir, "carol", time.Now()); !errors.Is(err, auth.ErrUnknownUser) || !strings.Contains(err.Error(), "user-bob") {
		t.Errorf("revoke of nobody: %v", err)
	}
	if _, err := auth.Revoke(y.dir, "../user-bob", time.Now()); !errors.Is(err, auth.ErrUnknownUser) {
		t.Errorf("revoke by a path: %v", err)
	}
	if files, err := auth.Revoke(y.dir, alice.Key(), time.Now()); err != nil || len(files) != 2 {
		t.Errorf("revoke by key: %v, %v", files, err)
	}
}

// Credentials end after a year unless asked otherwise. Renewed ones have the same key, and a connection takes them over by itself; those
// that were revoked are not renewed.
func TestCredentialsEnd(t *testing.T) {
	t.Parallel()
	y := newYard(t, 1, func(o *auth.Options) { o.UserValidity = time.Hour })
	connection := y.of("operate")
	u, err := connection.User()
	if err != nil {
		t.Fatal(err)
	}
	if left := time.Until(u.Expires()); left > time.Hour || left < 50*time.Minute {
		t.Errorf("they hold for %v", left)
	}
	if _, err := auth.AddUser(y.dir, p, "alice", cluster.View, 0); err != nil {
		t.Fatal(err)
	}
	her := y.of("user-alice")
	alice, err := her.User()
	if left := time.Until(alice.Expires()); err != nil || left > auth.UserValidity || left < auth.UserValidity-time.Hour {
		t.Errorf("hers hold for %v, %v", left, err)
	}
	nc := admit(t, connection, u)
	if _, err := auth.Revoke(y.dir, "view", time.Now()); err != nil {
		t.Fatal(err)
	}
	files, err := auth.RenewUsers(y.dir, 48*time.Hour, time.Now())
	if err != nil || strings.Join(files, " ") != "admin.creds nimbus.creds operate.creds supervisor-host-1.creds supervisor-host-2.creds user-alice.creds" {
		t.Fatalf("renewed %v, %v", files, err)
	}
	if err := nc.ForceReconnect(); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(timeout); time.Until(u.Expires()) < 47*time.Hour || !nc.IsConnected(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the connection still uses what ends at %v", u.Expires())
		}
	}
	if renewed, err := connection.User(); err != nil || renewed.Key() != u.Key() {
		t.Errorf("the key has changed: %v", err)
	}
	if _, err := auth.AddUser(y.dir, p, "carol", cluster.View, time.Second); !errors.Is(err, auth.ErrOptions) {
		t.Errorf("credentials for a second: %v", err)
	}
}
