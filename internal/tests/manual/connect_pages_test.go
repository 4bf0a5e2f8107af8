package manual_test

import (
	"compress/gzip"
	"database/sql"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// connectGuide has the first jobs with files, Kafka and PostgreSQL, each with one shell block.
const connectGuide = "../guides/connect"

func TestConnectFiles(t *testing.T) {
	suite.System(t)
	s := newConnectSite(t, connectGuide)
	const lines = 20_000
	var text, packed, want strings.Builder
	for n := 1; n <= lines; n += 2 {
		fmt.Fprintf(&text, "ERROR %d\nINFO\n", n)
	}
	z := gzip.NewWriter(&packed)
	must.Get(z.Write([]byte(text.String())))
	must.Do(t, z.Close())
	s.write("logs/a.log", text.String())
	s.write("logs/a.log.bak", text.String())
	s.write("logs/old/b.gz", packed.String())
	for _, file := range []string{"logs/a.log", "logs/old/b.gz"} {
		for n := 1; n <= lines; n += 2 {
			fmt.Fprintf(&want, `{"File":%q,"Line":%d,"Text":"ERROR %[2]d"}`+"\n", file, n)
		}
	}

	s.run(s.blocks["sh"][0], 0, "2 tasks killed")
	if got := s.cat("out/*"); got != want.String() {
		t.Errorf("the output has %d bytes, want %d:\n%.200s", len(got), want.Len(), got)
	}
	s.run("rm -r store\n"+s.blocks["sh"][0], 1, "output exists already")
}

func TestConnectJetStream(t *testing.T) {
	suite.System(t)
	s := newConnectSite(t, "jetstream")
	_, js := s.nats()
	ctx := t.Context()
	must.Get(js.CreateStream(ctx, natsjs.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.>"}}))
	large := must.Get(js.CreateStream(ctx, natsjs.StreamConfig{Name: "LARGE", Subjects: []string{"large"}}))
	stored := func() int { return int(must.Get(large.Info(ctx)).State.Msgs) }
	var want []string
	order := func() {
		for range 100 {
			want = append(want, fmt.Sprintf("%1001d", len(want)))
			must.Get(js.Publish(ctx, "orders.eu.de", []byte("small")))
			must.Get(js.Publish(ctx, "orders.us.ny", make([]byte, 1001)))
			must.Get(js.Publish(ctx, "orders.eu.fr", []byte(want[len(want)-1])))
		}
		s.until("the orders are copied", func() bool { return stored() >= len(want) })
	}

	stop := s.start(s.blocks["sh"][0])
	order()
	stop(os.Kill)
	stop = s.start(s.blocks["sh"][0])
	order()
	if status, out := stop(syscall.SIGTERM); status != 130 || !strings.Contains(out, "drained") {
		t.Errorf("exit status %d, want 130 after a drain", status)
	}
	if stored() != len(want) {
		t.Fatalf("%d messages, want %d", stored(), len(want))
	}
	for i := range want {
		if got := string(must.Get(large.GetMsg(ctx, uint64(i+1))).Data); got != want[i] {
			t.Fatalf("message %d is order %s", i, strings.TrimSpace(got))
		}
	}
}

func TestConnectPostgres(t *testing.T) {
	suite.System(t)
	s := newConnectSite(t, connectGuide)
	pg := pgtest.Start(t)
	db := must.Get(sql.Open("pgx", pg.DSN()))
	defer db.Close()
	must.Get(db.Exec(s.blocks["sql"][0]))
	s.env = append(s.env, "DSN="+pg.DSN()+" user=loader")
	s.write("visits.txt", strings.Repeat("/home\n", 5000)+"no path\n"+strings.Repeat("/cart\n", 5000))
	load := func() {
		t.Helper()
		s.run(s.blocks["sh"][2], 0, "2 tasks killed")
		var rows, distinct int
		const count = "SELECT count(*), count(DISTINCT line_number) FROM visits"
		must.Do(t, db.QueryRow(count).Scan(&rows, &distinct))
		if rows != 10_000 || distinct != rows {
			t.Errorf("%d rows of %d lines, want 10000 of each", rows, distinct)
		}
		dead := s.cat("rejected.json")
		if strings.Count(dead, "\n") != 1 || !strings.Contains(dead, `"LineNumber":5001`) {
			t.Errorf("rejected: %s, want line 5001", dead)
		}
	}

	load()
	s.run("rm -r store rejected.json\n"+s.blocks["sh"][2], 1, "output exists already")
	s.run("rm -r store", 0, "")
	must.Get(db.Exec(s.blocks["sql"][1]))
	load()
}

func TestConnectJournal(t *testing.T) {
	suite.System(t)
	if _, err := exec.LookPath("curl"); err != nil {
		suite.Lacks(t, "there is no curl on this machine: install Debian's package curl")
	}
	s := newConnectSite(t, "http")
	nc, _ := s.nats()
	addr := natstest.FreeAddress(t)
	s.env = append(s.env, "ADDR="+addr)
	receive := func() func(os.Signal) (int, string) {
		stop := s.start("./receiver")
		s.until("the receiver listens", func() bool {
			c, err := net.Dial("tcp", addr)
			return err == nil && c.Close() == nil
		})
		return stop
	}

	stop := receive()
	s.run(s.script("batch-1"), 0, `{"lines":2,"seq":1}`)
	stop(os.Kill)
	s.until("the server has noticed the kill", func() bool {
		_, err := nc.Request("clicks.app", nil, 100*time.Millisecond)
		return err == nats.ErrNoResponders
	})
	stop = receive()
	s.run(s.script("batch-1"), 0, `{"lines":2,"seq":1,"duplicate":true}`)
	if reply := must.Get(nc.Request("clicks.app", []byte("tap"), time.Minute)); string(reply.Data) != "+OK" {
		t.Errorf("the reply is %q", reply.Data)
	}
	if status, _ := stop(syscall.SIGTERM); status != 0 {
		t.Errorf("exit status %d after SIGTERM", status)
	}

	s.env = append(s.env, "NATS_URL=nats://admin:admin@"+nc.ConnectedAddr())
	s.start("./clicks --dir store")
	const want = `journal.clicks.http.web {"user":1}
journal.clicks.http.web {"user":2}
journal.clicks.nats.clicks.app tap
`
	s.until("the topology has written each line once", func() bool { return s.cat("seen.????????") == want })
}

// The table under "Strategies" in connect.md has a row for each of these sinks.
func TestConnectRejectedStrategies(t *testing.T) {
	type row struct{ N int }
	publish := func(atLeastOnce bool) stream.Sink[row] {
		c := jetstream.SinkConfig{Conn: new(nats.Conn), Stream: "S", AtLeastOnce: atLeastOnce}
		return jetstream.Sink(c, func(row) (m jetstream.Message) { return m })
	}
	insert := func(hold bool) stream.Sink[row] {
		open := func() (*sql.DB, error) { return nil, sql.ErrConnDone }
		return postgres.Sink[row](postgres.Config{Open: open, Table: "t", Hold: hold})
	}
	checkStrategies(t, "files", files.Sink[row]("out"))
	checkStrategies(t, "JetStream", publish(false))
	checkStrategies(t, "JetStream with `AtLeastOnce`", publish(true))
	checkStrategies(t, "PostgreSQL", insert(false))
	checkStrategies(t, "PostgreSQL with `Hold`", insert(true))
}

// checkStrategies checks that a row of that table says "rejected" for exactly the strategies under
// which a job with the sink has no plan.
func checkStrategies[T any](t *testing.T, name string, sink stream.Sink[T]) {
	t.Helper()
	_, table, _ := strings.Cut(connectPage(t, connectGuide), "## Strategies")
	cells := func(first string) []string {
		found := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(first) + ` \| (.*) \|$`).FindStringSubmatch(table)
		if found == nil {
			t.Fatalf("connect.md has no row for %s", first)
		}
		return strings.Split(found[1], " | ")
	}
	header, row := cells("sink"), cells(name)
	for _, under := range strategy.All() {
		column := slices.Index(header, "`"+under.String()+"`")
		if column < 0 {
			t.Fatalf("connect.md has no column for %v", under)
		}
		var value T
		top := stream.New("t")
		stream.To(stream.From(top, "in", stream.Slice(value)), "out", sink)
		_, err := askback.Plan(top, askback.WithStrategy(under))
		if (row[column] == "rejected") != (err != nil) {
			t.Errorf("connect.md says %q for %s under %v; the error is %v", row[column], name, under, err)
		}
	}
}

// Readers search the tables under "Common errors" for the message that they got.
func TestConnectErrorMessages(t *testing.T) {
	for _, page := range []string{"files"} {
		source := read(t, root+"/bolt/bolt.go") + read(t, root+"/internal/connector/scan/scanner.go")
		sources := append(glob(t, root, "connect", page, "*.go"), glob(t, root, "internal/connector/sink", "*.go")...)
		if page == "files" {
			sources = append(sources, glob(t, root, "connect/files/internal/*/*.go")...)
		}
		for _, file := range sources {
			if !strings.HasSuffix(file, "_test.go") {
				source += read(t, file)
			}
		}
		_, table, _ := strings.Cut(connectPage(t, page), "## Common errors")
		for _, m := range regexp.MustCompile("(?m)^\\| `([^`]+)`").FindAllStringSubmatch(table, -1) {
			if !strings.Contains(source, m[1]) {
				t.Errorf("%s.md: no error says %q", page, m[1])
			}
		}
	}
}
