package daemon

import (
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/settings"
)

// parse reads the flags of a program.
func parse(t *testing.T, table *settings.Table, args string) {
	t.Helper()
	flags := pflag.NewFlagSet(table.Program(), pflag.ContinueOnError)
	table.Bind(flags)
	if err := flags.Parse(strings.Fields(args)); err != nil {
		t.Fatal(err)
	}
}

// Settings reach the configuration of a program in its own terms: there 0 bytes are the default, and no limit is negative.
func TestConfiguration(t *testing.T) {
	type amounts struct{ cpu, memory, workerMemory, processes, maxLog int64 }
	for args, want := range map[string]amounts{
		"":                  {processes: 4096, maxLog: 10 << 20},
		"--worker-memory 0": {workerMemory: -1, processes: 4096, maxLog: 10 << 20},
		"--cpu 150 --memory 4GiB --worker-memory 1GiB --worker-processes 100 --max-log 1MiB": {150, 4 << 30, 1 << 30, 100, 1 << 20},
	} {
		s := newSupervisor()
		parse(t, s.table, args+" --dir "+t.TempDir())
		if _, err := s.program(io.Discard); err != nil {
			t.Fatal(err)
		}
		if got := (amounts{s.CPU, s.Memory, s.WorkerMemory, s.Processes, s.MaxLog}); got != want {
			t.Errorf("supervisor %s: %+v, want %+v", args, got, want)
		}
	}
	n := newNimbus()
	parse(t, n.table, "--task-log-size 64MiB --durability power")
	if _, err := n.program(io.Discard); err != nil || n.TaskLogSize != 64<<20 || n.Durability != natslog.Power {
		t.Errorf("nimbus: a log of %d bytes, durability %s, %v", n.TaskLogSize, n.Durability, err)
	}
}

// Nimbus knows the servers' sync_interval from the issuer, unless it is set.
func TestSyncInterval(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys")
	if _, err := auth.Init(keys, auth.Options{Servers: []auth.Server{{Hosts: []string{"127.0.0.1"}}}, SyncInterval: 10 * time.Second}); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]time.Duration{"": 10 * time.Second, " --sync-interval 1m": time.Minute} {
		n := newNimbus()
		parse(t, n.table, strings.ReplaceAll("--creds KEYS/nimbus.creds --trust KEYS/trust --issuer KEYS/issuer.json", "KEYS", keys)+args)
		if _, err := n.program(io.Discard); err != nil || n.SyncInterval != want {
			t.Errorf("%q: %v, %v, want %v", args, n.SyncInterval, err, want)
		}
	}
}
