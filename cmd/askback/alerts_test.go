package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"
	"go.yaml.in/yaml/v3"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/metrics/metricstest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

const deployed = "../../deploy"

// trickle is the rate of the topologies here. Their workers must leave the machine to the daemons.
const trickle = 100

// faulty are topologies that the test binary is, too, by its argument. Each has a fault.
var faulty = map[string]func() topology.Topology{
	"outage": func() topology.Topology {
		b := topology.New("outage").Standby() // the second host is lost
		some(b)
		b.Bolt("outside", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
			return bolt.Outage(errors.New("the table is locked"))
		})).Global("all")
		return b
	},
	"losses": func() topology.Topology {
		b := topology.New("losses")
		some(b).Parallel(2) // so that picky records the order of its inputs in its log
		b.Bolt("picky", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
			if t.Int(0)%10 == 0 {
				return errors.New("a round number")
			}
			return out.Row().Int(t.Int(0)).Emit()
		})).Global("all").Drop().Fields("n")
		b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("picky")
		return b
	},
	"late": func() topology.Topology {
		st := stream.New("late")
		hits := stream.AssignTime(stream.From(st, "hits", stream.Generate(0, hitAt).Rate(trickle)), "clock", time.Time.UTC, time.Second)
		stream.Window(stream.KeyBy(hits, time.Time.Minute), stream.Tumbling(time.Second)).DropLate().Count("hourly")
		stream.Filter(stream.From(st, "backlog", backlog{}), "unread", func(int64) bool { return false })
		return st
	},
	"refuses": func() topology.Topology { // its second argument is a free address, to which it posts
		st, addr := stream.New("refuses"), os.Args[len(os.Args)-1]
		hook := journal.Webhook(addr, format.JSON[int64]()).Journal(journal.Options{MaxBytes: 1 << 20})
		stream.Filter(stream.From(st, "hook", hook), "none", func(int64) bool { return false })
		stream.Filter(stream.From(st, "ticks", stream.Generate(0, hitAt).Rate(2)), "sender", func(time.Time) bool {
			if answer, err := http.Post("http://"+addr, "", strings.NewReader("{")); err == nil {
				_ = answer.Body.Close()
			}
			return false
		})
		return st
	},
	"heavy": func() topology.Topology {
		b := topology.New("heavy")
		some(b)
		b.Bolt("state", func() bolt.Bolt { return heavy{} }).Global("all")
		return b
	},
}

// hitAt is a moment in each 20 ms, and each hundredth comes a minute late.
func hitAt(i int64) time.Time {
	at := time.Unix(1_740_000_000, 0).Add(time.Duration(i) * 20 * time.Millisecond)
	if i%100 == 99 {
		at = at.Add(-time.Minute)
	}
	return at
}

// some is a spout that knows its end and does not reach it.
func some(b *topology.Builder) *topology.Node {
	return b.Spout("all", spout.Generate(1<<30, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() }).Rate(trickle)).Fields("n")
}

// heavy is a bolt with a snapshot that fits twice into a log of 4 MiB, and nearly fills it. A much
// smaller log may refuse a chunk while it has more than the tenth left at which the alert fires.
type heavy struct{}

func (heavy) Execute(context.Context, tuple.Tuple, bolt.Emitter) error { return nil }
func (heavy) Restore([]byte) error                                     { return nil }
func (heavy) Snapshot() ([]byte, error) {
	b, r := make([]byte, 1960<<10), rand.NewChaCha8([32]byte{}) // nothing that can be compressed
	_, err := r.Read(b)
	return b, err
}

// A backlog is a source that is far behind, and stays there.
type backlog struct{}

func (b backlog) New() stream.Reader[int64]             { return b }
func (backlog) Next(context.Context, func(int64)) error { return spout.ErrIdle }
func (backlog) Position(dst []byte) []byte              { return dst }
func (backlog) Seek([]byte) error                       { return nil }
func (backlog) Lag() (behind int64, known bool)         { return 2e9, true }

