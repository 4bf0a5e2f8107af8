package jobs

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"net/http/httptest"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/httpsink"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/connect/s3"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/history"
	"github.com/askback/askback/internal/cluster/worker"
	"github.com/askback/askback/internal/recovery/strategies"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/testkit/browsertest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/web"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

type displayRow struct{ ID, Cents int64 }

func idOf(r displayRow) int64 { return r.ID }

// No test here connects to anything: the topologies are only built.
var (
	brokers       = kafka.Config{Brokers: []string{"127.0.0.1:1"}}
	asJSON        = format.JSON[displayRow]()
	displayTotals = postgres.Config{Table: "totals", Open: func() (*sql.DB, error) { return nil, errors.New("not opened") }}
)

// displayShop joins a table of PostgreSQL to one that it makes of a topic, and mirrors the result.
func displayShop() *stream.Topology {
	t := stream.New("shop")
	dsn := func() (string, error) { return "postgres://shop:hunter2@127.0.0.1:1/shop", nil }
	accounts := postgres.Table[displayRow](postgres.Follow(t, "db", postgres.FollowConfig{DSN: dsn}), "accounts")
	orders := stream.From(t, "orders", kafka.Source(brokers, asJSON, "shop.orders"))
	latest := table.Latest(orders.Rebalance(), "latest", idOf, nil)
	joined := table.Join(accounts, latest, idOf, idOf).Inner("joined")
	sums := table.Map(joined, "sums", func(p table.Pair[displayRow, displayRow]) displayRow { return p.Left })
	mirror := displayTotals
	mirror.Key = []string{"id"}
	table.To(sums, "out", postgres.Mirror[displayRow](mirror))
	return t
}

// A displayJob is a web.Source of a topology that has run for an hour.
type displayJob struct {
	cluster.Description
	hour history.Recorder
}

func jobOf(t *testing.T, top *stream.Topology, s strategy.Strategy) *displayJob {
	t.Helper()
	recovers := must.Get(strategies.Of(s))
	plan, err := top.Builder().BuildWith(recovers.Extension, recovers.Described())
	must.Do(t, err)
	j := &displayJob{}
	j.Record = cluster.Record{Spec: *worker.SpecOf(plan, recovers), Status: cluster.Active, Submitted: time.Now()}
	j.Workers = []cluster.WorkerStatus{{Tasks: j.Record.Spec.Tasks(), Heartbeat: &cluster.Heartbeat{}}}
	w := &j.Workers[0]
	for _, alias := range w.Tasks {
		w.Heartbeat.Tasks = append(w.Heartbeat.Tasks, status.Task{Alias: alias, State: status.Running})
	}
	for ago := history.Span; ago >= 0; ago -= history.Interval {
		wave := math.Sin(ago.Minutes() / 7)
		for i := range w.Heartbeat.Tasks {
			task := &w.Heartbeat.Tasks[i]
			if j.Record.Spec.Operator(task.Alias.Operator).Spout {
				task.ProcessReadRecords += uint64(600 + 270*wave)
				task.Lag = new(int64(2048 * (1 + max(0, -40*wave))))
			}
		}
		w.LastHeartbeat = time.Now().Add(-ago)
		j.hour.Add(w.LastHeartbeat, &j.Description)
	}
	return j
}

func (j *displayJob) List(context.Context) (*cluster.ListReply, error) {
	return &cluster.ListReply{}, nil
}

func (j *displayJob) Describe(context.Context, string) (*cluster.Description, error) {
	return &j.Description, nil
}

func (j *displayJob) Explain(context.Context, string, int) (*cluster.ExplainReply, error) {
	return &cluster.ExplainReply{}, nil
}

func (j *displayJob) History(context.Context, string) (*cluster.History, error) {
	return j.hour.History(), nil
}

// serve returns the address of the job's page.
func (j *displayJob) serve(t *testing.T) string {
	server := httptest.NewServer(web.New(j))
	t.Cleanup(server.Close)
	return server.URL + "/topology/" + j.Record.Spec.Name
}

