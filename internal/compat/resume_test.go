package compat

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/compat/scenario"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/strategy"
)

// patience bounds every wait.
const patience = 2 * time.Minute

func fixturePath(format int, name string) string {
	return filepath.Join("testdata", fmt.Sprint("format", format), name+".tar.gz")
}

// writers are the commits of the releases, by their formats. The other formats lie between releases.
var writers = map[int]string{1: "1dc19132", 6: "2c1d4c47", 7: "b8f39f57", 8: "6d7d0e0a"}

// newestReleased is the format of the last release.
var newestReleased = slices.Max(slices.Collect(maps.Keys(writers)))

// sample names the fixtures of each release that every run resumes.
var sample = []string{
	"folds-backtrack", "windows-barrier", "files-backtrack", "streams-backtrack", "direct-backtrack",
	"letters-backtrack", "joins" + savedSuffix,
}

// sampled reports whether this run resumes a fixture. CI adds all of the last release to the sample,
// and the nightly run all others.
func sampled(path string) bool {
	name := strings.TrimSuffix(filepath.Base(path), ".tar.gz")
	for format := range writers {
		if path == fixturePath(format, name) {
			return slices.Contains(sample, name) || nightly.Full() && format == newestReleased || nightly.Long()
		}
	}
	return nightly.Long()
}

// fixtureNames returns the names of the fixtures that a format must have.
func fixtureNames() (names []string) {
	for _, s := range scenario.All {
		if names = append(names, s.Name()); saves(s) {
			names = append(names, s.Shape+savedSuffix)
		}
	}
	return append(names, clusterFixture)
}

// A format has fixtures from its release on, and only that release has written them.
func TestReleasedFormatsHaveFixtures(t *testing.T) {
	if stored.Format > newestReleased+1 {
		t.Errorf("format %d has no fixtures: only a released format needs a successor", stored.Format-1)
	}
	for format, commit := range writers {
		note := filepath.Join(filepath.Dir(fixturePath(format, "")), "COMMIT")
		named := strings.Fields(string(must.Get(os.ReadFile(note))))
		if len(named) != 1 || !strings.HasPrefix(named[0], commit) {
			t.Errorf("%s names %v, want only %s: a changed encoding needs a new format", note, named, commit)
		}
	}
	for _, name := range fixtureNames() {
		if _, err := os.Stat(fixturePath(newestReleased, name)); err != nil {
			t.Errorf("%v: run the command in doc.go", err)
		}
	}
}

func TestResume(t *testing.T) { resumeAll(t, nil) }

func TestResumePostgres(t *testing.T) {
	suite.System(t)
	resumeAll(t, pgtest.StartLogical(t))
}

// No read shows less than one before the kill has, though the snapshot is older.
func TestReadsDoNotGoBack(t *testing.T) {
	s := must.Get(scenario.Named("viewed-backtrack"))
	t.Chdir(unpack(t, must.Get(os.ReadFile(fixturePath(newestReleased, s.Name())))))
	seen := must.Get(strconv.ParseInt(string(must.Get(os.ReadFile("seen"))), 10, 64))
	job, answered := new(askback.Job), make(chan struct{})
	var first atomic.Int64
	e := &scenario.Env{Size: scenario.Size, Pauses: true, Read: func(_ string, n int64) {
		first.CompareAndSwap(0, n)
		if n == scenario.Size-1 {
			<-answered // a job that has ended answers no read
		}
		select {
		case <-answered:
		case <-time.After(time.Millisecond): // a slow source leaves time for a wrong answer
		}
	}}
	var count int64
	var err error
	go func() {
		defer close(answered)
		count, err = scenario.Count(t.Context(), job)
	}()
	runToEnd(t, s, e, askback.WithJob(job))
	<-answered
	must.Do(t, err)
	if count < seen || first.Load() >= seen {
		t.Errorf("a read shows %d, one before the kill %d, and the source resumed at %d", count, seen, first.Load())
	}
}

// resumeAll resumes the fixtures of all formats: those that need PostgreSQL, or with nil the others.
func resumeAll(t *testing.T, pg *pgtest.Server) {
	paths := must.Get(filepath.Glob("testdata/format*/*-*.tar.gz"))
	if len(paths) == 0 {
		t.Fatal("testdata has no fixtures")
	}
	for _, path := range paths {
		name := strings.TrimSuffix(filepath.Base(path), ".tar.gz")
		if s := must.Get(scenario.Named(name)); (s.Outside == scenario.Postgres) == (pg != nil) && sampled(path) {
			t.Run(filepath.Base(filepath.Dir(path))+"/"+name, func(t *testing.T) {
				resume(t, s, must.Get(os.ReadFile(path)), pg)
			})
		}
	}
}

