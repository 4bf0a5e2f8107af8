package auth_test

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/natscheck"
)

// toOneAccount gives a directory the form of release 0.4. Package compat upgrades one that this release has made.
func toOneAccount(t *testing.T, dir string) {
	read := func(name string) []byte { return must.Get(os.ReadFile(filepath.Join(dir, name))) }
	write := func(name string, text []byte) { must.Do(t, os.WriteFile(filepath.Join(dir, name), text, 0o600)) }
	account := must.Get(nkeys.FromSeed(read("offline/account.nk")))
	users := must.Get(must.Get(nkeys.FromSeed(read("offline/users.nk"))).PublicKey())
	must.Do(t, os.Remove(filepath.Join(dir, "offline/users.nk")))
	operator := must.Get(nkeys.FromSeed(read("offline/operator.nk")))
	conf := regexp.MustCompile(`.*`+users+`: .*\n`).ReplaceAll(read("server-1.conf"), nil)
	write("server-1.conf", regexp.MustCompile(`eyJ[\w.-]+`).ReplaceAllFunc(conf, func(token []byte) []byte {
		claims, err := jwt.DecodeAccountClaims(string(token))
		if err != nil {
			return token // the operator's
		}
		claims.Imports = slices.DeleteFunc(claims.Imports, func(i *jwt.Import) bool { return i.Account == users })
		return []byte(must.Get(claims.Encode(operator)))
	}))
	write("trust", []byte(must.Get(account.PublicKey())+"\n"))
	for _, path := range must.Get(filepath.Glob(filepath.Join(dir, "*.creds"))) {
		token, seed, err := natscheck.ReadCredentials(path)
		must.Do(t, err)
		token = must.Get(must.Get(jwt.DecodeUserClaims(token)).Encode(account))
		write(filepath.Base(path), must.Get(jwt.FormatUserConfig(token, []byte(seed))))
	}
}

func TestUpgradeKeepsTheStore(t *testing.T) {
	t.Parallel()
	y := newYard(t, 1)
	restart := func() {
		y.servers[0].Shutdown()
		y.servers[0].WaitForShutdown()
		y.servers = []*server.Server{natstest.Configured(t, filepath.Join(y.dir, "server-1.conf"))}
		natstest.Ready(t, y.servers...)
	}
	accounts := func() error {
		trusted, _, err := auth.ReadTrust(filepath.Join(y.dir, "trust"))
		must.Do(t, err)
		token, _, err := natscheck.ReadCredentials(filepath.Join(y.dir, "nimbus.creds"))
		must.Do(t, err)
		return auth.CheckAccounts(token, trusted)
	}
	must.Do(t, accounts())
	must.Get(auth.Revoke(y.dir, "supervisor-host-2", time.Now()))
	revoked := must.Get(auth.Revoked(y.dir))
	toOneAccount(t, y.dir)
	trust := must.Get(os.ReadFile(filepath.Join(y.dir, "trust")))
	must.Do(t, os.WriteFile(filepath.Join(y.dir, "trust"), append(trust, "revoked "+revoked[0]...), 0o600))
	restart()
	if err := accounts(); !errors.Is(err, auth.ErrOneAccount) {
		t.Errorf("nimbus takes the old keys: %v", err)
	}
	if _, err := auth.AddSupervisor(y.dir, p, "host-3", 0); !errors.Is(err, auth.ErrOneAccount) {
		t.Errorf("a user is added with the old keys: %v", err)
	}
	nimbus, old := y.as(t, "nimbus"), y.as(t, "operate")
	setup(t, nimbus, 1)
	kept := "$O." + p.Artefacts() + ".C.kept"
	must.Get(old.Request(kept, []byte("precious"), timeout))
	nimbus.Close()
	old.Close()
	oldUser := old.user

	for range 2 {
		must.Get(auth.Upgrade(y.dir))
	}
	restart()
	must.Do(t, accounts())
	now := y.as(t, "operate")
	m := must.Get(now.Request("$JS.API.DIRECT.GET.OBJ_"+p.Artefacts()+"."+kept, nil, timeout))
	if string(m.Data) != "precious" || now.user.Key() != oldUser.Key() {
		t.Errorf("user %v reads %q", now.user, m.Data)
	}
	host := natscluster.Connection{Creds: filepath.Join(y.dir, "supervisor-host-2.creds")}
	for _, u := range []*natscluster.User{oldUser, must.Get(host.User())} {
		if _, err := y.try(t, u); !errors.Is(err, nats.ErrAuthorization) {
			t.Errorf("old or revoked credentials: %v", err)
		}
	}
	across(t, y, 1)
	checkNoRedirect(t, y)
}