// fail lets the first task of an operator fail with a panic.
func (j *displayJob) fail(operator string) {
	tasks := j.Workers[0].Heartbeat.Tasks
	task := &tasks[slices.IndexFunc(tasks, func(t status.Task) bool { return t.Alias.Operator == operator })]
	task.State = status.Failed
	task.Failure = status.FailureOf(task.Alias, &bolt.PanicError{Alias: task.Alias, Value: "boom", Stack: debug.Stack()})
	j.Record.Status, j.Record.Failure = cluster.Failed, task.Failure
}

// edgesOf returns the edges of the first graph of a page, as "from>to", sorted.
func edgesOf(page string) string {
	wide, _, _ := strings.Cut(page, "scroll tall")
	var all []string
	for _, m := range regexp.MustCompile(`data-edge="\S+&gt;(\S+)".*?<title>(\S+)`).FindAllStringSubmatch(wide, -1) {
		all = append(all, m[2]+">"+m[1])
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestInternalStepsAreFolded(t *testing.T) {
	address := jobOf(t, displayShop(), strategy.Backtrack).serve(t)
	page := get(t, address)
	if got, want := edgesOf(page), "accounts>joined db>accounts joined>out latest>joined orders>latest"; got != want {
		t.Errorf("the edges are %q, want %q", got, want)
	}
	const rounds = "db-edits-rounds"
	if strings.Contains(page, "operator-"+rounds) || !strings.Contains(get(t, address+"?steps=all"), "operator-"+rounds) {
		t.Errorf("%s is to have a row only on request", rounds)
	}

	failed := jobOf(t, displayShop(), strategy.Backtrack)
	failed.fail(rounds)
	if !strings.Contains(get(t, failed.serve(t)), `data-node="`+rounds) {
		t.Error("an internal step that has failed is folded")
	}

	tracked := stream.New("tracked")
	discard(stream.From(tracked, "in", stream.Slice(1)), "a")
	if got := edgesOf(get(t, jobOf(t, tracked, strategy.Acker).serve(t))); got != "in>a" {
		t.Errorf("under acker the edges are %q", got)
	}
}

func TestPageNamesTopicsAndTables(t *testing.T) {
	page := get(t, jobOf(t, displayShop(), strategy.Backtrack).serve(t))
	for _, want := range []string{
		"<small>table accounts</small>", "<small>topic shop.orders</small>", "<small>table totals</small>",
		"db is <b>2 KiB of WAL</b> behind", "orders is <b>2,048 offsets</b> behind", "peak 87/s", `id="lag-orders"`,
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if strings.Contains(page, "hunter2") {
		t.Error("the page shows the password")
	}
}

func TestConnectorsNameThemselves(t *testing.T) {
	messages := jetstream.Messages(&nats.Conn{}, "ORDERS")
	hook := httpsink.Config{URL: "https://me:hunter2@example.com/hunter2?key=hunter2"}
	for _, c := range []struct {
		connector  any
		name, unit string
	}{
		{kafka.Source(brokers, asJSON, "a", "b"), "topics a, b", "offsets"},
		{kafka.Source(brokers, asJSON).Matching("shop.*"), "topics matching shop.*", "offsets"},
		{kafka.Sink(brokers, asJSON, "a"), "topic a", ""},
		{kafka.Mirror(kafka.Sink(brokers, asJSON, "a")), "topic a", ""},
		{postgres.Sink[displayRow](displayTotals), "table totals", ""},
		{messages, "stream ORDERS", "messages"},
		{jetstream.Read(messages, asJSON), "stream ORDERS", "messages"},
		{jetstream.Write(jetstream.SinkConfig{Stream: "OUT"}, asJSON), "stream OUT", ""},
		{files.Lines("a", "b"), "a, b", ""},
		{files.Read(asJSON, "in"), "in", ""},
		{files.Follow(asJSON, "*.log"), "*.log", "bytes"},
		{files.Watch(asJSON, "inbox"), "inbox", "bytes"},
		{files.Sink[displayRow]("out"), "out", ""},
		{files.Write(asJSON, "out"), "out", ""},
		{s3.Watch(s3.Config{}, asJSON, "s3://shop/in"), "s3://shop/in", "bytes"},
		{s3.Write(s3.Config{}, asJSON, "s3://shop/out"), "s3://shop/out", ""},
		{journal.Webhook("127.0.0.1:1", asJSON), "webhook 127.0.0.1:1", "messages"},
		{httpsink.Sink(hook, asJSON), "https://example.com", ""},
	} {
		var d meaning.Display
		d.Add(c.connector)
		if !slices.Equal(d.Names, []string{c.name}) || d.LagUnit != c.unit {
			t.Errorf("%T has %+v, want %q and %q", c.connector, d, c.name, c.unit)
		}
	}
}

// A named source has any name.
type named struct {
	displayNumbers
	name string
}

func (n named) DisplayName() string { return n.name }

func TestNamesHoldNoCredentials(t *testing.T) {
	for name, want := range map[string]string{
		"s3://key:hun/te@r2@shop/in":       "s3://…@shop/in",
		"https://shop/in?sig=hunter2":      "https://shop/in?…",
		"table host=db Password = hunter2": "table host=db Password =…",
		"logs/app-?.log":                   "logs/app-?.log",
		"x" + strings.Repeat("é", 500):     "x" + strings.Repeat("é", 99) + "…",
	} {
		st := stream.New("named")
		discard(stream.From(st, "in", named{name: name}), "a")
		got := jobOf(t, st, strategy.Backtrack).Record.Spec.Operators[0].Names
		if !slices.Equal(got, []string{want}) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// displayChain returns a topology of so many operators in a row.
func displayChain(operators int) *stream.Topology {
	t := stream.New("chain")
	s := stream.From(t, "in", stream.Slice(1))
	for i := 1; i < operators; i++ {
		s = stream.Filter(s.Rebalance(), fmt.Sprint("step-", i), func(int) bool { return true })
	}
	return t
}

// In a browser each graph fits the window, and a stack opens on request and stays open.
func TestBrowser(t *testing.T) {
	suite.System(t)
	t.Parallel()
	const fits = `[...document.querySelectorAll("#graph .scroll")].every(e => e.scrollWidth <= e.clientWidth)`
	tab := browsertest.Start(t).Open(jobOf(t, displayShop(), strategy.Backtrack).serve(t))
	tab.Until(fits)
	tab.Shoot("shop")
	tab.Audit()
	tab.Follow("#view a", "Show 3 internal steps")
	tab.Until(`document.querySelector("[data-node=db-edits-rounds]") && ` + fits)
	tab.Shoot("shop-unfolded")

	for _, operators := range []int{7, 12, 50} {
		tab.Go(jobOf(t, displayChain(operators), strategy.Backtrack).serve(t))
		tab.Until(fits)
		tab.Shoot(fmt.Sprint("chain-", operators))
	}
	tab.Follow("#view a", "Full size")
	tab.Until("!" + fits)

	failed := jobOf(t, displayShop(), strategy.Backtrack)
	failed.fail("joined")
	tab.Go(failed.serve(t))
	const shown = `document.querySelector(".failure").innerText`
	tab.Until(shown + `.includes("boom") && !document.querySelector(".failure pre").checkVisibility()`)
	tab.Shoot("failed")
	tab.Eval(`document.querySelector(".failure summary").click()`, nil)
	tab.Eval(`document.querySelector("#live").textContent = ""`, nil)
	tab.Until(`document.querySelector("#live").textContent === "live"`) // it has been refreshed
	tab.Until(shown + `.includes("page_test.go")`)
	tab.Shoot("failed-stack")
	tab.Audit()
}