// A prometheus is a real one, with the deployed configuration and rules. A minute of theirs is a second of it.
type prometheus struct {
	t     *testing.T
	url   string
	began time.Time
	rules []string // names of the alerts
}

const minute = time.Second

// scaled returns a duration of a rule or of the configuration, as Prometheus writes it.
func scaled(t *testing.T, text any) string {
	t.Helper()
	d, err := time.ParseDuration(fmt.Sprint(text))
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%dms", (d / (time.Minute / minute)).Milliseconds())
}

type object = map[string]any

// readYAML reads a deployed file.
func readYAML(t *testing.T, name string) (v object) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(deployed, "prometheus", name))
	if err == nil {
		err = yaml.Unmarshal(text, &v)
	}
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// observe starts Prometheus, which scrapes daemons until the test ends.
func observe(t *testing.T, daemons ...scraped) *prometheus {
	t.Helper()
	p := &prometheus{t: t, began: time.Now()}
	rules := readYAML(t, "alerts.yml")
	for _, g := range rules["groups"].([]any) {
		for _, r := range g.(object)["rules"].([]any) {
			rule := r.(object)
			p.rules = append(p.rules, rule["alert"].(string))
			if rule["for"] != nil {
				rule["for"] = scaled(t, rule["for"])
			}
		}
	}
	config := readYAML(t, "prometheus.yml")
	global := config["global"].(object)
	global["evaluation_interval"] = scaled(t, "1m") // its default
	// Rules see one scrape for each evaluation. A scrape must end within its interval, and a busy
	// machine misses most at the deployed one.
	global["scrape_interval"] = global["evaluation_interval"]
	var targets []string
	for _, d := range daemons {
		targets = append(targets, strings.TrimSuffix(strings.TrimPrefix(d.url, "http://"), "/metrics"))
	}
	config["scrape_configs"].([]any)[0].(object)["static_configs"] = []object{{"targets": targets}}
	dir := t.TempDir()
	for name, v := range map[string]object{"alerts.yml": rules, "prometheus.yml": config} {
		text, err := yaml.Marshal(v)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	address := fmt.Sprintf("127.0.0.1:%d", natstest.FreePort(t))
	p.url = "http://" + address
	c := exec.Command("prometheus", "--config.file="+filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path="+filepath.Join(dir, "data"),
		"--web.listen-address="+address, "--log.level=error")
	c.Stderr = t.Output()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.Process.Kill() // it has nothing to save
		_ = c.Wait()
	})
	return p
}

// A sample is a series of an answer of Prometheus.
type sample struct {
	Metric map[string]string
	Values [][2]any
}

// ask returns the series of a query since the test began; nil if there is no answer yet.
func (p *prometheus) ask(query string) []sample {
	p.t.Helper()
	now := time.Now()
	r, err := http.Get(p.url + "/api/v1/query_range?" + url.Values{
		"query": {query}, "start": {fmt.Sprint(p.began.Unix())}, "end": {fmt.Sprint(now.Unix() + 1)}, "step": {"1"},
	}.Encode())
	if err != nil {
		return nil
	}
	defer func() { _ = r.Body.Close() }()
	if r.StatusCode == http.StatusServiceUnavailable { // it begins
		return nil
	}
	var answer struct {
		Error string
		Data  struct{ Result []sample }
	}
	if err := json.NewDecoder(r.Body).Decode(&answer); err != nil || answer.Error != "" {
		p.t.Errorf("%s: %v %s", query, err, answer.Error)
	}
	return answer.Data.Result
}

// until waits for a condition.
func (p *prometheus) until(what string, holds func() bool) {
	p.t.Helper()
	for deadline := time.Now().Add(3 * time.Minute); !holds(); time.Sleep(minute / 2) {
		if time.Now().After(deadline) {
			p.t.Fatalf("waited in vain until %s; alerts were %v", what, p.fired())
		}
	}
}

