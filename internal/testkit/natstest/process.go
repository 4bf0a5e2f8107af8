package natstest

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/proc"
	"github.com/askback/askback/internal/testkit/suite"
)

// variable holds the member that a process is to be, as JSON.
const variable = "ASKBACK_NATSTEST"

// Main is the server in the process that Start has begun. In the test's own process it does nothing. Each of beside is called with
// the server when clients can connect, and may go on beside it.
func Main(beside ...func(*server.Server)) {
	text := os.Getenv(variable)
	if text == "" {
		return
	}
	var m member
	if err := json.Unmarshal([]byte(text), &m); err != nil {
		panic(err)
	}
	s := must.Get(server.NewServer(m.options()))
	s.Start()
	if !s.ReadyForConnections(startTimeout) {
		os.Exit(1)
	}
	for _, f := range beside {
		go f(s)
	}
	fmt.Println("ready")
	_, _ = io.Copy(io.Discard, os.Stdin) // until the test has gone
	os.Exit(0)
}

// A Server is a NATS server with JetStream in a process of its own, on one port and one store for all its lives.
type Server struct {
	t       testing.TB
	member  *member
	process *proc.Process
}

// Start starts a server. It ends with the test.
func Start(t testing.TB) *Server {
	t.Helper()
	return startProcess(t, &member{Dir: t.TempDir(), Port: FreePort(t)})
}

// StartThree starts a cluster of three servers, which end with the test.
func StartThree(t testing.TB) (all [3]*Server) {
	t.Helper()
	for i, m := range threeMembers(t) {
		all[i] = startProcess(t, m)
	}
	return all
}

func startProcess(t testing.TB, m *member) *Server {
	t.Helper()
	suite.Uses(t, "a NATS server in a process of its own")
	s := &Server{t: t, member: m}
	s.Again()
	t.Cleanup(s.Kill)
	return s
}

// Again starts the server that was killed.
func (s *Server) Again() {
	s.t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), variable+"="+string(must.Get(json.Marshal(s.member))))
	cmd.Stderr = os.Stderr
	must.Get(cmd.StdinPipe()) // it is closed when this process ends
	out := must.Get(cmd.StdoutPipe())
	s.process = must.Get(proc.Start(cmd, ""))
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "ready\n" {
		s.Kill()
		s.t.Fatalf("the server printed %q: %v", line, err)
	}
}

// Kill ends the server as kill -9 does. It may be repeated.
func (s *Server) Kill() { s.process.Kill() }

// URL returns where clients find it.
func (s *Server) URL() string { return s.member.url() }

// Connect returns a connection that outlives the server's deaths, and ends with the test.
func (s *Server) Connect() (*nats.Conn, jetstream.JetStream) {
	s.t.Helper()
	nc, err := nats.Connect(s.URL(), Patient, nats.MaxReconnects(-1), nats.ReconnectWait(20*time.Millisecond),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})) // it would print what Kill does
	must.Do(s.t, err)
	s.t.Cleanup(nc.Close)
	js, err := jetstream.New(nc)
	must.Do(s.t, err)
	return nc, js
}
