// Package pgtest starts a real PostgreSQL for a test: a cluster of its own, in a temporary directory, on a Unix
// socket, which may be killed and started again.
//
//	pg := pgtest.Start(t)
//	db, err := sql.Open("pgx", pg.DSN())
//	…
//	pg.Kill()  // as kill -9 does
//	pg.Again()
//
// It is for system tests (package suite). It needs initdb and postgres, from the PATH or from where
// Debian's package postgresql puts them. Since PostgreSQL refuses to run as root, root runs it as
// the user postgres or nobody. StartNewest needs PostgreSQL 18 too.
package pgtest

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/proc"
	"github.com/askback/askback/internal/testkit/suite"
)

// A Server is a PostgreSQL that a test has started.
type Server struct {
	t        testing.TB
	bin      string
	dir      string
	as       *syscall.Credential // nil: our own user
	postgres *proc.Process
	settings []string
}

// Start makes a cluster and runs it until the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	return start(t, find(), (*Server).initdb)
}

// StartLogical is Start with wal_level=logical, and further settings such as "wal_sender_timeout=1s".
func StartLogical(t testing.TB, settings ...string) *Server {
	t.Helper()
	return startLogical(t, find(), settings)
}

func startLogical(t testing.TB, bin string, settings []string) *Server {
	t.Helper()
	return start(t, bin, func(s *Server) {
		s.settings = append([]string{"wal_level=logical"}, settings...)
		s.initdb()
	})
}

// Copy runs a second server with the data that this one has now, as a replica does that is promoted later.
func (s *Server) Copy() *Server {
	s.t.Helper()
	return start(s.t, s.bin, func(to *Server) {
		to.run(nil, s.bin+"/pg_basebackup", "-d", s.DSN(), "-D", to.data(), "--checkpoint=fast", "--no-sync", "--no-manifest")
	})
}

// Freeze restarts the server and keeps its files, as the snapshot of a disk does. Restore puts them back.
func (s *Server) Freeze() (restore func()) {
	s.t.Helper()
	s.Shutdown()
	files := s.run(nil, "tar", "-cf", "-", "data")
	s.Again()
	return func() {
		s.Stop()
		must.Do(s.t, os.RemoveAll(s.data()))
		s.run(files, "tar", "-xpf", "-")
		s.Again()
	}
}

func start(t testing.TB, bin string, fill func(*Server)) *Server {
	t.Helper()
	suite.Uses(t, "PostgreSQL")
	s := &Server{t: t, bin: bin}
	if s.bin == "" {
		suite.Lacks(t, "there is no PostgreSQL (initdb, postgres) on this machine: install Debian's package postgresql")
	}
	s.dir = janitor.Dir(t, "askback-pg-")
	if os.Getuid() == 0 {
		s.as = other(t)
	}
	s.Own(s.dir)
	fill(s)
	janitor.After(t, stop, s.pidFile())
	s.Again()
	t.Cleanup(s.Stop)
	return s
}

// stop is the script that ends the server whose process id is in the file $1, if there is one.
// After SIGQUIT it ends its sessions and frees its shared memory, which SIGKILL would leave.
const stop = `[ ! -e "$1" ] || kill -QUIT "$(cat "$1")"`

// empty holds the files of an empty cluster. To write them takes a tenth of the time of initdb.
var empty struct {
	sync.Mutex
	archives map[string][]byte // by the directory of the programs
}

// initdb makes an empty cluster. Only the first call of a process runs the program of that name.
func (s *Server) initdb() {
	s.t.Helper()
	empty.Lock()
	defer empty.Unlock()
	if empty.archives[s.bin] != nil {
		s.run(empty.archives[s.bin], "tar", "-xpf", "-")
		return
	}
	s.run(nil, s.bin+"/initdb", "-D", s.data(), "-U", "askback", "-A", "trust", "-E", "UTF8", "--wal-segsize=1", "--no-sync", "--no-instructions")
	if empty.archives == nil {
		empty.archives = map[string][]byte{}
	}
	empty.archives[s.bin] = s.run(nil, "tar", "-cf", "-", "data")
}

// run runs a program as the server's user in its directory, and returns what it prints.
func (s *Server) run(input []byte, program string, args ...string) []byte {
	s.t.Helper()
	var said bytes.Buffer
	cmd := s.command(program, args...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &said
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("pgtest: %s: %v\n%s", program, err, &said)
	}
	return out
}