// fired returns the alerts that have fired since the test began.
func (p *prometheus) fired() (names []string) {
	for _, s := range p.ask(`ALERTS{alertstate="firing"}`) {
		if name := s.Metric["alertname"]; !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// fire waits until alerts have fired.
func (p *prometheus) fire(names ...string) {
	p.t.Helper()
	p.until(fmt.Sprint(names, " fire"), func() bool {
		fired := p.fired()
		return !slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(fired, name) })
	})
	p.t.Logf("%.1f s: %v have fired", time.Since(p.began).Seconds(), names)
}

// Each alert fires by a fault in real processes, and not before. Then each query of the dashboard returns something.
func TestAlertsFire(t *testing.T) {
	suite.System(t) // not parallel: an alert needs seconds on end in which nimbus keeps its lease
	if _, err := exec.LookPath("prometheus"); err != nil {
		suite.Lacks(t, "there is no prometheus to try the alerts with: install the Debian package prometheus")
	}
	program := script(t)
	store := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: natstest.FreePort(t), JetStream: true, StoreDir: t.TempDir(), JetStreamMaxStore: storeSize, NoLog: true, NoSigs: true})
	at, u := []string{"--server", store.ClientURL()}, user{t, []string{"--server", store.ClientURL()}}
	three := natstest.ServeThree(t) // another cluster, whose NATS servers are lost one by one
	nimbus := serve(t, daemon.NimbusCommand(), at...)
	other := serve(t, daemon.NimbusCommand(), "--server", three.URLs(0))
	host := func(name, slots string) scraped {
		return serve(t, daemon.SupervisorCommand(), append(at, "--name", name, "--dir", openDir(t), "--slots", slots, "--stop-workers")...)
	}
	lasting, lost := host("host-1", "8"), host("host-2", "1")
	nimbus.until("it leads two supervisors", func(s metricstest.Scrape) bool { return s[`askback_cluster_supervisors{state="up"}`] == 2 })
	other.until("it leads", func(s metricstest.Scrape) bool { return s["askback_nimbus_leader"] == 1 })
	var submitted []string
	submit := func(name, log string, more ...string) {
		submitted = append(submitted, name)
		user{t, nil}.do(slices.Concat([]string{"submit", program, "--name", name, "--task-log-size", log}, at, more)...)
	}
	submit("numbers", "16MiB", "--workers", "2", "--", "trickle")
	u.described(4)
	keys := filepath.Join(t.TempDir(), "keys")
	must.Get(execute("auth", "init", keys, "--servers", natstest.FreeAddress(t)))
	configured := serverCommand()
	configured.Flags().String("log-level", "", "which serve gives to each command")
	secured := serve(t, configured, "--config", filepath.Join(keys, "server-1.conf"))
	p := observe(t, nimbus, other, lasting, lost, secured)
	p.until("it has scraped all for some time", func() bool {
		// A busy machine misses scrapes, which have a second here. Alerts rightly
		// fire then, so the time in which all is well begins anew.
		if len(p.ask("min_over_time(up[3s]) == 0 or min_over_time(askback_ready[3s]) == 0")) > 0 {
			p.began = time.Now()
			return false
		}
		ready := p.ask("askback_ready == 1")
		return len(ready) == 5 && !slices.ContainsFunc(ready, func(s sample) bool { return len(s.Values) < 4 })
	})
	if fired := p.fired(); fired != nil {
		t.Errorf("%v fire, and all is well", fired)
	}

	must.Get(execute("auth", "renew", keys, "--validity", "20h"))
	must.Do(t, must.Get(os.FindProcess(os.Getpid())).Signal(syscall.SIGHUP))
	p.fire("AskbackExpiry")
	must.Do(t, os.Remove(filepath.Join(keys, "server-1.key")))
	must.Do(t, must.Get(os.FindProcess(os.Getpid())).Signal(syscall.SIGHUP))
	p.fire("AskbackReloadFailed")

	_, endSchedule := begin(t, ".savepoint: ", append([]string{"savepoint", "numbers", t.TempDir(), "--every", "1s"}, at...)...)
	must.Do(t, endSchedule())

	var restarted time.Time
	p.until("it has seen the recoveries increase", func() bool { // missed scrapes hide one
		if time.Since(restarted) > 5*minute {
			u.do("restart", "numbers", "even.0")
			restarted = time.Now()
		}
		return len(p.ask("increase(askback_task_recoveries_total[4s]) > 0")) > 0
	})
	for name := range faulty {
		size := "16MiB"
		if name == "heavy" {
			size = "4MiB"
		}
		submit(name, size, "--", name, natstest.FreeAddress(t))
	}
	defer func() {
		if t.Failed() && store.Running() {
			t.Log(u.try("describe", "heavy"))
			t.Log(u.try("explain", "heavy"))
		}
	}()
	submit("bad", "16MiB", "--", "bad")
	submit("short", "16MiB", "--tags", "gpu")
	lost.stop()
	three.Stop(1)
	p.fire("AskbackDown", "AskbackSupervisorSilent", "AskbackStoreBehind", "AskbackTopologyFailed", "AskbackTopologyShort", "AskbackTopologyProblem",
		"AskbackTaskLogFull", "AskbackTaskRestarts", "AskbackTuplesLost", "AskbackLateTuplesDropped", "AskbackStandbyBehind", "AskbackSavepointOld",
		"AskbackDeliveriesRefused", "AskbackSourceBehind")
	for _, name := range submitted {
		u.do("kill", name, "--wait", "0s")
	}
	nc, foreign := natstest.MakeStream(t, store.ClientURL(), "foreign")
	defer nc.Close()
	p.until("nimbus has deleted the task logs", func() bool {
		list, left := foreign.StreamNames(t.Context(), jetstream.WithStreamListSubject("askback.*.log.>")), 0
		for range list.Name() {
			left++
		}
		return list.Err() == nil && left == 1 // the journal stays
	})
	fill(t, foreign)
	p.fire("AskbackStoreFull")
	for _, late := range []string{program, must.Get(os.Executable())} { // one that the cluster has, and one that it has not
		if _, err := u.try("submit", late, "--name", "refused", "--timeout", "5s"); err == nil || !strings.Contains(err.Error(), "the store of the NATS servers is full") {
			t.Errorf("submit %q to a full store: %v", late, err)
		}
	}
	store.Shutdown()
	three.Stop(2)
	p.fire("AskbackNoLeader", "AskbackNotReady")
	for _, name := range p.rules {
		if !slices.Contains(p.fired(), name) {
			t.Errorf("no fault here makes %s fire", name)
		}
	}
	for _, query := range panels(t) {
		if len(p.ask(query)) == 0 {
			t.Errorf("the dashboard's query returns nothing: %s", query)
		}
	}
}

// panels returns the queries of the dashboard for all topologies.
func panels(t *testing.T) (queries []string) {
	t.Helper()
	text, err := os.ReadFile(deployed + "/grafana/askback.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, expr := range regexp.MustCompile(`"expr": (".*")`).FindAllSubmatch(text, -1) {
		var query string
		if err := json.Unmarshal(expr[1], &query); err != nil {
			t.Fatal(err)
		}
		queries = append(queries, strings.NewReplacer("$__rate_interval", "4s", "$topology", ".*").Replace(query))
	}
	if len(queries) < 20 {
		t.Errorf("the dashboard has %d queries", len(queries))
	}
	return queries
}

const storeSize = 400 << 20

// fill makes the stream "foreign" alone larger than the store, so nothing that others remove makes room. A server takes
// messages until it is beyond its limit, so that works if the other streams hold less than one message.
func fill(t *testing.T, js jetstream.JetStream) {
	t.Helper()
	const messages = 512
	data := make([]byte, storeSize/messages)
	for n := range messages {
		if _, err := js.Publish(t.Context(), "foreign", data); err != nil {
			t.Fatalf("message %d of the %d that fill the store: %v", n+1, messages, err)
		}
	}
}
