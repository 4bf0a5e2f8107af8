package pgtest

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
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
	must.Do(s.t, cmd.Start())
	end := func() {
		_ = cmd.Process.Kill() // it fails only if the process has ended
		_ = os.Remove(pid)
		_ = cmd.Wait()
	}
	s.t.Cleanup(end)
	must.Do(s.t, os.WriteFile(pid, []byte(strconv.Itoa(cmd.Process.Pid)), 0o600))
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		if conn, err := net.Dial("unix", filepath.Join(dir, fmt.Sprint(".s.PGSQL.", port))); err == nil {
			must.Do(s.t, conn.Close())
			return dsn(dir)
		}
		if time.Now().After(deadline) {
			end()
			suite.OutOfTime(s.t, "pgbouncer does not start:\n%s", said.Bytes())
		}
	}
}
