package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/upgrade"
	"github.com/askback/askback/internal/testkit/must"
)

// runRefused runs a supervisor that is to end before it starts a worker.
func runRefused(t *testing.T, dir, server string) error {
	t.Helper()
	s, err := New(Config{Connection: natscluster.Connection{Servers: server}, Name: host, Dir: dir, Cgroup: "none"})
	if errors.Is(err, ErrSystem) {
		t.Skip(err)
	}
	must.Do(t, err)
	ctx, stop := context.WithTimeout(t.Context(), limit)
	defer stop()
	return s.Run(ctx)
}

func TestNewerDirectory(t *testing.T) {
	dir, stamp := t.TempDir(), fmt.Sprint(stored.Format+1)
	path := filepath.Join(dir, stored.Key)
	must.Do(t, os.WriteFile(path, []byte(stamp), 0o600))
	if err := runRefused(t, dir, standin.Start(t).URL()); !errors.Is(err, stored.ErrNewer) {
		t.Errorf("Run: %v", err)
	}
	if all := must.Get(os.ReadDir(dir)); len(all) != 1 || string(must.Get(os.ReadFile(path))) != stamp {
		t.Errorf("the directory has changed: %v", all)
	}
}

func TestRecordsOfOtherFormats(t *testing.T) {
	for want, record := range map[error]string{
		stored.ErrNewer:     fmt.Sprintf(`{"format":%d}`, stored.Format+1),
		upgrade.ErrCluster0: `{"status":"active","spec":{"settings":{"SoftBound":0}}}`,
	} {
		c, p := standin.Start(t), natscluster.Subjects(natscluster.DefaultPrefix)
		must.Do(t, natscluster.Setup(t.Context(), c.Conn(), p, 1))
		must.Get(c.Conn().Request("$KV."+p.Bucket()+".topology.words", []byte(record), limit))
		c.Answer(p.HostAPI(host, cluster.VerbJoin), cluster.JoinReply{})
		if err := runRefused(t, t.TempDir(), c.URL()); !errors.Is(err, want) {
			t.Errorf("Run: %v; want %v", err, want)
		}
	}
}
