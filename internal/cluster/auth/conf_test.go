package auth_test

import (
	"path/filepath"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/testkit/must"
)

// The server's own parser reads from a configuration how the disk is to be synced.
func TestSyncSetting(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "keys")
	_, err := auth.Init(dir, auth.Options{Servers: servers("127.0.0.1")})
	must.Do(t, err)
	got, err := server.ProcessConfigFile(filepath.Join(dir, "server-1.conf"))
	must.Do(t, err)
	if !got.SyncAlways {
		t.Errorf("the server syncs every %v, want always", got.SyncInterval)
	}
}
