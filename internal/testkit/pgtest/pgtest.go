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
// the user postgres or nobody.
package pgtest

import (
	"bytes"
	"fmt"
	"io/fs"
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
	"github.com/askback/askback/internal/testkit/suite"
)

// A Server is a PostgreSQL that a test has started.
type Server struct {
	t      testing.TB
	bin    string
	dir    string
	as     *syscall.Credential // nil: our own user
	said   bytes.Buffer
	cmd    *exec.Cmd
	exited chan struct{}
}

// Start makes a cluster and runs it until the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	return start(t, (*Server).initdb)
}

// Copy runs a second server with the data that this one has now, as a replica does that is promoted later.
func (s *Server) Copy() *Server {
	s.t.Helper()
	return start(s.t, func(to *Server) {
		backup := to.command("pg_basebackup", "-d", s.DSN(), "-D", to.data(), "--checkpoint=fast", "--no-sync", "--no-manifest")
		if out, err := backup.CombinedOutput(); err != nil {
			s.t.Fatalf("pgtest: pg_basebackup: %v\n%s", err, out)
		}
	})
}

func start(t testing.TB, fill func(*Server)) *Server {
	t.Helper()
	suite.Uses(t, "PostgreSQL")
	s := &Server{t: t, bin: find()}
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
	files []file // directories before their content
}

type file struct {
	name string
	dir  bool
	data []byte
}

// initdb makes an empty cluster. Only the first call of a process runs the program of that name.
func (s *Server) initdb() {
	s.t.Helper()
	empty.Lock()
	defer empty.Unlock()
	for _, f := range empty.files {
		path := filepath.Join(s.data(), f.name)
		if f.dir {
			must.Do(s.t, os.Mkdir(path, 0o700))
		} else {
			must.Do(s.t, os.WriteFile(path, f.data, 0o600))
		}
		s.Own(path)
	}
	if empty.files != nil {
		return
	}
	init := s.command("initdb", "-D", s.data(), "-U", "askback", "-A", "trust", "-E", "UTF8", "--wal-segsize=1", "--no-sync", "--no-instructions")
	if out, err := init.CombinedOutput(); err != nil {
		s.t.Fatalf("pgtest: initdb: %v\n%s", err, out)
	}
	var files []file
	must.Do(s.t, fs.WalkDir(os.DirFS(s.data()), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f := file{name: name, dir: d.IsDir()}
		if !f.dir {
			f.data, err = os.ReadFile(filepath.Join(s.data(), name))
		}
		files = append(files, f)
		return err
	}))
	empty.files = files
}

// DSN returns its connection string.
func (s *Server) DSN() string { return dsn(s.dir) }

// DSNOr returns a connection string that leads to the other server while this one is away.
func (s *Server) DSNOr(other *Server) string { return dsn(s.dir + "," + other.dir) }

func dsn(host string) string {
	return fmt.Sprintf("host=%s port=%d user=askback dbname=postgres sslmode=disable", host, port)
}

// port is part of the socket's name only.
const port = 5432

// Kill kills the server, as kill -9 does. Its sessions notice and end by themselves. Killing a dead one is allowed.
func (s *Server) Kill() { s.end(syscall.SIGKILL) }

// Stop ends the server at once, and returns when its sessions have ended too.
func (s *Server) Stop() { s.end(syscall.SIGQUIT) }

func (s *Server) end(by syscall.Signal) {
	if s.cmd != nil {
		_ = s.cmd.Process.Signal(by) // it fails only if the process has ended
		_ = os.Remove(s.pidFile())
		<-s.exited
		s.cmd = nil
	}
}

// Again starts the server after Kill, and returns when it takes statements.
func (s *Server) Again() {
	s.t.Helper()
	s.run()
	for deadline := time.Now().Add(time.Minute); !s.ready(); {
		ended := s.ended(10 * time.Millisecond)
		if time.Now().After(deadline) {
			s.Kill()
			suite.OutOfTime(s.t, "postgres does not start:\n%s", s.said.Bytes())
		}
		if ended { // sessions of the killed server keep a new one from starting for a moment
			s.run()
		}
	}
}

// ready reads the server's status as pg_ctl does. Its socket is there earlier, and refuses clients.
func (s *Server) ready() bool {
	text, _ := os.ReadFile(filepath.Join(s.data(), "postmaster.pid"))
	lines := strings.Split(string(text), "\n")
	return len(lines) > 7 && lines[0] == strconv.Itoa(s.cmd.Process.Pid) && strings.TrimSpace(lines[7]) == "ready"
}

func (s *Server) run() {
	s.said.Reset()
	// A killed process loses nothing of what the kernel has; only power cuts ask for fsync.
	s.cmd = s.command("postgres", "-D", s.data(), "-k", s.dir, "-p", strconv.Itoa(port),
		"-c", "listen_addresses=", "-c", "fsync=off", "-c", "max_connections=50", "-c", "shared_buffers=16MB",
		"-c", "dynamic_shared_memory_type=mmap") // in its directory: a killed server leaves them behind
	s.cmd.Stderr = &s.said
	must.Do(s.t, s.cmd.Start())
	exited := make(chan struct{})
	go func(cmd *exec.Cmd) {
		_ = cmd.Wait() // it was killed, or has printed the reason on stderr
		close(exited)
	}(s.cmd)
	s.exited = exited
	must.Do(s.t, os.WriteFile(s.pidFile(), []byte(strconv.Itoa(s.cmd.Process.Pid)), 0o600))
}

// ended waits for the process to end, for a while.
func (s *Server) ended(wait time.Duration) bool {
	select {
	case <-s.exited:
		return true
	case <-time.After(wait):
		return false
	}
}

func (s *Server) data() string { return filepath.Join(s.dir, "data") }

func (s *Server) pidFile() string { return filepath.Join(s.dir, "pid") }

func (s *Server) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(s.bin, name), args...)
	cmd.Dir, cmd.WaitDelay = s.dir, time.Second // its sessions may hold stderr for a moment longer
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
