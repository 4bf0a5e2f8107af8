package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/secret"
	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// TestMain lets the test binary be the programs that are submitted.
func TestMain(m *testing.M) {
	if os.Getenv(cluster.RoleVariable) == "" {
		os.Exit(m.Run())
	}
	switch os.Args[1] {
	case "chatty":
		fmt.Println("here I am")
		spec := cluster.Spec{Name: "words", Runtime: cluster.Runtime, Plan: 7, Strategy: "backtrack", Operators: []cluster.Operator{{Name: "a", Parallel: 2}}}
		text, _ := json.Marshal(spec)
		fmt.Println(string(text))
	case "secretive": // it cannot be described without its secret
		var l cluster.Launch
		if err := json.NewDecoder(os.NewFile(cluster.LaunchFD, "launch")).Decode(&l); err != nil || string(l.Secrets["db"]) != "hush-4711\n" {
			fmt.Fprintln(os.Stderr, "no secret:", err)
			os.Exit(1)
		}
		spec := cluster.Spec{Name: "words", Runtime: cluster.Runtime, Plan: 7, Strategy: "backtrack", Operators: []cluster.Operator{{Name: "a", Parallel: 2}}}
		text, _ := json.Marshal(spec)
		fmt.Println(string(text))
	case "outdated":
		fmt.Println(`{"name":"words","operators":[{"name":"a","parallel":1}]}`)
	case "other":
		fmt.Println("hello world")
	case "empty":
		fmt.Println("{}")
	case "failing":
		fmt.Fprintln(os.Stderr, "first\nno such file")
		os.Exit(3)
	case "endless": // as yes is
		for line := []byte(strings.Repeat("y\n", 1<<14)); ; {
			if _, err := os.Stdout.Write(line); err != nil {
				time.Sleep(time.Hour) // and does not even end when nothing reads it any more
			}
		}
	case "complaining":
		fmt.Fprintln(os.Stderr, "the reason")
		for n := range 100_000 {
			fmt.Fprintln(os.Stderr, "line", n)
		}
		os.Exit(3)
	case "hanging":
		time.Sleep(time.Hour)
	}
}

// Only a program that describes its topology can be submitted.
func TestSpecOf(t *testing.T) {
	suite.System(t)
	self := os.Args[0]
	spec, err := client.SpecOf(t.Context(), self, []string{"chatty"}, cluster.Launch{})
	if err != nil || spec.Name != "words" || spec.Plan != 7 || len(spec.Tasks()) != 2 {
		t.Errorf("%+v, %v", spec, err)
	}
	soon, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := client.SpecOf(soon, self, []string{"hanging"}, cluster.Launch{}); !errors.Is(err, client.ErrNoTopology) {
		t.Errorf("it hangs: %v", err)
	}
	for name, text := range map[string]string{
		"other": "no description", "empty": "topology", "failing": "exit status 3: first\nno such file", "endless": "prints more than 16 MiB",
	} {
		if _, err := client.SpecOf(t.Context(), self, []string{name}, cluster.Launch{}); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%s: want an error with %q: %v", name, text, err)
		}
	}
	_, err = client.SpecOf(t.Context(), self, []string{"complaining"}, cluster.Launch{})
	if err == nil || !strings.Contains(err.Error(), "the reason\nline 0\n") || !strings.Contains(err.Error(), "bytes are left out") ||
		!strings.HasSuffix(err.Error(), "\nline 99999") || len(err.Error()) > 20<<10 {
		t.Errorf("the beginning and the end of all errors, and that some are left out: %v", err)
	}
	_, err = client.SpecOf(t.Context(), self, []string{"outdated"}, cluster.Launch{})
	if want := `has runtime "1", and this command has "` + cluster.Runtime; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("a program of another runtime: %v", err)
	}
	if _, err := client.SpecOf(t.Context(), "sh", nil, cluster.Launch{}); err == nil || !strings.HasSuffix(err.Error(), "/sh: there is no such file") { // here; it is one of PATH
		t.Errorf("sh is taken for a program: %v", err)
	}
	if _, err := client.SpecOf(t.Context(), t.TempDir(), nil, cluster.Launch{}); err == nil || !strings.HasSuffix(err.Error(), " is no program: build the topology with go build, and name what that makes") {
		t.Errorf("a directory: %v", err)
	}
}