// resume runs a fixture to its end.
func resume(t *testing.T, s scenario.Scenario, fixture []byte, pg *pgtest.Server, more ...askback.Option) {
	var mu sync.Mutex
	first := map[string]int64{} // the first value that each source has read
	e := &scenario.Env{Size: scenario.Size, Read: func(source string, n int64) {
		mu.Lock()
		defer mu.Unlock()
		if least, ok := first[source]; !ok || n < least {
			first[source] = n
		}
	}}
	t.Chdir(unpack(t, fixture))
	if s.OnDisk && s.Files { // as on another host; the others find their local files
		must.Get(os.Stat("store/state"))
		must.Do(t, os.RemoveAll("store/state"))
	}
	restoreOutside(t, s, e, pg)
	var published []string
	if s.Stalls {
		published = must.Get(s.Got(e))
	}
	if s.Strategy == strategy.Backtrack {
		checkLog(t, s, e, fixture)
	}
	if e.Former = s.Refused != ""; e.Former { // the unchanged program drains the job, and the corrected one continues
		_, err := askback.Run(t.Context(), s.Build(e), s.Options(e)...)
		if err == nil || !strings.Contains(err.Error(), s.Refused) {
			t.Fatalf("%v, want a refusal that names %s", err, s.Refused)
		}
		e.Former = false
	}
	if s.Shape == "streams" {
		// The journal remembers its keys. The source must keep its end, and not read the new lines.
		if !must.Get(e.Push(0)) || must.Get(e.Push(e.Size)) {
			t.Error("the journal does not tell a repeated request from a new one")
		}
	}

	report := runToEnd(t, s, e, more...)
	if !report.Resumed || len(first) == 0 {
		t.Errorf("resumed: %v, with %d sources that read on", report.Resumed, len(first))
	}
	for source, n := range first {
		if n < 10 || n > e.Size*6/10 {
			t.Errorf("source %s went on at value %d of %d: want a stored position in the first half", source, n, e.Size)
		}
		if s.Stalls {
			checkAhead(t, published, source, n)
		}
	}
	if got := report.Totals().Dropped; got != s.Dropped {
		t.Errorf("%d tuples were dropped in both runs, want %d", got, s.Dropped)
	}
	if staged := must.Get(filepath.Glob("out/*.tmp")); len(staged) > 0 {
		t.Errorf("staged files are left: %q", staged)
	}
	compareResult(t, s, e)
}

// restoreOutside starts the servers of a scenario with the data in the working directory.
func restoreOutside(t *testing.T, s scenario.Scenario, e *scenario.Env, pg *pgtest.Server) {
	switch s.Outside {
	case scenario.NATS:
		e.NATS = serve(t, "store")
	case scenario.Postgres:
		e.DSN = emptied(t, pg)
		must.Do(t, e.Exec(string(must.Get(os.ReadFile("tables.sql")))))
	case scenario.Services:
		all := startServices(t, ".")
		all.restore()
		e.Kafka, e.S3, e.HTTP, e.Delivered = all.broker.Addr, all.store.URL, all.receiver.URL, all.delivered
	}
}

// runToEnd runs a scenario until its input ends. An endless one is drained when it has the sequential result.
func runToEnd(t *testing.T, s scenario.Scenario, e *scenario.Env, more ...askback.Option) *askback.Report {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	options := append(s.Options(e), more...)
	if !s.Endless {
		report, err := askback.Run(ctx, s.Build(e), options...)
		must.Do(t, err)
		return report
	}
	var report *askback.Report
	var err error
	var running sync.WaitGroup
	drain := make(chan struct{})
	running.Go(func() {
		defer cancel()
		report, err = askback.Run(ctx, s.Build(e), append(options, askback.WithDrain(drain, 0))...)
	})
	want := slices.Sorted(slices.Values(s.Want(e.Size)))
	for ctx.Err() == nil && !slices.Equal(slices.Sorted(slices.Values(unstamped(s, e))), want) {
		time.Sleep(100 * time.Millisecond)
	}
	close(drain)
	running.Wait()
	if err != nil {
		compareResult(t, s, e)
		t.Fatal(err)
	}
	return report
}

// checkAhead fails unless the sink had published a dead letter that a source, resumed at a value, emits again.
func checkAhead(t *testing.T, published []string, source string, from int64) {
	var letters int64
	for _, line := range published {
		if strings.HasPrefix(line, "dead "+source+" ") {
			letters++
		}
	}
	if letters <= scenario.BadBefore(from) {
		t.Errorf("source %s resumed at value %d, and the sink had only %d of its dead letters", source, from, letters)
	}
}

// unstamped returns the output without what differs from run to run.
func unstamped(s scenario.Scenario, e *scenario.Env) []string {
	got := must.Get(s.Got(e))
	for i := range got {
		got[i] = scenario.Unstamped(got[i])
	}
	return got
}