// Program returns the path of one of PostgreSQL's programs, such as pgbench.
func (s *Server) Program(name string) string { return filepath.Join(s.bin, name) }

// DSN returns its connection string.
func (s *Server) DSN() string { return dsn(s.dir) }

// DSNOr returns a connection string that leads to the other server while this one is away.
func (s *Server) DSNOr(other *Server) string { return dsn(s.dir + "," + other.dir) }

func dsn(host string) string {
	return fmt.Sprintf("host=%s port=%d user=askback dbname=postgres sslmode=disable", host, port)
}

// port is part of the socket's name only.
const port = 5432

// Kill kills the server and its sessions, as kill -9 does. Killing a dead one is allowed. Not each session
// would end by itself: one that makes a replication slot waits for ever, and no new server starts beside it.
func (s *Server) Kill() { s.postgres.KillWithChildren() }

// Stop ends the server at once, and returns when its sessions have ended too.
func (s *Server) Stop() { s.postgres.End(syscall.SIGQUIT) }

// Shutdown ends the server as pg_ctl stop does: it waits for its replication connections.
func (s *Server) Shutdown() { s.postgres.End(syscall.SIGINT) }

// Again starts the server after Kill, and returns when it takes statements.
func (s *Server) Again() {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var said bytes.Buffer
	for ctx.Err() == nil { // sessions of the killed server keep a new one from starting for a moment
		said.Reset()
		// A killed process loses nothing of what the kernel has; only power cuts ask for fsync.
		cmd := s.command(s.bin+"/postgres", "-D", s.data(), "-k", s.dir, "-p", strconv.Itoa(port),
			"-c", "listen_addresses=", "-c", "fsync=off", "-c", "max_connections=50", "-c", "shared_buffers=16MB",
			"-c", "dynamic_shared_memory_type=mmap") // in its directory: a killed server leaves them behind
		for _, setting := range s.settings {
			cmd.Args = append(cmd.Args, "-c", setting)
		}
		cmd.Stderr, cmd.WaitDelay = &said, time.Second // its sessions may hold stderr for a moment longer
		p, err := proc.Start(cmd, s.pidFile())
		must.Do(s.t, err)
		if s.postgres = p; p.Await(ctx, 10*time.Millisecond, s.ready) == nil {
			return
		}
	}
	suite.OutOfTime(s.t, "postgres does not start:\n%s", &said)
}

// ready reads the server's status as pg_ctl does. Its socket is there earlier, and refuses clients.
func (s *Server) ready() bool {
	text, _ := os.ReadFile(filepath.Join(s.data(), "postmaster.pid"))
	lines := strings.Split(string(text), "\n")
	return len(lines) > 7 && lines[0] == strconv.Itoa(s.postgres.PID()) && strings.TrimSpace(lines[7]) == "ready"
}

func (s *Server) data() string { return filepath.Join(s.dir, "data") }

func (s *Server) pidFile() string { return filepath.Join(s.dir, "pid") }

func (s *Server) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = s.dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.as}
	return cmd
}

// find returns the directory with initdb and postgres, "" if there is none.
func find() string {
	if path, err := exec.LookPath("initdb"); err == nil {
		if path, err = filepath.EvalSymlinks(path); err == nil {
			return filepath.Dir(path)
		}
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is right
	if len(found) == 0 {
		return ""
	}
	return filepath.Dir(found[len(found)-1])
}

// other returns the user as which root runs PostgreSQL.
func other(t testing.TB) *syscall.Credential {
	t.Helper()
	for _, name := range []string{"postgres", "nobody"} {
		if u, err := user.Lookup(name); err == nil {
			uid, err1 := strconv.ParseUint(u.Uid, 10, 32)
			gid, err2 := strconv.ParseUint(u.Gid, 10, 32)
			if err1 == nil && err2 == nil {
				return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
			}
		}
	}
	t.Fatal("pgtest: root cannot run PostgreSQL, and there is neither a user postgres nor nobody")
	return nil
}

// Own gives a directory to the user as which PostgreSQL runs, for a tablespace.
func (s *Server) Own(dir string) {
	s.t.Helper()
	if s.as != nil {
		must.Do(s.t, os.Chown(dir, int(s.as.Uid), int(s.as.Gid)))
	}
}
