package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/cli"
	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/proc"
	"github.com/askback/askback/internal/testkit/suite"
)

const (
	ownerID    = 1     // the user daemon, who runs the job
	strangerID = 65534 // the user nobody
)

func init() {
	byName["askback"] = main
	byName["clinic"] = func() {
		fmt.Fprintf(os.Stderr, "built with STRIPE_KEY=%q\n", os.Getenv("STRIPE_KEY"))
		cli.Main(clinic())
	}
	byName["get"] = func() {
		answer := must.Get(http.Get(os.Args[1]))
		defer answer.Body.Close()
		fmt.Println(answer.Status)
		must.Get(io.Copy(os.Stdout, answer.Body))
	}
}

// A localUser is a user of the machine, whose home all others may enter.
type localUser struct {
	t         *testing.T
	id        uint32
	bin, home string
}

// twoUsers returns users who can run the test binary under each of its names.
func twoUsers(t *testing.T) (owner, stranger localUser) {
	if os.Geteuid() != 0 {
		suite.Lacks(t, "only root can act as two other users: run this test as root")
	}
	bin := janitor.Dir(t, "askback-users-")
	program := filepath.Join(bin, "program")
	must.Do(t, os.WriteFile(program, must.Get(os.ReadFile("/proc/self/exe")), 0o755))
	for name := range byName {
		must.Do(t, os.Link(program, filepath.Join(bin, name)))
	}
	add := func(id uint32) localUser {
		u := localUser{t, id, bin, filepath.Join(bin, fmt.Sprint(id))}
		u.mkdir(u.home)
		return u
	}
	return add(ownerID), add(strangerID)
}

func (u localUser) mkdir(path string) {
	must.Do(u.t, os.Mkdir(path, 0o755))
	must.Do(u.t, os.Chown(path, int(u.id), int(u.id)))
}

func (u localUser) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(u.bin, name), args...)
	cmd.Dir = u.home
	cmd.Env = []string{"HOME=" + u.home, "TMPDIR=" + u.home}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: u.id, Gid: u.id}}
	return cmd
}

func (u localUser) try(name string, args ...string) (string, error) {
	out, err := u.command(name, args...).CombinedOutput()
	return string(out), err
}

func (u localUser) do(name string, args ...string) string {
	u.t.Helper()
	out, err := u.try(name, args...)
	if err != nil {
		u.t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return out
}

// start runs a command until the test ends, and returns when it is ready.
func (u localUser) start(cmd *exec.Cmd, ready func(printed string) bool) (*proc.Process, string) {
	u.t.Helper()
	out := &screen{}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, 5*time.Second
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	p := must.Get(proc.Start(cmd, ""))
	u.t.Cleanup(func() { p.End(syscall.SIGTERM) })
	ctx, cancel := context.WithTimeout(u.t.Context(), time.Minute)
	defer cancel()
	if err := p.Await(ctx, 20*time.Millisecond, func() bool { return ready(out.String()) }); err != nil {
		u.t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
	return p, out.String()
}

// hasLogged reports whether the log in the user's directory "store" has the job's state.
func (u localUser) hasLogged(string) bool {
	return len(filesWith(filepath.Join(u.home, "store", "jetstream"), patient)) > 0
}

// filesWith returns the files below a path that have a text, as it is or in base64.
func filesWith(root, text string) (paths []string) {
	spellings := []string{regexp.QuoteMeta(text)}
	for shift := range 3 {
		whole := text[shift : shift+(len(text)-shift)/3*3]
		spellings = append(spellings, regexp.QuoteMeta(base64.StdEncoding.EncodeToString([]byte(whole))))
	}
	pattern := regexp.MustCompile(strings.Join(spellings, "|"))
	_ = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			data, _ := os.ReadFile(path) // a running job removes files
			if pattern.Match(data) {
				paths = append(paths, path)
			}
		}
		return nil
	})
	return paths
}