// compareResult compares the output with the sequential result.
func compareResult(t *testing.T, s scenario.Scenario, e *scenario.Env) {
	got, want := unstamped(s, e), s.Want(e.Size)
	if s.Ordered {
		checkOrder(t, got, e.Size*3/4)
	}
	slices.Sort(got)
	slices.Sort(want)
	if s.Strategy.Guarantee() == strategy.AtLeastOnce {
		got = slices.Compact(got)
	}
	if !slices.Equal(got, want) {
		i := 0
		for i < min(len(got), len(want)) && got[i] == want[i] {
			i++
		}
		t.Errorf("%d lines, want %d. From the first difference:\n got %q\nwant %q",
			len(got), len(want), got[i:min(i+3, len(got))], want[i:min(i+3, len(want))])
	}
}

// checkOrder fails unless each key has its events in order, from a number on that no earlier release has read.
func checkOrder(t *testing.T, lines []string, from int64) {
	newest := map[string]int64{}
	for _, line := range lines {
		var key string
		var n int64
		must.Get(fmt.Sscan(line, &key, &n))
		if n < newest[key] && newest[key] >= from {
			t.Errorf("key %s has event %d after event %d", key, n, newest[key])
			return
		}
		newest[key] = max(newest[key], n)
	}
}

// checkLog fails if a fixture lacks what it is kept for: determinants, incremental snapshots and files.
func checkLog(t *testing.T, s scenario.Scenario, e *scenario.Env, fixture []byte) {
	plan := must.Get(askback.Plan(s.Build(e), s.Options(e)...))
	nc := serve(t, filepath.Join(unpack(t, fixture), "store")) // a copy, since a server repairs its store
	log, err := natslog.Open(t.Context(), nc, natslog.Options{Topology: plan.Name, Attach: true, Timeout: patience})
	must.Do(t, err)
	chain, determinants, files := 0, 0, 0
	var bases, changes int64
	for _, task := range plan.Tasks {
		h, err := checkpoint.Peek(t.Context(), log, task.Alias, checkpoint.Options{})
		must.Do(t, err)
		if h.Damaged > 0 {
			t.Errorf("%d records of %v cannot be read", h.Damaged, task.Alias)
		}
		chain, determinants = max(chain, len(h.Chain)), determinants+len(h.Determinants)
		if m := manifestOf(h.Chain); m != nil {
			base, pieces := m.Size()
			files, bases, changes = files+len(m.Files()), bases+base, changes+pieces
		}
	}
	if s.Files && files == 0 || s.OnDisk && changes == 0 || s.Files && s.OnDisk && bases == 0 {
		t.Errorf("the snapshots list %d files, with %d bytes of bases and %d of changes", files, bases, changes)
	}
	// Only a task that emits while it reads several inputs appends determinants.
	if chain == 0 || s.Increments && chain == 1 || s.Outside != scenario.None && !s.Ordered && determinants == 0 {
		t.Errorf("the longest chain has %d snapshots, and there are %d determinant records", chain, determinants)
	}
	t.Logf("longest chain: %d snapshots; %d determinant records; %d files", chain, determinants, files)
}

// manifestOf returns that of a chain; nil if the state is in the snapshots.
func manifestOf(chain [][]byte) *changelog.Manifest {
	var keyed [][]byte
	for _, rest := range chain {
		for range 2 { // the parts of the core and the machine
			size, width := binary.Uvarint(rest)
			rest = rest[width+int(size):]
		}
		keyed = append(keyed, rest)
	}
	if len(keyed) == 0 || !changelog.Is(keyed[0]) {
		return nil
	}
	return must.Get(changelog.Read(keyed))
}

// serve connects to a NATS server in this process.
func serve(t *testing.T, dir string) *nats.Conn {
	server, err := embed.Start(embed.Options{Dir: must.Get(filepath.Abs(dir)), Listen: "127.0.0.1:0"})
	must.Do(t, err)
	t.Cleanup(func() { must.Do(t, server.Stop()) })
	nc := must.Get(nats.Connect(server.URL(), nats.Timeout(patience)))
	t.Cleanup(nc.Close)
	return nc
}

// emptied removes all tables, publications and slots, and returns the connection string.
func emptied(t *testing.T, pg *pgtest.Server) string {
	e := scenario.Env{DSN: pg.DSN()}
	must.Do(t, e.Exec("DROP PUBLICATION IF EXISTS askback; DROP SCHEMA public CASCADE; CREATE SCHEMA public"))
	for len(must.Get(e.Query("SELECT slot_name FROM pg_replication_slots"))) > 0 { // its reader may be about to leave
		must.Do(t, e.Exec("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active"))
	}
	return e.DSN
}
