package sinktest_test

import (
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	natsd "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/connect/jetstream"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/disktest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// An outside is a part of the outside that can be taken away and given back.
type outside struct {
	away, back func()
	// shown is what the reason in the state of a task holds while the outside is away for long.
	shown string
	// patient is set where no task needs to be restarted for the outage.
	patient bool
}

const (
	outageNumbers = 20_000
	outages       = 6
	shortOutage   = 50 * time.Millisecond
)

// longOutage is the least length of the last outage, which outlasts the retries of clients and sinks. It goes on until its reason is shown.
const longOutage = 4 * time.Second

// outlive runs a topology while the outside is away for a moment several times, and then for long, and checks that the run
// shows the reason meanwhile.
func outlive(t *testing.T, of topology.Topology, o outside, opts ...askback.Option) {
	t.Helper()
	var running, isAway, shown atomic.Bool
	var seen sync.Map // reasons
	opts = append(opts, askback.OnProgress(func(p askback.Progress) {
		if len(p.Tasks) > 0 && !slices.ContainsFunc(p.Tasks, func(i askback.TaskInfo) bool { return i.State != askback.Running }) {
			running.Store(true)
		}
		for _, x := range p.Problems() {
			if isAway.Load() && x.Kind == askback.ProblemOutage && strings.Contains(x.Text, o.shown) {
				shown.Store(true)
			}
		}
		for _, i := range p.Tasks {
			err := errors.Join(i.LogError, i.Err)
			if !isAway.Load() || err == nil || i.LogError == nil && i.State != askback.Restarting && i.State != askback.Restoring {
				continue
			}
			seen.Store(err.Error(), true)
			if strings.Contains(err.Error(), o.shown) {
				shown.Store(true)
			}
		}
	}))
	ended := make(chan error, 1)
	go func() {
		report, err := askback.Run(t.Context(), of, opts...)
		if o.patient && err == nil {
			for _, task := range report.Tasks {
				if task.Restarts > 0 {
					t.Errorf("%v was restarted %d times for an outage that it could wait for", task.Alias, task.Restarts)
				}
			}
		}
		ended <- err
	}()
	emit := func(upTo int64) {
		if l, ok := of.(lasting); ok {
			l.upTo.Store(upTo)
		}
	}
	early := func(wait time.Duration) bool {
		select {
		case err := <-ended:
			ended <- err
			t.Errorf("the run has ended before the outages did: %v", err)
			return true
		case <-time.After(wait):
			return false
		}
	}
	// until waits for a condition, however busy the machine is, and reports whether the run has ended instead.
	until := func(so *atomic.Bool) (over bool) {
		for deadline := time.Now().Add(time.Minute); !over && !so.Load() && time.Now().Before(deadline); {
			over = early(10 * time.Millisecond)
		}
		return over
	}
	until(&running) // a task that meets an outage while it opens its source is restarted
	for n := range outages + 1 {
		if early(100 * time.Millisecond) {
			break
		}
		o.away()
		length := shortOutage
		if n == outages {
			isAway.Store(true)
			emit(outageNumbers - 10)
			length = nightly.Outage(longOutage)
		}
		over := early(length) || n == outages && until(&shown)
		isAway.Store(false)
		o.back()
		if over {
			break
		}
	}
	emit(outageNumbers)
	must.Do(t, <-ended)
	if !shown.Load() {
		t.Errorf("%q was not shown as the reason to wait; shown was:", o.shown)
		seen.Range(func(reason, _ any) bool { t.Logf("%s", reason); return true })
	}
}

// linesOnce checks that files have the squares of all numbers, each once.
func linesOnce(t *testing.T, dir string) {
	t.Helper()
	parts, err := filepath.Glob(filepath.Join(dir, "out.*"))
	must.Do(t, err)
	seen := make(map[int64]bool)
	for _, part := range parts {
		if strings.HasSuffix(part, ".tmp") {
			t.Errorf("%s is left", part)
			continue
		}
		text, err := os.ReadFile(part)
		must.Do(t, err)
		for line := range strings.Lines(string(text)) {
			var n, square int64
			if _, err := fmt.Sscanf(line, "%d\t%d\n", &n, &square); err != nil || square != n*n || seen[n] {
				t.Fatalf("%s has the line %q, there already: %v, %v", part, line, seen[n], err)
			}
			seen[n] = true
		}
	}
	if len(seen) != outageNumbers {
		t.Errorf("%d numbers were written, want %d", len(seen), outageNumbers)
	}
}

// No outage of the outside costs a value or writes one twice: it is never the tuple's fault.
func TestOutages(t *testing.T) {
	suite.System(t)
	// The cases mostly wait, and t.Parallel would run only one for each processor.
	var cases sync.WaitGroup
	defer cases.Wait()
	slots := make(chan struct{}, 6)
	beside := func(name string, test func(*testing.T)) {
		slots <- struct{}{}
		cases.Go(func() {
			defer func() { <-slots }()
			t.Run(name, test)
		})
	}
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		if s == strategy.Barrier && testing.Short() {
			continue
		}
		every := []askback.Option{askback.WithStrategy(s), askback.WithSnapshotEvery(100 * time.Millisecond)}
		beside("files, disk full, "+s.String(), func(t *testing.T) {
			disk := disktest.Mount(t, 64<<20)
			var release func()
			outlive(t, paced(func(b *topology.Builder) *topology.Node {
				return b.Bolt("out", files.Bolt(filepath.Join(disk.Dir, "out")))
			}),
				outside{away: func() { release = disk.Fill(0) }, back: func() { release() }, shown: "no space left on device"}, every...)
			linesOnce(t, disk.Dir)
		})
		beside("files, permission lost, "+s.String(), func(t *testing.T) {
			disk := disktest.Mount(t, 64<<20)
			outlive(t, paced(func(b *topology.Builder) *topology.Node {
				return b.Bolt("out", files.Bolt(filepath.Join(disk.Dir, "out")))
			}),
				outside{away: func() { disk.Forbid(true) }, back: func() { disk.Forbid(false) }, shown: "operation not permitted"}, every...)
			linesOnce(t, disk.Dir)
		})
		for _, hold := range []bool{false, true} {
			if s == strategy.Barrier && !hold {
				continue
			}
			for _, kind := range []string{"permission lost", "server killed", "disk full"} {
				if hold && kind != "permission lost" && testing.Short() {
					continue
				}
				beside(fmt.Sprintf("postgres, hold %v, %s, %v", hold, kind, s), func(t *testing.T) {
					pgOutages(t, hold, kind, every)
				})
			}
		}
	}
	every := []askback.Option{askback.WithSnapshotEvery(100 * time.Millisecond)}
	beside("jetstream sink, server killed", func(t *testing.T) {
		server := natstest.Start(t)
		nc, js := server.Connect()
		published := squaresStream(t, js)
		c := jetstream.SinkConfig{Conn: nc, Stream: "squares", InFlight: 100, Timeout: time.Second}
		outlive(t, pacedMessages(c), outside{away: server.Kill, back: server.Again, shown: "given up after 1s"}, every...)
		published()
	})
	beside("jetstream sink, stream full", func(t *testing.T) {
		_, js, nc, _ := limited(t)
		published := squaresStream(t, js)
		limit := func(bytes int64) func() {
			return func() {
				_, err := js.UpdateStream(t.Context(), natsjs.StreamConfig{Name: "squares", Subjects: []string{"squares.>"}, Discard: natsjs.DiscardNew, MaxBytes: bytes})
				must.Do(t, err)
			}
		}
		c := jetstream.SinkConfig{Conn: nc, Stream: "squares", InFlight: 100, Timeout: time.Second}
		outlive(t, pacedMessages(c), outside{away: limit(1), back: limit(-1), shown: "maximum bytes exceeded"}, every...)
		published()
	})
	beside("jetstream sink, permission lost", func(t *testing.T) {
		_, js, nc, forbid := limited(t)
		published := squaresStream(t, js)
		c := jetstream.SinkConfig{Conn: nc, Stream: "squares", InFlight: 100, Timeout: time.Second}
		outlive(t, pacedMessages(c), outside{away: func() { forbid("squares.>") }, back: func() { forbid() }, shown: "given up after 1s"}, every...)
		published()
	})
	beside("task log, permission lost", func(t *testing.T) {
		server, _, _, forbid := limited(t)
		dir := t.TempDir()
		of := paced(func(b *topology.Builder) *topology.Node { return b.Bolt("out", files.Bolt(filepath.Join(dir, "out"))) })
		outlive(t, of, outside{away: func() { forbid("askback.squares.log.>") }, back: func() { forbid() }, shown: "the log does not answer"},
			append(every, askback.WithServer(server.ClientURL()))...)
		linesOnce(t, dir)
	})
	beside("task log, server killed", func(t *testing.T) {
		server := natstest.Start(t)
		dir := t.TempDir()
		of := paced(func(b *topology.Builder) *topology.Node { return b.Bolt("out", files.Bolt(filepath.Join(dir, "out"))) })
		outlive(t, of, outside{away: server.Kill, back: server.Again, shown: "the log does not answer"}, append(every, askback.WithServer(server.URL()))...)
		linesOnce(t, dir)
	})
	beside("jetstream source, server killed", func(t *testing.T) {
		server := natstest.Start(t)
		nc, js := server.Connect()
		fillSquares(t, js)
		dir := t.TempDir()
		outlive(t, copied(t, nc, filepath.Join(dir, "out")), outside{away: server.Kill, back: server.Again, shown: "not connected", patient: true},
			append(every, askback.WithWindow(8<<10))...)
		linesOnce(t, dir)
	})
	beside("jetstream source, permission lost", func(t *testing.T) {
		_, js, nc, forbid := limited(t)
		fillSquares(t, js)
		dir := t.TempDir()
		outlive(t, copied(t, nc, filepath.Join(dir, "out")), outside{away: func() { forbid("$JS.API.CONSUMER.>") }, back: func() { forbid() }, shown: "has not answered for 5s", patient: true},
			append(every, askback.WithWindow(8<<10))...)
		linesOnce(t, dir)
	})
}