// A refusal of nimbus is passed on with its code and text; the error names a missing nimbus.
func TestSubmitRefused(t *testing.T) {
	suite.System(t)
	server, err := embed.Start(embed.Options{Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Stop() }()
	conn := &natscluster.Connection{Servers: server.URL()}
	nc, err := conn.Connect("test", &natscluster.User{}, natstest.Patient)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	what := client.Submission{Path: os.Args[0], Args: []string{"chatty"}, Timeout: 300 * time.Millisecond}
	if _, err := client.Submit(t.Context(), conn, what); err == nil || !strings.Contains(err.Error(), "nimbus") {
		t.Errorf("no nimbus has ever run: %v", err)
	}
	if err := natscluster.Setup(t.Context(), nc, conn.Subjects(), 1); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Submit(t.Context(), conn, what); !errors.Is(err, cluster.ErrNoNimbus) {
		t.Errorf("no nimbus runs: %v", err)
	}
	list := cluster.ListReply{Topologies: []cluster.Summary{{Name: "words"}}}
	_, err = nc.Subscribe(conn.Subjects().API(cluster.View, cluster.VerbList), func(m *nats.Msg) { _ = m.RespondMsg(standin.Reply(m, list)) })
	if err != nil {
		t.Fatal(err)
	}
	_, err = nc.Subscribe(conn.Subjects().API(cluster.Operate, cluster.VerbSubmit), func(m *nats.Msg) {
		_ = m.RespondMsg(standin.Reply(m, &cluster.RequestError{Code: cluster.CodeConflict, Text: "exists: words"}))
	})
	if err != nil {
		t.Fatal(err)
	}
	what.Timeout = 20 * time.Second // from here on there are answers
	var refused *cluster.RequestError
	if _, err := client.Submit(t.Context(), conn, what); !errors.As(err, &refused) || refused.Code != cluster.CodeConflict || !strings.Contains(err.Error(), "exists: words") {
		t.Errorf("%v", err)
	}
	store, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	programs, err := store.Stream(t.Context(), "OBJ_"+conn.Subjects().Artefacts())
	if err != nil || programs.CachedInfo().State.Msgs != 0 {
		t.Errorf("the program was uploaded although its name is taken: %v", err)
	}
	full := programs.CachedInfo().Config
	full.MaxBytes, full.Discard = 1, jetstream.DiscardNew
	if _, err := store.UpdateStream(t.Context(), full); err != nil {
		t.Fatal(err)
	}
	list = cluster.ListReply{Store: cluster.StoreStatus{Full: "the store is full of T_old"}}
	if _, err := client.Submit(t.Context(), conn, what); !errors.As(err, &refused) || refused.Code != cluster.CodeUnavailable || !strings.Contains(err.Error(), "full of T_old") {
		t.Errorf("to a full store: %v", err)
	}
	what.Name = "../x"
	if _, err := client.Submit(t.Context(), conn, what); !errors.Is(err, cluster.ErrName) {
		t.Errorf("%v", err)
	}
}

// Secrets reach the program that is described, and the cluster in a sealed form only.
func TestSubmitSecrets(t *testing.T) {
	suite.System(t)
	c := standin.Start(t)
	if err := natscluster.Setup(t.Context(), c.Conn(), natscluster.DefaultPrefix, 1); err != nil {
		t.Fatal(err)
	}
	c.Answer("askback.api.view.list", cluster.ListReply{})
	c.Answer("askback.api.operate.submit", &cluster.RequestError{Code: cluster.CodeConflict, Text: "enough"})
	dir := t.TempDir()
	seed, public, err := secret.NewKeys()
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"seed": seed, "public": public, "password": "hush-4711\n", "long": strings.Repeat("x", 1<<20)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	conn := &natscluster.Connection{Servers: c.URL()}
	what := client.Submission{
		Path: os.Args[0], Args: []string{"secretive"}, Timeout: time.Minute,
		Secrets: map[string]string{"db": filepath.Join(dir, "password")}, SecretsKey: filepath.Join(dir, "public"),
	}
	var refused *cluster.RequestError
	if _, err := client.Submit(t.Context(), conn, what); !errors.As(err, &refused) {
		t.Fatal(err)
	}
	q := standin.Question[cluster.SubmitRequest](c)
	opener, err := secret.ReadOpener(filepath.Join(dir, "seed"))
	if err != nil {
		t.Fatal(err)
	}
	values, err := opener.Open(q.Sealed, secret.Use{Topology: "words", SHA256: q.Artefact.SHA256, Args: q.Args})
	if err != nil || string(values["db"]) != "hush-4711\n" {
		t.Errorf("the cluster got %q, %v", values, err)
	}
	if text, _ := json.Marshal(q); strings.Contains(string(text), "hush") {
		t.Errorf("the request shows the secret: %s", text)
	}
	for want, change := range map[string]func(*client.Submission){
		"--secrets-key":              func(s *client.Submission) { s.SecretsKey = "" },
		"is not the file":            func(s *client.Submission) { s.SecretsKey = filepath.Join(dir, "seed") },
		"no such file":               func(s *client.Submission) { s.Secrets = map[string]string{"db": "nowhere"} },
		"longer than 65536 bytes":    func(s *client.Submission) { s.Secrets = map[string]string{"db": filepath.Join(dir, "long")} },
		"want 1 to 64 of A-Z a-z 0-": func(s *client.Submission) { s.Secrets = map[string]string{"a b": "x"} },
	} {
		bad := what
		change(&bad)
		if _, err := client.Submit(t.Context(), conn, bad); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), seed[:20]) {
			t.Errorf("%v, want an error with %q", err, want)
		}
	}
	for text, fine := range map[string]bool{"db=file": true, "db=": false, "db": false, "a b=c": false, "=x": false, "db=a=b": true} {
		if _, _, err := client.SecretFile(text); (err == nil) != fine {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// The environment holds the settings of the connection.
func TestFromEnvironment(t *testing.T) {
	creds := filepath.Join(t.TempDir(), "me.creds")
	t.Setenv(client.ServerVariable, "nats://127.0.0.1:7")
	t.Setenv(client.CredsVariable, creds)
	t.Setenv(client.CAVariable, "ca.pem")
	t.Setenv(client.PrefixVariable, "test")
	if c := client.FromEnvironment(); c.Servers != "nats://127.0.0.1:7" || c.Creds != creds || c.CA != "ca.pem" || c.Subjects() != "test" {
		t.Errorf("%+v", c)
	}
}
