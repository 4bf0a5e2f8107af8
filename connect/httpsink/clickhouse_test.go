package httpsink_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/connect/httpsink"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/janitor"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/proc"
	"github.com/askback/askback/internal/testkit/suite"
)

// Tasks are killed, and the server once. It refuses a
// negative number with 400, and a fraction or an unknown element of an Enum with 500.
func TestClickHouse(t *testing.T) {
	suite.System(t)
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	db := startClickHouse(t)
	must.Get(db.query("CREATE TABLE orders (Key String, N UInt32, Kind Enum8('sale' = 1), At DateTime, " +
		"event_id String) ENGINE = ReplacingMergeTree ORDER BY event_id"))

	in, bad := events(30_000, 20), func(e event) bool { return e.N%3001 == 0 }
	good, rejected := split(in, bad)
	var inserts atomic.Int32
	c := httpsink.ClickHouse(db.url, "orders")
	c.User, c.Password = "loader", secret("hush")
	c.AtLeastOnce, c.KeyField = false, "event_id"
	c.Interpret = func(status int, _ []byte) int {
		inserts.Add(1)
		return status
	}
	rows := format.Func(nil, func(dst []byte, e event) ([]byte, error) {
		fields := fmt.Sprintf(`"N":%d,"Kind":"sale"`, e.N)
		if bad(e) {
			fields = []string{`"N":-1`, `"N":0.5`, `"Kind":"gift"`}[e.N%3]
		}
		return fmt.Appendf(dst, `{"Key":%q,%s,"At":"2026-03-01T12:00:00.25+02:00"}`, e.Key, fields), nil
	})
	j := declare(t, in, httpsink.Sink(c, rows)).withDeadLetters().start(faults.Kill(4, seed))
	j.await("some inserts", func() bool { return inserts.Load() >= 10 })
	db.server.Kill()
	db.start()
	j.finish()

	var want strings.Builder
	for _, e := range good {
		fmt.Fprintf(&want, "%s\t%d\n", e.Key, e.N)
	}
	if got := must.Get(db.query("SELECT Key, N FROM orders FINAL ORDER BY N")); got != want.String() {
		t.Errorf("the table has %d rows, want %d: %.200q", strings.Count(got, "\n"), len(good), got)
	}
	if !slices.Equal(j.letters(), rejected) {
		t.Errorf("dead letters: %v", j.dead)
	}

	// Without keys the sink names a setting that this version lacks.
	must.Get(db.query("CREATE TABLE plain (Key String, N UInt32) ENGINE = MergeTree ORDER BY N"))
	c = httpsink.ClickHouse(db.url, "plain")
	c.User, c.Password = "loader", secret("hush")
	declare(t, events(3, 1), jsonSink(c)).start().finish()
	if got := must.Get(db.query("SELECT count() FROM plain")); got != "3\n" {
		t.Errorf("the table has %q rows, want 3", got)
	}
}

// A clickHouse is a server of the test's own, on loopback.
type clickHouse struct {
	t                 *testing.T
	program, dir, url string
	server            *proc.Process
}

const clickHouseConfig = `<yandex>
<logger><level>warning</level><console>1</console></logger>
<listen_host>127.0.0.1</listen_host><http_port>%d</http_port>
<path>%s/data/</path><users_config>config.xml</users_config>
<mark_cache_size>16777216</mark_cache_size><timezone>UTC</timezone>
<profiles><default/></profiles><quotas><default/></quotas>
<users><loader>
<password>hush</password><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>
</loader></users>
</yandex>`

func startClickHouse(t *testing.T) *clickHouse {
	program, err := exec.LookPath("clickhouse-server")
	if err != nil {
		program, err = exec.LookPath("/usr/sbin/clickhouse-server")
	}
	if err != nil {
		suite.Lacks(t, "there is no ClickHouse: install Debian's package clickhouse-server")
	}
	port := 0
	for port == 0 { // below those of clients, which could take it while the server is down
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", 10000+rand.IntN(20000))); err == nil {
			port = l.Addr().(*net.TCPAddr).Port
			must.Do(t, l.Close())
		}
	}
	c := &clickHouse{t: t, program: program, dir: janitor.Dir(t, "askback-clickhouse-")}
	c.url = fmt.Sprint("http://127.0.0.1:", port)
	must.Do(t, os.WriteFile(filepath.Join(c.dir, "config.xml"), fmt.Appendf(nil, clickHouseConfig, port, c.dir), 0o600))
	janitor.After(t, `[ ! -e "$1" ] || kill -KILL "$(cat "$1")"`, filepath.Join(c.dir, "pid"))
	c.start()
	return c
}

// start runs the server with the data that it has, and returns when it answers.
func (c *clickHouse) start() {
	log := must.Get(os.Create(filepath.Join(c.dir, "log")))
	defer log.Close()
	cmd := exec.Command(c.program, "--config-file=config.xml")
	cmd.Dir, cmd.Stdout, cmd.Stderr = c.dir, log, log
	c.server = must.Get(proc.Start(cmd, filepath.Join(c.dir, "pid")))
	c.t.Cleanup(c.server.Kill)
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	answers := func() bool {
		_, err := c.query("SELECT 1")
		return err == nil
	}
	if err := c.server.Await(ctx, 20*time.Millisecond, answers); err != nil {
		suite.OutOfTime(c.t, "ClickHouse has not started: %v\n%s", err, must.Get(os.ReadFile(log.Name())))
	}
}

func (c *clickHouse) query(sql string) (string, error) {
	request := must.Get(http.NewRequest(http.MethodPost, c.url, strings.NewReader(sql)))
	request.SetBasicAuth("loader", "hush")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", response.Status, text)
	}
	return string(text), err
}
