package pgtest

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/proc"
	"github.com/askback/askback/internal/testkit/suite"
)

// Bouncer starts a PgBouncer in transaction mode before the server, until the test ends, and returns its connection string.
// Its clients share so many sessions, which take turns. It needs Debian's package pgbouncer.
func (s *Server) Bouncer(sessions int) string {
	s.t.Helper()
	bin, err := exec.LookPath("pgbouncer")
	if err != nil {
		bin, err = exec.LookPath("/usr/sbin/pgbouncer")
	}
	if err != nil {
		suite.Lacks(s.t, "there is no PgBouncer on this machine: install Debian's package pgbouncer")
	}
	dir := janitor.Dir(s.t, "askback-bouncer-")
	s.Own(dir)
	ini, pid := filepath.Join(dir, "pgbouncer.ini"), filepath.Join(dir, "pid")
	must.Do(s.t, os.WriteFile(ini, fmt.Appendf(nil, `[databases]
postgres = host=%s port=%d user=askback
[pgbouncer]
listen_port = %[2]d
unix_socket_dir = %s
auth_type = any
pool_mode = transaction
default_pool_size = %d
server_round_robin = 1
`, s.dir, port, dir, sessions), 0o644))

	var said bytes.Buffer
	cmd := exec.Command(bin, ini)
	cmd.Dir, cmd.Stderr, cmd.SysProcAttr = dir, &said, &syscall.SysProcAttr{Credential: s.as}
	janitor.After(s.t, `[ ! -e "$1" ] || kill -KILL "$(cat "$1")"`, pid)
	p, err := proc.Start(cmd, pid)
	must.Do(s.t, err)
	s.t.Cleanup(p.Kill)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if p.Await(ctx, 10*time.Millisecond, func() bool {
		conn, err := net.Dial("unix", filepath.Join(dir, fmt.Sprint(".s.PGSQL.", port)))
		return err == nil && conn.Close() == nil
	}) != nil {
		suite.OutOfTime(s.t, "pgbouncer does not start:\n%s", &said)
	}
	return dsn(dir)
}