// pgOutages is TestOutages for a table.
func pgOutages(t *testing.T, hold bool, kind string, opts []askback.Option) {
	pg := pgtest.Start(t)
	db, err := sql.Open("pgx", pg.DSN())
	must.Do(t, err)
	defer func() { _ = db.Close() }()
	db.SetMaxIdleConns(0) // the server may be killed between two statements
	exec := func(statement string) {
		t.Helper()
		_, err := db.Exec(statement)
		must.Do(t, err)
	}
	exec("CREATE ROLE writer LOGIN")
	exec("GRANT CREATE ON SCHEMA public TO writer")
	var o outside
	switch kind {
	case "server killed":
		exec("CREATE TABLE squares (n bigint, square bigint)")
		o = outside{away: pg.Kill, back: pg.Again, shown: "table squares"}
	case "permission lost":
		exec("CREATE TABLE squares (n bigint, square bigint)")
		o = outside{away: func() { exec("REVOKE ALL ON squares FROM writer") }, back: func() { exec("GRANT ALL ON squares TO writer") }, shown: "permission denied"}
	case "disk full":
		disk := disktest.Mount(t, 64<<20)
		pg.Own(disk.Dir)
		exec("CREATE TABLESPACE small LOCATION '" + disk.Dir + "'")
		t.Cleanup(pg.Kill) // before the disk goes
		exec("CREATE TABLE squares (n bigint, square bigint) TABLESPACE small")
		var release func()
		// The code is disk_full. The server's words depend on whether a part of its block still fitted.
		o = outside{away: func() { release = disk.Fill(0) }, back: func() { release() }, shown: "SQLSTATE 53100"}
	}
	exec("GRANT ALL ON squares TO writer")
	c := postgres.Config{
		Open:  func() (*sql.DB, error) { return sql.Open("pgx", pg.DSN()+" user=writer") },
		Table: "squares", Batch: 200, Hold: hold, Columns: postgres.Columns("n", "square"), Timeout: time.Second,
	}
	of := paced(func(b *topology.Builder) *topology.Node {
		return b.Bolt("out", postgres.Bolt(c)).Tick(20 * time.Millisecond)
	})
	outlive(t, of, o, opts...)
	var got string
	must.Do(t, db.QueryRow("SELECT format('%s %s %s %s', count(*), count(DISTINCT n), sum(n), count(*) FILTER (WHERE square <> n * n)) FROM squares").Scan(&got))
	if want := fmt.Sprint(outageNumbers, outageNumbers, outageNumbers*(outageNumbers-1)/2, 0); got != want {
		t.Errorf("count, distinct, sum, wrong: %s, want %s", got, want)
	}
}