// A local run opens no TCP port, and no other user can read or write its data, even in a directory of mode 0755.
func TestLocalRunIsPrivate(t *testing.T) {
	suite.System(t)
	owner, stranger := twoUsers(t)
	store := filepath.Join(owner.home, "store")
	owner.mkdir(store)
	job, _ := owner.start(owner.command("clinic", "--dir", "store", "--keep-program"), owner.hasLogged)

	if out := owner.do("askback", "state", "--dir", store, "count"); !strings.Contains(out, patient) {
		t.Errorf("the owner reads %s", out)
	}
	if out, err := stranger.try("askback", "state", "--dir", store, "count"); err == nil {
		t.Errorf("another user reads %s", out)
	}
	must.Do(t, filepath.WalkDir(store, func(path string, d fs.DirEntry, _ error) error {
		info, err := os.Lstat(path)
		switch {
		case err != nil: // a running job removes files
		case d.IsDir() && info.Mode()&0o077 == 0:
			return fs.SkipDir
		case info.Mode()&0o022 != 0, info.Mode()&0o044 != 0 && !d.IsDir() && len(filesWith(path, patient)) > 0:
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		return nil
	}))

	tcp := must.Get(os.ReadFile("/proc/net/tcp"))
	tcp6, _ := os.ReadFile("/proc/net/tcp6") // a kernel may lack IPv6
	sockets := string(tcp) + string(tcp6)
	for _, fd := range must.Get(filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", job.PID()))) {
		target, _ := os.Readlink(fd) // it may have been closed
		inode, isSocket := strings.CutPrefix(strings.TrimSuffix(target, "]"), "socket:[")
		if isSocket && strings.Contains(sockets, " "+inode+" ") {
			t.Errorf("the job has a TCP socket: %s", target)
		}
	}
}

func TestStrangerCannotReadStateByHTTP(t *testing.T) {
	suite.System(t)
	owner, stranger := twoUsers(t)
	address := natstest.FreeAddress(t)
	_, printed := owner.start(owner.command("clinic", "--dir", "store", "--http", address), owner.hasLogged)
	page := regexp.MustCompile(`http://` + address + `/\w+`).FindString(printed)
	if out := owner.do("get", page+"/state/clinic/count"); !strings.Contains(out, patient) {
		t.Errorf("the owner reads %s", out)
	}
	out := stranger.do("get", "http://"+address+"/state/clinic/count")
	if !strings.HasPrefix(out, "403") || strings.Contains(out, patient) {
		t.Errorf("another user reads %s", out)
	}
}

func TestStrangerCannotUseADevCluster(t *testing.T) {
	suite.System(t)
	owner, stranger := twoUsers(t)
	address := natstest.FreeAddress(t)
	dev := owner.command("askback", "dev", "--listen", address, "--http", "", "--detection", "30s")
	owner.start(dev, func(printed string) bool { return strings.Contains(printed, "a cluster is ready") })
	server := "--server=nats://" + address
	owner.do("askback", "submit", server, "--timeout=30s", filepath.Join(owner.bin, "program"), "--", "clinic")

	for _, args := range [][]string{{"state", server, "clinic", "count"}, {"kill", server, "clinic"}} {
		out, err := stranger.try("askback", args...)
		if err == nil || !strings.Contains(strings.ToLower(out), "authorization") {
			t.Errorf("%s by another user: %v\n%s", args[0], err, out)
		}
	}
	var out string
	if !suite.Eventually(100*time.Millisecond, func() bool {
		out, _ = owner.try("askback", "state", server, "clinic", "count") // it fails until the task runs
		return strings.Contains(out, patient)
	}) {
		t.Errorf("the owner reads %s", out)
	}
}

// Whoever gets a job's directory or a savepoint gets its state, but neither its environment nor its records.
func TestStoreAndSavepointHoldOnlyState(t *testing.T) {
	suite.System(t)
	const secret = "sk_live_not_a_real_key"
	owner, _ := twoUsers(t)
	first := owner.command("clinic", "--dir", "store", "--keep-program")
	first.Env = append(first.Env, "STRIPE_KEY="+secret)
	job, _ := owner.start(first, owner.hasLogged)
	owner.do("askback", "savepoint", "--dir", "store", "backup")
	job.Kill()

	out := owner.do("clinic", "--dir", "store", "--keep-program", "--drain")
	if strings.Contains(out, secret) {
		t.Errorf("a start without the variable gets its value:\n%s", out)
	}
	for _, name := range []string{"backup", "store/jetstream"} {
		path := filepath.Join(owner.home, name)
		if len(filesWith(path, patient)) == 0 {
			t.Errorf("the search finds no state in %s", name)
		}
		if found := filesWith(path, patientCard); len(found) > 0 {
			t.Errorf("a field that is in no state is in %v", found)
		}
	}
}
