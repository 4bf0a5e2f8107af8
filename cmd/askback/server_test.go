package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/goleak"

	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/metrics/metricstest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/localkey"
)

// A screen holds the output so far of a command that still runs.
type screen struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *screen) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

// begin runs a command that goes on until stop, which returns its error. It is begun when it has printed ready.
func begin(t *testing.T, ready string, args ...string) (out *screen, stop func() error) {
	t.Helper()
	out, wrong := &screen{}, &screen{}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	c := root()
	c.SetArgs(args)
	c.SetOut(out)
	c.SetErr(wrong)
	go func() { ended <- c.ExecuteContext(ctx) }()
	stop = sync.OnceValue(func() error { cancel(); return <-ended })
	t.Cleanup(func() { _ = stop() })
	for deadline := time.Now().Add(30 * time.Second); !strings.Contains(out.String(), ready); time.Sleep(10 * time.Millisecond) {
		select {
		case err := <-ended:
			ended <- err
			t.Fatalf("%v ended: %v\n%s%s", args, err, out, wrong)
		default:
		}
		if time.Now().After(deadline) {
			t.Fatalf("%v does not print %q:\n%s%s", args, ready, out, wrong)
		}
	}
	return out, stop
}

// address returns the URL that a command has printed.
func address(t *testing.T, out *screen) string {
	t.Helper()
	for word := range strings.FieldsSeq(out.String()) {
		if strings.HasPrefix(word, "nats://") {
			return strings.TrimRight(word, ",")
		}
	}
	t.Fatalf("no address is in %s", out)
	return ""
}

// The development server has JetStream, keeps its store in the given directory, and ends cleanly.
func TestServer(t *testing.T) {
	ignore := goleak.IgnoreCurrent()
	dir := t.TempDir()
	out, stop := begin(t, "NATS with JetStream", "server", "--listen", "127.0.0.1:0", "--dir", dir)
	nc, err := nats.Connect(address(t, out), localkey.Auto)
	if err != nil {
		t.Fatal(err)
	}
	if err := natscluster.Setup(t.Context(), nc, natscluster.DefaultPrefix, 1); err != nil {
		t.Error(err)
	}
	nc.Close()
	if err := stop(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "jetstream")); err != nil {
		t.Error("the store is not kept:", err)
	}
	goleak.VerifyNone(t, ignore)
}

// With --http a server says whether it is ready, and how full its store is.
func TestServerHTTP(t *testing.T) {
	file := filepath.Join(t.TempDir(), "nats.conf")
	if err := os.WriteFile(file, []byte("server_name: here\nlisten: \"127.0.0.1:-1\"\njetstream { store_dir: \""+t.TempDir()+"\", max_file: 9000000 }\nlog_file: \""+file+".log\""), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"--listen", "127.0.0.1:0"}, {"--config", file}} {
		at := fmt.Sprintf("127.0.0.1:%d", natstest.FreePort(t))
		_, stop := begin(t, "NATS ", append([]string{"server", "--http", at}, args...)...)
		r, err := http.Get("http://" + at + "/readyz")
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(r.Body)
		_ = r.Body.Close()
		if r.StatusCode != http.StatusOK || !strings.Contains(string(body), `"ready":true`) {
			t.Errorf("%v: status %d, %s", args, r.StatusCode, body)
		}
		s := metricstest.Get(t, "http://"+at+"/metrics")
		if s["askback_ready"] != 1 || s["askback_server_store_limit_bytes"] < 9e6 {
			t.Errorf("%v: ready %v, room of %v bytes", args, s["askback_ready"], s["askback_server_store_limit_bytes"])
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	}
}

// Each line of a server's log has its time, also after SIGHUP, unless the configuration says otherwise.
func TestServerLogsTime(t *testing.T) {
	stamp := regexp.MustCompile(`\d{4}/\d\d/\d\d \d\d:\d\d:\d\d\.\d{6} `)
	for more, want := range map[string]bool{"": true, "logtime: false": false} {
		dir := t.TempDir()
		file, log := filepath.Join(dir, "nats.conf"), filepath.Join(dir, "log")
		must.Do(t, os.WriteFile(file, fmt.Appendf(nil, "listen: 127.0.0.1:-1\njetstream { store_dir: %q }\nlog_file: %q\n%s", dir, log, more), 0o600))
		c := &configured{config: file}
		must.Do(t, c.start())
		err := c.reload()
		c.end()
		if text := read(t, log); err != nil || !strings.Contains(text, "Reloaded server configuration") {
			t.Fatalf("%v\n%s", err, text)
		}
		for line := range strings.Lines(read(t, log)) {
			if stamp.MatchString(line) != want {
				t.Fatalf("with %q a line is %q", more, line)
			}
		}
	}
	var story strings.Builder
	if storeStory(&story)(nil); !stamp.MatchString(story.String()) {
		t.Errorf("a line about the store is %q", &story)
	}
}

