package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	osuser "os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// TestPrivateText plants markers in records and passwords, fails each connector, and searches every
// output that is open to the role view or to anybody.
func TestPrivateText(t *testing.T) {
	suite.System(t)
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	s := surround(t)
	c := startGuarded(t)
	program := script(t)
	names := slices.Sorted(maps.Keys(failingJobs))
	for _, name := range names {
		job := user{t, []string{"--", "failing", name, s.Dir}}
		job.do(append([]string{"submit", program, "--name", name}, c.operate.args...)...)
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			c.awaitTrouble(t, name, s)
			c.searchJob(t, name)
		})
	}
	described := c.view.do("describe", "crash", "--json")
	if strings.Contains(described, `"`+s.Dir+`"`) {
		t.Errorf("the role view reads the arguments:\n%s", described)
	}
	checkHas(t, "describe for the role operate", c.operate.do("describe", "crash", "--json"), `"`+s.Dir+`"`)
	for _, command := range []string{"list", "explain", "top --once"} {
		checkOpen(t, command, c.view.do(strings.Fields(command)...))
		checkOpen(t, command, c.view.do(strings.Fields(command+" --json")...))
	}
	checkOpen(t, "the web UI", fetch(t, c.page))
	for _, daemon := range []string{c.nimbus, c.supervisor} {
		for _, path := range []string{"/readyz", "/livez", "/metrics", "/metrics?channels"} {
			checkOpen(t, path, fetch(t, daemon+path))
		}
	}
	checkHas(t, "/readyz of nimbus", fetch(t, c.nimbus+"/readyz"), withhold.Note)
	c.searchOutput(t, "crash")
	for _, name := range []string{"outage", "http"} {
		t.Run("local "+name, func(t *testing.T) { searchLocalRun(t, name, s) })
	}
}

// surround starts the servers of the failing jobs, and plants the markers.
func surround(t *testing.T) surroundings {
	s := surroundings{Dir: openDir(t), Webhook: natstest.FreeAddress(t)}
	for name, text := range map[string]string{
		"minors.csv":     "ID,Email,Age\n1," + inRecord + ",12\n",
		"bad.csv":        "ID,Email,Age\n1,12," + inRecord + "\n",
		inRecord + ".gz": "\x1f\x8b is not compressed\n",
	} {
		must.Do(t, os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o600))
	}
	misfit := []byte(`{"Age":"` + inRecord + `"}`)

	s.Postgres = pgtest.StartLogical(t).DSN() + " password=" + inPassword
	db := must.Get(sql.Open("pgx", s.Postgres))
	defer db.Close()
	must.Get(db.ExecContext(t.Context(), `
		CREATE TABLE adults (id bigint PRIMARY KEY, email text, age bigint CHECK (age >= 18));
		CREATE TABLE misfits (id bigint PRIMARY KEY, email bigint);
		CREATE TABLE minors (id bigint PRIMARY KEY, email text, age bigint);
		CREATE PUBLICATION askback FOR TABLE minors;
		INSERT INTO minors VALUES (1, '`+inRecord+`', 12)`))

	broker := kafkatest.Fake(t, kafkatest.Options{})
	s.Kafka, s.Topic = broker.Addr, broker.Topic(1)
	broker.Produce(&kgo.Record{Topic: s.Topic, Value: misfit})

	open := must.Get(embed.Start(embed.Options{Listen: "127.0.0.1:0"}))
	t.Cleanup(func() { must.Do(t, open.Stop()) })
	s.NATS = open.URL()
	nc := s.connect()
	defer nc.Close()
	js := must.Get(jetstream.New(nc))
	must.Get(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "minors"}))
	must.Get(js.Publish(t.Context(), "minors", misfit))

	talkative := httptest.NewServer(http.HandlerFunc(refuseAndQuote))
	t.Cleanup(talkative.Close)
	s.HTTP = talkative.URL

	must.Do(t, os.WriteFile(filepath.Join(s.Dir, surroundingsFile), must.Get(json.Marshal(s)), 0o600))
	return s
}

// refuseAndQuote is a service, and a store of objects, that says too much.
func refuseAndQuote(w http.ResponseWriter, r *http.Request) {
	status := http.StatusForbidden
	_, password, isService := r.BasicAuth()
	if isService {
		status = http.StatusServiceUnavailable
	}
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%[1]s %s</Message></Error>", inRecord, password)
}

// A guardedCluster has credentials.
type guardedCluster struct {
	view, operate      user
	nimbus, supervisor string // their addresses for HTTP
	page               string // the address of the web UI for the role view
}

func startGuarded(t *testing.T) guardedCluster {
	dir, server := openDir(t), natstest.FreeAddress(t)
	key := func(name string) string { return filepath.Join(dir, "keys", name) }
	_, _, err := compared(t.Context(), "auth", "init", key(""), "--servers", server, "--supervisors", "s1")
	must.Do(t, err)
	begin(t, "NATS server server-1", "server", "--config", key("server-1.conf"))
	as := func(name string, more ...string) []string {
		login := []string{"--server", "tls://" + server, "--ca", key("ca.pem"), "--creds", key(name + ".creds")}
		return append(login, more...)
	}
	nimbus, supervisor := natstest.FreeAddress(t), natstest.FreeAddress(t)
	running(t, daemon.NimbusCommand(), as("nimbus",
		"--trust", key("trust"), "--issuer", key("issuer.json"), "--http", nimbus, "--detection", "30s")...)
	running(t, daemon.SupervisorCommand(), as("supervisor-s1",
		"--trust", key("trust"), "--name", "s1", "--dir", filepath.Join(dir, "s1"), "--http", supervisor,
		"--slots", fmt.Sprint(len(failingJobs)), "--run-as", must.Get(osuser.Current()).Username, "--cgroup", "none",
		"--worker-memory", "0", "--spare-workers=false", "--stop-workers", "--detection", "30s")...)
	c := guardedCluster{
		view: user{t, as("view")}, operate: user{t, as("operate")},
		nimbus: "http://" + nimbus, supervisor: "http://" + supervisor,
	}
	if !suite.Eventually(50*time.Millisecond, func() bool { return strings.Contains(c.view.do("list"), "s1 ") }) {
		t.Fatal("the supervisor does not join")
	}
	out, _ := begin(t, "is shown on", append([]string{"ui"}, c.view.args...)...)
	_, c.page, _ = strings.Cut(strings.TrimSpace(out.String()), "is shown on ")
	return c
}