// squaresStream makes a stream, and returns a function that checks that it has the square of each number once.
func squaresStream(t *testing.T, js natsjs.JetStream) (check func()) {
	t.Helper()
	stream, err := js.CreateStream(t.Context(), natsjs.StreamConfig{Name: "squares", Subjects: []string{"squares.>"}, Discard: natsjs.DiscardNew})
	must.Do(t, err)
	return func() {
		t.Helper()
		info, err := stream.Info(t.Context(), natsjs.WithSubjectFilter("squares.>"))
		must.Do(t, err)
		if len(info.State.Subjects) != outageNumbers || info.State.Msgs != outageNumbers {
			t.Errorf("the stream has %d numbers in %d messages, want %d", len(info.State.Subjects), info.State.Msgs, outageNumbers)
		}
	}
}

// fillSquares makes a stream of all numbers.
func fillSquares(t *testing.T, js natsjs.JetStream) {
	t.Helper()
	squaresStream(t, js)
	for i := range outageNumbers {
		_, err := js.PublishAsync("squares."+strconv.Itoa(i), []byte(strconv.Itoa(i)), natsjs.WithStallWait(time.Minute))
		must.Do(t, err)
	}
	<-js.PublishAsyncComplete()
}

// paced is a topology of rows that takes at least four seconds for its numbers. Half of them are emitted before the last outage.
func paced(sink func(*topology.Builder) *topology.Node) topology.Topology {
	b, upTo := topology.New("squares"), &atomic.Int64{}
	upTo.Store(outageNumbers / 2)
	number := func(i int64, out spout.Emitter) error {
		if i >= upTo.Load() {
			return spout.ErrIdle
		}
		return out.Emit(i, i*i)
	}
	b.Spout("numbers", spout.Generate(outageNumbers, number).Rate(outageNumbers/4)).
		Parallel(2).Fields("n", "square")
	sink(b).Parallel(2).Shuffle("numbers")
	return lasting{b, upTo}
}