// With a configuration file it is the server of that file, and not open to strangers.
func TestServerConfigured(t *testing.T) {
	dir := t.TempDir()
	file := func(text string) string {
		name := filepath.Join(dir, "nats.conf")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	out, stop := begin(t, "NATS server here", "server", "--config", file("server_name: here\nlisten: \"127.0.0.1:-1\"\njetstream { store_dir: \""+dir+"\" }\nlog_file: \""+dir+"/log\""))
	if err := stop(); err != nil || !strings.Contains(out.String(), "127.0.0.1:") {
		t.Error(err, out)
	}
	keys := filepath.Join(dir, "keys")
	if _, _, err := compared(t.Context(), "auth", "init", keys, "--supervisors", "a"); err != nil {
		t.Fatal(err)
	}
	secure := "authorization { user: me, password: secret }\n" +
		"tls { cert_file: \"" + keys + "/server-1.pem\", key_file: \"" + keys + "/server-1.key\" }\n"
	for _, c := range []struct{ text, want string }{
		{"listen: \"127.0.0.1:-1\"", "JetStream is off"},
		{"jetstream {}\nlisten: \"0.0.0.0:-1\"", "TLS and authorization"},
		{"jetstream {}\nlisten: \"0.0.0.0:-1\"\nauthorization { user: me, password: secret }", "TLS and authorization"},
		{"jetstream {}\nlisten: \"127.0.0.1:-1\"\ncluster { name: c, listen: \"0.0.0.0:-1\" }", "without TLS"},
		{"jetstream {}\nlisten: \"127.0.0.1:-1\"\nwebsocket { port: -1, no_tls: true }", "websocket clients reach it on 0.0.0.0"},
		{"jetstream {}\nlisten: \"127.0.0.1:-1\"\nserver_name: a\nmqtt { port: -1 }", "MQTT clients reach it on 0.0.0.0"},
		{"jetstream {}\nlisten: \"127.0.0.1:-1\"\nleafnodes { port: -1 }", "leaf nodes reach it on 0.0.0.0"},
		{"jetstream {}\nlisten: \"127.0.0.1:-1\"\ngateway { name: a, port: -1 }", "gateways reach it on 0.0.0.0"},
		{"jetstream {}\nlisten: \"0.0.0.0:-1\"\n" + secure + "http: \"0.0.0.0:-1\"", "monitoring on 0.0.0.0"},
		{"jetstream {}\nlisten: \"0.0.0.0:-1\"\n" + secure + "http_port: 8222", "monitoring on"},
		{"jetstream {}\nlisten: \"0.0.0.0:-1\"\n" + secure + "prof_port: 6000", "prof_port"},
		{"jetstream {}\nlisten: \"0.0.0.0:-1\"\n" + secure + "websocket { port: -1, no_tls: true }", "websocket"},
		{"jetstream {", "configuration"},
	} {
		_, _, err := compared(t.Context(), "server", "--config", file(c.text))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want something with %q", c.text, err, c.want)
		}
	}
	for _, c := range []struct{ args, want string }{
		{"--listen 0.0.0.0:4222", "askback auth init"},
		{"--listen example.org:4222", "askback auth init"},
		{"--listen nowhere", "host:port"},
		{"--config x --listen 127.0.0.1:0", "--config"},
	} {
		if _, _, err := compared(t.Context(), append([]string{"server"}, strings.Fields(c.args)...)...); exitStatus(err) != exitUsage || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want something with %q", c.args, err, c.want)
		}
	}
}

// A file that has been changed so that strangers could use the server does not come into force with SIGHUP.
func TestServerReload(t *testing.T) {
	dir := t.TempDir()
	config, log := filepath.Join(dir, "nats.conf"), filepath.Join(dir, "log")
	text := "server_name: here\nlisten: \"127.0.0.1:-1\"\nmax_payload: 1000000\njetstream { store_dir: \"" + dir + "\" }\nlog_file: \"" + log + "\"\n"
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(text)
	_, stop := begin(t, "NATS server here", "server", "--config", config)
	defer func() {
		if err := stop(); err != nil {
			t.Error(err)
		}
	}()
	logged := func(want string) {
		t.Helper()
		for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(10 * time.Millisecond) {
			if got, _ := os.ReadFile(log); strings.Contains(string(got), want) {
				return
			} else if time.Now().After(deadline) {
				t.Fatalf("%q is not in the log:\n%s", want, got)
			}
		}
	}
	hup := func() {
		t.Helper()
		if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
	}
	write(strings.ReplaceAll(text, "127.0.0.1", "0.0.0.0"))
	hup()
	logged("the changes are not in force: " + config)
	write(strings.ReplaceAll(text, "1000000", "2000000"))
	hup()
	logged("Reloaded server configuration")
}
