package auth_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/testkit/must"
)

// The server's own parser reads from a configuration how the disk is to be synced.
func TestSyncSetting(t *testing.T) {
	for _, o := range []auth.Options{{SyncAlways: true}, {SyncInterval: 1500 * time.Millisecond}} {
		dir := filepath.Join(t.TempDir(), "keys")
		o.Servers = servers("127.0.0.1")
		_, err := auth.Init(dir, o)
		must.Do(t, err)
		got, err := server.ProcessConfigFile(filepath.Join(dir, "server-1.conf"))
		must.Do(t, err)
		if got.SyncAlways != o.SyncAlways || !o.SyncAlways && got.SyncInterval != o.SyncInterval {
			t.Errorf("always %v, interval %v; want %v, %v", got.SyncAlways, got.SyncInterval, o.SyncAlways, o.SyncInterval)
		}
	}
}