// A lasting topology has numbers left to emit during the last outage, and some after it, however long the outages take on a busy
// machine: its source is idle, or its sink waits, from upTo on.
type lasting struct {
	topology.Topology
	upTo *atomic.Int64
}

// pacedMessages publishes them.
func pacedMessages(c jetstream.SinkConfig) topology.Topology {
	return paced(func(b *topology.Builder) *topology.Node {
		return b.Bolt("out", jetstream.Bolt(c, func(t tuple.Tuple) jetstream.Message { return message(t.Int(0), t.Int(1)) }))
	})
}

// copied reads the numbers of the stream, and writes them with their squares to files.
// Three quarters are left for the last outage, however long the others take.
func copied(t *testing.T, nc *nats.Conn, path string) topology.Topology {
	ctx, lines, upTo := t.Context(), 0, &atomic.Int64{}
	upTo.Store(outageNumbers / 4)
	b := topology.New("squares")
	b.Spout("numbers", jetstream.Spout(nc, "squares", jetstream.Data).Ends()).Fields("n")
	b.Bolt("out", files.Bolt(path, files.Format(func(dst []byte, t tuple.Tuple) []byte {
		if lines++; lines%20 == 0 {
			time.Sleep(4 * time.Millisecond) // the outages come before the end
		}
		n, _ := strconv.ParseInt(string(t.Bytes(0)), 10, 64)
		for n >= upTo.Load() && ctx.Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		return fmt.Appendf(dst, "%d\t%d", n, n*n)
	}))).Shuffle("numbers")
	return lasting{b, upTo}
}

// limited starts a server with a user, and returns a function that forbids the user to publish to some subjects.
func limited(t *testing.T) (*natsd.Server, natsjs.JetStream, *nats.Conn, func(subjects ...string)) {
	t.Helper()
	dir := t.TempDir()
	port := natstest.FreePort(t)
	options := func(deny []string) *natsd.Options {
		user := &natsd.User{Username: "u", Password: "u", Permissions: &natsd.Permissions{Publish: &natsd.SubjectPermission{Allow: []string{">"}, Deny: deny}}}
		return &natsd.Options{
			Host: "127.0.0.1", Port: port, JetStream: true, StoreDir: dir, NoSigs: true, NoLog: true, Users: []*natsd.User{user}, NoAuthUser: "u",
		}
	}
	s := natstest.Serve(t, options(nil))
	natstest.Ready(t, s)
	nc, err := nats.Connect(s.ClientURL(), nats.Timeout(time.Minute), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}), nats.MaxReconnects(-1), nats.ReconnectWait(10*time.Millisecond))
	must.Do(t, err)
	t.Cleanup(nc.Close)
	js, err := natsjs.New(nc, natsjs.WithDefaultTimeout(time.Minute))
	must.Do(t, err)
	return s, js, nc, func(subjects ...string) { must.Do(t, s.ReloadOptions(options(subjects))) }
}