// awaitTrouble waits until the role operate reads what is wrong with a job, and the role view its part of that.
func (c guardedCluster) awaitTrouble(t *testing.T, name string, s surroundings) {
	var whole, open string
	told := func() bool {
		if name == "webhook" {
			deliver(t, "http://"+s.Webhook)
		}
		whole, _ = c.operate.try("describe", name)
		open, _ = c.view.try("describe", name)
		return strings.Contains(whole, failingJobs[name].operate) && strings.Contains(open, failingJobs[name].view)
	}
	if !suite.Eventually(200*time.Millisecond, told) {
		t.Fatalf("the role operate reads\n%s\nand the role view\n%s", whole, open)
	}
}

// deliver sends a record to a webhook, if that listens.
func deliver(t *testing.T, address string) {
	body := strings.NewReader(`{"Email":"` + inRecord + `"}`)
	r := must.Get(http.NewRequestWithContext(t.Context(), http.MethodPost, address, body))
	r.Header.Set("Authorization", "Bearer "+inPassword)
	r.Header.Set("Content-Type", "application/json")
	if answer, err := http.DefaultClient.Do(r); err == nil {
		must.Do(t, answer.Body.Close())
	}
}

// searchJob searches the outputs about one job.
func (c guardedCluster) searchJob(t *testing.T, name string) {
	view, operate := user{t, c.view.args}, user{t, c.operate.args}
	for _, command := range [][]string{
		{"describe", name}, {"describe", name, "--json"}, {"explain", name}, {"explain", name, "--json"},
		{"logs", name, "--tail", "10000"}, {"time", name, "--json"},
	} {
		checkOpen(t, command[0], view.do(command...))
		whole := operate.do(command...)
		for _, unwanted := range []string{inPassword, withhold.Note, "⟦"} {
			if strings.Contains(whole, unwanted) {
				t.Errorf("%s shows %q to the role operate:\n%s", command[0], unwanted, whole)
			}
		}
	}
	for _, path := range []string{"topology/" + name, "topology/" + name + "/in"} {
		page := fetch(t, c.page+path)
		checkHas(t, path, page, name)
		checkOpen(t, path, page)
	}
}

// searchOutput checks the output of a job that prints records. The web UI reads that of few jobs at a time.
func (c guardedCluster) searchOutput(t *testing.T, name string) {
	checkHas(t, "logs for the role operate", c.operate.do("logs", name, "--tail", "10000"), "WARN "+inRecord)
	checkHas(t, "logs for the role view", c.view.do("logs", name), "task begins")
	var page string
	arrived := func() bool {
		page = fetch(t, c.page+"logs/"+name)
		return strings.Contains(page, "output of the program")
	}
	if !suite.Eventually(50*time.Millisecond, arrived) {
		t.Errorf("the web UI shows no output:\n%s", page)
	}
	checkOpen(t, "output in the web UI", page)
}

// searchLocalRun searches what a run in this process answers to anybody.
func searchLocalRun(t *testing.T, name string, s surroundings) {
	ctx, stop := context.WithCancel(t.Context())
	health, ended := new(askback.Health), make(chan error, 1)
	go func() {
		_, err := askback.Run(ctx, failingJob(name, s.Dir), askback.WithHealth(health))
		ended <- err
	}()
	defer func() {
		stop()
		<-ended
	}()
	answer := func(h http.Handler) string {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
		return w.Body.String()
	}
	withheld := func() bool { return strings.Contains(answer(health), withhold.Note) }
	if !suite.Eventually(50*time.Millisecond, withheld) {
		t.Errorf("/readyz withholds nothing: %s", answer(health))
	}
	checkHas(t, "/readyz", answer(health), failingJobs[name].view)
	checkOpen(t, "/readyz", answer(health))
	checkOpen(t, "/metrics", answer(health.Metrics()))
}

func fetch(t *testing.T, address string) string {
	answer, err := http.Get(address)
	must.Do(t, err)
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		t.Errorf("%s: status %d", address, answer.StatusCode)
	}
	return string(must.Get(io.ReadAll(answer.Body)))
}

// checkOpen fails the test for each line of an open output that has a marker.
func checkOpen(t *testing.T, what, output string) {
	t.Helper()
	for line := range strings.Lines(output) {
		if strings.Contains(line, inRecord) || strings.Contains(line, inPassword) || strings.Contains(line, "⟦") {
			t.Errorf("%s shows: %s", what, line)
		}
	}
}

func checkHas(t *testing.T, what, output, want string) {
	t.Helper()
	if !strings.Contains(output, want) {
		t.Errorf("%s lacks %q:\n%s", what, want, output)
	}
}
