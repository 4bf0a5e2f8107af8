package daemon

import (
	"path/filepath"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// warnOfEnd starts and stops what a program announces.
func warnOfEnd(t *testing.T, log *zap.Logger, c natscluster.Connection) {
	ends := new(common).ownExpiries(log, c, func() string { return "nimbus" })
	announce(t.Context(), log, ends)()
}

// Nimbus and supervisor warn at their start of credentials that end within a month.
func TestWarnOfEnd(t *testing.T) {
	for validity, want := range map[time.Duration]int{time.Hour: 1, 0: 0} { // 0: a year
		dir := filepath.Join(t.TempDir(), "keys")
		if _, err := auth.Init(dir, auth.Options{Servers: []auth.Server{{Hosts: []string{"127.0.0.1"}}}, UserValidity: validity}); err != nil {
			t.Fatal(err)
		}
		core, logs := observer.New(zap.WarnLevel)
		warnOfEnd(t, zap.New(core), natscluster.Connection{Creds: filepath.Join(dir, "nimbus.creds")})
		if got := logs.Len(); got != want {
			t.Errorf("credentials that hold for %v: %d warnings, want %d", validity, got, want)
		}
	}
	core, logs := observer.New(zap.WarnLevel)
	warnOfEnd(t, zap.New(core), natscluster.Connection{})
	if logs.Len() != 0 {
		t.Error("a warning without credentials")
	}
}
