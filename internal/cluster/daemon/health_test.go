package daemon_test

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/artefact"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// A daemonHealth is the answer of nimbus or supervisor.
type daemonHealth struct {
	status     int
	Ready      bool
	Reason     string
	Leader     string
	Topologies []struct{ Name, Shortage string }
}

// A probed is a program that runs with --http.
type probed struct {
	*testing.T
	address, bare string // of --http and --probes
}

// probe runs a program until the test ends.
func probe(t *testing.T, c *cobra.Command, args ...string) *probed {
	t.Helper()
	p := &probed{t, natstest.FreeAddress(t), natstest.FreeAddress(t)}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		ended <- run(ctx, c, append(args, "--http", p.address, "--probes", p.bare, "--log-level", "error")...)
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("%s: %v", c.Name(), err)
		}
		if _, err := http.Get("http://" + p.address + "/livez"); err == nil {
			t.Errorf("%s has ended, and answers", c.Name())
		}
	})
	return p
}

func (p *probed) ask() (h daemonHealth) {
	r, err := http.Get("http://" + p.address + "/readyz")
	if err != nil {
		return h
	}
	defer func() { _ = r.Body.Close() }()
	if err := json.NewDecoder(r.Body).Decode(&h); err != nil {
		p.Error(err)
	}
	h.status = r.StatusCode
	return h
}

// askBare returns the answer at the address of --probes.
func (p *probed) askBare() daemonHealth { return (&probed{T: p.T, address: p.bare}).ask() }

// until asks until the answer is as wanted.
func (p *probed) until(what string, as func(daemonHealth) bool) {
	p.Helper()
	var last daemonHealth
	for end := time.Now().Add(40 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if last = p.ask(); as(last) {
			return
		}
	}
	p.Fatalf("waited in vain until %s: %+v", what, last)
}

func ready(h daemonHealth) bool { return h.status == http.StatusOK && h.Ready && h.Reason == "" }

// Two nimbuses and a supervisor are ready while the server is there, and report its loss. The leading nimbus names the topology
// that lacks room, as list does, and is ready all the same.
func TestReady(t *testing.T) {
	suite.System(t)
	dir := t.TempDir()
	server, err := embed.Start(embed.Options{Dir: dir, Listen: natstest.FreeAddress(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Stop() }()
	url := server.URL()
	nimbus := func(name string) *probed {
		return probe(t, daemon.NimbusCommand(), "--server", url, "--name", name, "--lease", "1s")
	}
	first := nimbus("n-1")
	first.until("it leads", func(h daemonHealth) bool { return ready(h) && h.Leader == "n-1" })
	second := nimbus("n-2")
	second.until("the other one leads", func(h daemonHealth) bool { return ready(h) && h.Leader == "n-1" && h.Topologies == nil })
	host := probe(t, daemon.SupervisorCommand(), "--server", url, "--name", "host-1", "--dir", t.TempDir(), "--slots", "1")
	host.until("it has joined", ready)

	submit(t, url)
	first.until("it names the topology that has no room", func(h daemonHealth) bool {
		return ready(h) && len(h.Topologies) == 1 && h.Topologies[0].Name == "words" && h.Topologies[0].Shortage != ""
	})

	if err := server.Stop(); err != nil {
		t.Fatal(err)
	}
	for _, p := range []*probed{first, second, host} {
		p.until("the server's end is noticed", func(h daemonHealth) bool {
			return h.status == http.StatusServiceUnavailable && !h.Ready && strings.Contains(h.Reason, "no NATS server")
		})
		if h := p.askBare(); h.status != http.StatusServiceUnavailable || h.Reason != "" {
			t.Errorf("--probes answers %+v", h)
		}
	}
	if server, err = embed.Start(embed.Options{Dir: dir, Listen: strings.TrimPrefix(url, "nats://")}); err != nil {
		t.Fatal(err)
	}
	for _, p := range []*probed{first, second, host} {
		p.until("it is ready again", func(h daemonHealth) bool { return ready(h) && ready(p.askBare()) })
	}
}

// submit submits a topology that asks for a tag that no host has.
func submit(t *testing.T, url string) {
	t.Helper()
	c := natscluster.Connection{Servers: url}
	nc, err := c.Connect("test", &natscluster.User{}, natstest.Patient)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, []byte("a program"), 0o700); err != nil {
		t.Fatal(err)
	}
	program, err := artefact.Put(t.Context(), nc, &natscluster.User{}, natscluster.DefaultPrefix, path, nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	_, err = natscluster.Request[cluster.Record](ctx, nc, natscluster.Subjects(natscluster.DefaultPrefix).API(cluster.Operate, cluster.VerbSubmit), cluster.SubmitRequest{
		Spec: cluster.Spec{
			Runtime:   cluster.Runtime,
			Name:      "words",
			Operators: []cluster.Operator{{Name: "lines", Spout: true, Parallel: 1}},
		},
		Artefact: program, Workers: 1, Tags: []string{"gpu"}, Nonce: "once",
	})
	if err != nil {
		t.Fatal(err)
	}
}

// A port that cannot be listened on, and an address outside loopback without TLS, are errors that name the setting.
func TestHealthAddress(t *testing.T) {
	for address, want := range map[string]string{"0.0.0.0:0": "loopback", "8080": "127.0.0.1:8080"} {
		for _, c := range []*cobra.Command{daemon.NimbusCommand(), daemon.SupervisorCommand()} {
			args := []string{"--http", address}
			if c.Name() == "supervisor" {
				args = append(args, "--dir", t.TempDir())
			}
			if err := run(t.Context(), c, args...); err == nil || !strings.Contains(err.Error(), "http") || !strings.Contains(err.Error(), want) {
				t.Errorf("%s --http %s: %v", c.Name(), address, err)
			}
		}
	}
}
