package bench

import (
	"cmp"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver
)

// A database is a PostgreSQL that lasts as long as its trial.
type database struct {
	*sql.DB
	t        *trial
	port     int
	password string        // other users of the machine can reach the port
	limit    time.Duration // of reaches
}

const databaseUser = "askback"

// serve is the script that runs a server until its standard input ends.
const serve = `exec 3<&0; { read -r _ <&3; kill -QUIT $$; } >/dev/null 2>&1 & exec "$@"`

// startPostgres starts a new server on loopback. It is as durable as by default.
func (t *trial) startPostgres() database {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is right
	if path, err := exec.LookPath("initdb"); err == nil {
		path, _ = filepath.EvalSymlinks(path) // it exists
		found = append(found, path)
	}
	t.expect(len(found) > 0, "there is no initdb: install PostgreSQL (Debian: apt-get install postgresql), or choose --only cost")
	initdb, dir, db := found[len(found)-1], filepath.Join(t.dir, "postgres"), database{t: t, password: rand.Text()}
	t.check(cmp.Or(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "password"), []byte(db.password), 0o644)))
	var as *syscall.Credential
	if os.Getuid() == 0 { // PostgreSQL refuses root
		nobody, err := user.Lookup("nobody")
		t.check(err)
		uid, _ := strconv.Atoi(nobody.Uid) // they are numbers on Unix
		gid, _ := strconv.Atoi(nobody.Gid)
		as = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		t.check(os.Chown(dir, uid, gid))
	}
	in := func(cmd *exec.Cmd) *exec.Cmd {
		cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Credential: as}
		return cmd
	}
	said, err := in(exec.Command(initdb, "-D", "data", "-U", databaseUser, "-A", "scram-sha-256", "--pwfile", "password", "-E", "UTF8", "--no-locale", "--no-sync")).CombinedOutput()
	t.expect(as == nil || !errors.Is(err, os.ErrPermission), "the user nobody cannot run %s in %s: set TMPDIR to a directory that all can enter", initdb, dir)
	t.expect(err == nil, "initdb: %v: %s", err, said)

	free, err := net.Listen("tcp", "127.0.0.1:0")
	t.check(err)
	db.port = free.Addr().(*net.TCPAddr).Port
	t.check(free.Close())
	t.start(in(exec.Command("sh", "-c", serve, "sh", filepath.Join(filepath.Dir(initdb), "postgres"), "-D", "data", "-p", strconv.Itoa(db.port),
		"--listen_addresses=127.0.0.1", "--unix_socket_directories=", "--wal_level=logical", "--track_commit_timestamp=on",
		"--shared_buffers=256MB", "--max_wal_size=4GB", "--checkpoint_timeout=1h", "--wal_sender_timeout=0", "--jit=off")), nil)
	db.DB, err = sql.Open("pgx", db.dsn()+" password="+db.password)
	t.check(err)
	t.cleanups.add(db.Close)
	db.SetMaxIdleConns(2 * writers)
	t.await("PostgreSQL to start", func() bool { return db.PingContext(t.ctx) == nil })
	return db
}

// dsn returns the connection string without the password, which children find in PGPASSWORD.
func (db database) dsn() string {
	return fmt.Sprintf("host=127.0.0.1 port=%d user=%s dbname=postgres sslmode=disable", db.port, databaseUser)
}

// client is trial.start for a child that logs in.
func (db database) client(cmd *exec.Cmd, err error) child {
	db.t.check(err)
	cmd.Env = append(cmd.Environ(), "PGPASSWORD="+db.password)
	return db.t.start(cmd, nil)
}

func (db database) do(statement string, args ...any) {
	_, err := db.ExecContext(db.t.ctx, statement, args...)
	db.t.check(err)
}

// each runs a query, and calls f after it has read each row into places.
func (db database) each(query string, f func(), places ...any) {
	rows, err := db.QueryContext(db.t.ctx, query)
	db.t.check(err)
	defer rows.Close()
	for ; rows.Next(); f() {
		db.t.check(rows.Scan(places...))
	}
	db.t.check(rows.Err())
}

// get reads the one row of a query into places.
func (db database) get(query string, places ...any) { db.each(query, func() {}, places...) }

// holdLog stops the server's processes that send the log, so that a backlog grows in the slots while
// the job stays up and warm.
func (db database) holdLog() (release func()) {
	var pid int
	var senders []*os.Process
	db.each("SELECT active_pid FROM pg_replication_slots WHERE active", func() {
		p, err := os.FindProcess(pid)
		db.t.check(err)
		db.t.cleanups.add(func() error { _ = p.Signal(syscall.SIGCONT); return nil }) // it may have ended
		db.t.check(p.Signal(syscall.SIGSTOP))
		senders = append(senders, p)
	}, &pid)
	return func() {
		for _, p := range senders {
			db.t.check(p.Signal(syscall.SIGCONT))
		}
	}
}
