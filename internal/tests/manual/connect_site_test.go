package manual_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// A connectSite is the directory in which a reader follows a page of docs/connect.
type connectSite struct {
	t      *testing.T
	dir    string
	env    []string            // all of it: no proxy and no server of this machine is inherited
	blocks map[string][]string // of the page, by language
}

func newConnectSite(t *testing.T, page string) *connectSite {
	s := &connectSite{t: t, dir: t.TempDir(), blocks: map[string][]string{}}
	s.env = []string{"PATH=" + os.Getenv("PATH"), "TMPDIR=" + t.TempDir()}
	for _, b := range blocks(connectPage(t, page)) {
		s.blocks[b.language] = append(s.blocks[b.language], b.text)
	}
	for name := range connectPrograms {
		must.Do(t, os.Symlink(must.Get(os.Executable()), filepath.Join(s.dir, name)))
	}
	return s
}

func connectPage(t *testing.T, name string) string {
	return read(t, filepath.Join(root, "docs", "connect", name+".md"))
}

// script returns the first shell block of the page that has a text.
func (s *connectSite) script(with string) string {
	for _, block := range s.blocks["sh"] {
		if strings.Contains(block, with) {
			return block
		}
	}
	s.t.Fatalf("the page has no script with %q", with)
	return ""
}

func (s *connectSite) write(name, text string) {
	path := filepath.Join(s.dir, name)
	must.Do(s.t, os.MkdirAll(filepath.Dir(path), 0o777))
	must.Do(s.t, os.WriteFile(path, []byte(text), 0o666))
}

// cat returns the content of the files that match a pattern.
func (s *connectSite) cat(pattern string) (text string) {
	for _, file := range glob(s.t, s.dir, pattern) {
		text += read(s.t, file)
	}
	return text
}

// start starts a script. A program of the page takes the shell's place, and so gets its signals.
// The function stop sends one, unless it is nil, and returns the exit status and all output.
func (s *connectSite) start(script string) (stop func(os.Signal) (int, string)) {
	var out strings.Builder
	cmd := exec.Command("sh", "-ec", strings.ReplaceAll("\n"+script, "\n./", "\nexec ./"))
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = s.dir, s.env, &out, &out
	must.Get(cmd.StdinPipe()) // Wait closes it
	must.Do(s.t, cmd.Start())
	stop = func(signal os.Signal) (int, string) {
		if signal != nil {
			_ = cmd.Process.Signal(signal)
		}
		_ = cmd.Wait()
		return cmd.ProcessState.ExitCode(), out.String()
	}
	s.t.Cleanup(func() {
		if _, out := stop(os.Kill); s.t.Failed() || strings.Contains(out, "Violation") {
			s.t.Errorf("%s\n%s", script, out)
		}
	})
	return stop
}

// run runs a script, which must end with this status and print this text.
func (s *connectSite) run(script string, status int, text string) {
	s.t.Helper()
	if got, out := s.start(script)(nil); got != status || !strings.Contains(out, text) {
		s.t.Fatalf("exit status %d, want %d and %q", got, status, text)
	}
}

func (s *connectSite) until(what string, done func() bool) {
	s.t.Helper()
	for end := time.Now().Add(time.Minute); !done(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("waited in vain until %s", what)
		}
	}
}

// nats starts a server. NATS_URL names a user with the page's permissions, and the returned
// connection has all.
func (s *connectSite) nats() (*nats.Conn, natsjs.JetStream) {
	s.write("nats.conf", fmt.Sprintf(`listen: "127.0.0.1:-1"
		jetstream { store_dir: %q }
		authorization { users: [{user: admin, password: admin}, {user: app, password: app, %s}] }`,
		s.t.TempDir(), s.blocks["conf"][0]))
	server := natstest.Configured(s.t, filepath.Join(s.dir, "nats.conf"))
	natstest.Ready(s.t, server)
	s.env = append(s.env, "NATS_URL=nats://app:app@"+server.Addr().String())
	nc := must.Get(nats.Connect("nats://admin:admin@" + server.Addr().String()))
	s.t.Cleanup(nc.Close)
	return nc, must.Get(natsjs.New(nc))
}
