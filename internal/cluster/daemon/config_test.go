package daemon

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/cluster/settings"
	"github.com/askback/askback/internal/testkit/must"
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

// Nimbus knows from the issuer how the servers sync, unless it is told.
func TestDurabilityOfIssuer(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys")
	if _, err := auth.Init(keys, auth.Options{Servers: []auth.Server{{Hosts: []string{"127.0.0.1"}}}}); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(keys, "issuer.json")
	made := string(must.Get(os.ReadFile(file)))
	type outcome struct {
		durability natslog.Durability
		interval   time.Duration
		unsynced   bool
	}
	for _, c := range []struct {
		sync, args string
		want       outcome
	}{
		{"always", "", outcome{natslog.Power, 0, false}},
		{"always", " --durability process --sync-interval 1m", outcome{natslog.Process, time.Minute, false}},
		{"10s", "", outcome{"", 10 * time.Second, true}},
		{"10s", " --durability process", outcome{natslog.Process, 10 * time.Second, false}},
		{"10s", " --durability power", outcome{natslog.Power, 10 * time.Second, false}},
	} {
		must.Do(t, os.WriteFile(file, []byte(strings.Replace(made, `"always"`, `"`+c.sync+`"`, 1)), 0o600))
		n := newNimbus()
		const args = "--creds KEYS/nimbus.creds --trust KEYS/trust --issuer KEYS/issuer.json"
		parse(t, n.table, strings.ReplaceAll(args, "KEYS", keys)+c.args)
		_, err := n.program(io.Discard)
		if got := (outcome{n.Durability, n.SyncInterval, n.Unsynced}); err != nil || got != c.want {
			t.Errorf("%s%s: %v, %v, want %v", c.sync, c.args, got, err, c.want)
		}
	}
}
