//go:build linux

package jobs

import (
	"database/sql"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
)

const shopJob = "shop"

// setting returns the number in an environment variable.
func setting(variable string, otherwise int) int {
	if text := os.Getenv(variable); text != "" {
		return must.Get(strconv.Atoi(text))
	}
	return otherwise
}

func TestChangesUnderKills(t *testing.T) {
	suite.System(t)
	n, seed := setting("ASKBACK_LIFE_CHANGES", nightly.Pick(len(kinds), 50)), uint64(setting("ASKBACK_LIFE_SEED", rand.IntN(1e9)))
	if t.Logf("ASKBACK_LIFE_SEED=%d", seed); n < len(kinds) {
		t.Fatalf("ASKBACK_LIFE_CHANGES=%d: want %d or more, for one change of each kind", n, len(kinds))
	}
	l, broker := begin(t, seed)

	var in input
	var feeding sync.WaitGroup
	enough, client := make(chan struct{}), broker.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	feeding.Go(func() {
		var err error
		if in, err = lifeFeed(t.Context(), client, rand.New(rand.NewPCG(seed, 1)), &l.fed, enough); err != nil && t.Context().Err() == nil {
			t.Errorf("feed: %v", err)
		}
	})
	t.Cleanup(feeding.Wait)

	history, feats := []shape{shape{version: 1}.asWritten()}, map[string]int{}
	l.here.must("submit", l.program(history[0], "--workers", "2")...)
	l.awaitOutput(history[0])
	for i, c := range plan(rand.New(rand.NewPCG(seed, 2)), history[0], n) {
		t.Logf("%s change %d, %s: %+v", time.Now().Format(time.TimeOnly), i+1, c.kind, c.to)
		relief := l.suffer(&c)
		l.carryOut(c)
		relief()
		l.awaitOutput(c.to)
		history = append(history, c.to)
		for _, feat := range c.feats() {
			feats[feat]++
		}
	}
	l.refusesStart(l.saved[0])

	close(enough)
	feeding.Wait()
	want := in.results()
	defer func() { // also to tell which rows have not come
		rows := readRows(t, l.db)
		checkResults(t, rows, want)
		checkVersions(t, rows, history)
		t.Logf("%d orders, %d rows; changes %v; troubles %v; kills %v, %d of them while a command ran; %d commands were given again",
			len(in.orders), len(rows), feats, l.troubles, l.kills, l.midway, l.repeated)
	}()
	await(t, "all rows are written", func() bool { return l.number("SELECT count(*) FROM results") >= int64(len(want)) })
	l.here.must("savepoint", shopJob, l.newFile(), "--stop") // the drain brings out any row that is too many
	if len(feats) != allFeats || len(l.kills) != len(victims) || l.midway == 0 {
		t.Errorf("not every kind of change and of kill was done")
	}
}

// A life is the job with all that is around it.
type life struct {
	t           *testing.T
	random      *rand.Rand
	db          *sql.DB
	server      *pgtest.Server
	fed         tally
	troubles    map[trouble]int
	programs    string
	connections []string // flags of the program
	here, there *site    // the job is here
	saved       []saved
	files       int

	next             []victim
	kills            map[victim]int
	midway, repeated int
}

// A saved is a savepoint.
type saved struct {
	file string
	of   shape
}

func begin(t *testing.T, seed uint64) (*life, *kafkatest.Broker) {
	server, broker := pgtest.Start(t), kafkatest.Real(t, kafkatest.Options{})
	l := &life{
		t: t, random: rand.New(rand.NewPCG(seed, 3)), db: must.Get(sql.Open("pgx", server.DSN())), programs: build(t, shopJob),
		connections: []string{"-broker", broker.Addr, "-dsn", server.DSN()}, kills: map[victim]int{},
	}
	l.server, l.troubles = server, map[trouble]int{}
	l.db.SetMaxIdleConns(0) // the server is stopped now and then
	l.connections = append(l.connections, "-trouble", filepath.Join(l.programs, "trouble"))
	t.Cleanup(func() { _ = l.db.Close() })
	l.here, l.there = startSite(t, l.programs, "a", shopJob), startSite(t, l.programs, "b", shopJob)
	must.Get(l.db.ExecContext(t.Context(), createTable))
	for topic, n := range partitions {
		broker.Create(topic, n)
	}
	l.here.awaitUp()
	l.there.awaitUp()
	return l, broker
}

// program returns the end of a command line that names the program in a shape.
func (l *life) program(s shape, flags ...string) []string {
	return slices.Concat(flags, []string{filepath.Join(l.programs, "shop"), "--"}, l.connections, s.flags())
}

func (l *life) newFile() string {
	l.files++
	return filepath.Join(l.programs, fmt.Sprint(l.files, ".savepoint"))
}

func (l *life) number(query string, args ...any) (n int64) {
	if err := l.db.QueryRowContext(l.t.Context(), query, args...).Scan(&n); err != nil {
		l.t.Fatal(err)
	}
	return n
}

// awaitOutput waits until the job has written another row in a shape.
func (l *life) awaitOutput(s shape) {
	l.t.Helper()
	last, asked := l.number("SELECT coalesce(max(n), 0) FROM results"), time.Now()
	await(l.t, fmt.Sprintf("version %d writes", s.version), func() bool {
		if time.Since(asked) > 5*time.Second {
			if is := l.here.settled(shopJob); is == nil || is.Status != cluster.Active {
				l.t.Fatalf("the job has ended: %+v", is)
			}
			asked = time.Now()
		}
		return l.number("SELECT count(*) FROM results WHERE n > $1 AND version = $2", last, s.version) > 0
	})
}

// carryOut returns when the job has the shape that a change leads to.
func (l *life) carryOut(c change) {
	args := []string{shopJob}
	if c.from.audit && !c.to.audit {
		args = append(args, "--drop-state", "audit")
	}
	switch c.kind {
	case function, add, remove:
		l.change(l.here, &c.from, c.to, "upgrade", l.program(c.to, args...))
	case rollback:
		l.change(l.here, &c.from, c.to, "rollback", args)
	case up, down:
		for _, step := range slices.Sorted(maps.Keys(c.to.tasks)) {
			if n := c.to.tasks[step]; n != c.from.tasks[step] {
				args = append(args, "--parallel", fmt.Sprint(step, "=", n))
			}
		}
		l.change(l.here, &c.from, c.to, "rebalance", args)
	case lifeSavepoint:
		l.save(c.from)
	case move:
		l.move(c)
	}
}

// mostTries bounds how often a command is given. Only the first one is disturbed.
const mostTries = 4

// insist gives a command as an operator does: again, if a kill has kept it from being done.
func (l *life) insist(s *site, verb string, args func() []string, done func(answer) bool) {
	l.t.Helper()
	for try := 1; ; try++ {
		var a answer
		if try == 1 {
			a = l.disturbed(s, verb, args())
		} else {
			a = s.run(nil, verb, args()...)
		}
		if a.status != 0 {
			l.t.Logf("%s has exit status %d: %s", verb, a.status, a.said)
		}
		if a.status != 0 && a.status != conflict && a.status != unreachable {
			l.t.Fatalf("%s has failed: %s", verb, a.out)
		}
		if s.awaitUp(); done(a) {
			return
		}
		if l.repeated++; try == mostTries {
			l.t.Fatalf("%s is not done after %d tries", verb, try)
		}
	}
}

// stages has how far a handover has come when a command prints a stage.
var stages = map[string]int{
	"preparing": 1, "writing the state": 2, "loading the state into the new workers": 3, "draining": 4,
	"moving the last changes": 5, "storing the last changes": 5, "loading the savepoint": 5,
}

// moments are the stages at which something is killed. Most can go wrong in the last.
var moments = []int{1, 2, 3, 4, 4, 5, 5, 5, 5}

// disturbed runs a command, and kills something soon after it has reached a stage, or else after its end.
func (l *life) disturbed(s *site, verb string, args []string) answer {
	if len(l.next) == 0 {
		l.next = slices.Clone(victims)
		l.random.Shuffle(len(l.next), func(a, b int) { l.next[a], l.next[b] = l.next[b], l.next[a] })
	}
	v, moment, delay := l.next[0], moments[l.random.IntN(len(moments))], time.Duration(l.random.IntN(100))*time.Millisecond
	which := rand.New(rand.NewPCG(l.random.Uint64(), 0))
	due, ended := make(chan struct{}), make(chan struct{})
	var killing sync.WaitGroup
	killing.Go(func() {
		select {
		case <-due:
		case <-ended:
		}
		if time.Sleep(delay); !s.kill(v, which) {
			return
		}
		l.kills[v]++
		l.next = l.next[1:]
		select {
		case <-ended:
			l.t.Logf("a %s is killed after %s", v, verb)
		default:
			l.t.Logf("a %s is killed during %s, at stage %d or later", v, verb, moment)
			l.midway++
		}
	})
	defer killing.Wait()
	defer close(ended)
	reached := sync.OnceFunc(func() { close(due) })
	return s.run(func(stage string) {
		if stages[stage] >= moment {
			reached()
		}
	}, verb, args...)
}

// change has a command lead the job from one shape, or from nothing, to another. The command must tell the truth about that.
func (l *life) change(s *site, from *shape, to shape, verb string, args []string) {
	l.t.Helper()
	l.insist(s, verb, func() []string { return args }, func(a answer) bool {
		is := s.settled(shopJob)
		done, undone := l.has(is, to), from == nil && is == nil || from != nil && l.has(is, *from)
		if !done && !undone || a.status == 0 && !done || a.status == conflict && done {
			l.t.Fatalf("after %s with exit status %d the job is %+v", verb, a.status, is)
		}
		return done
	})
}

// has reports whether a topology runs in a shape.
func (l *life) has(is *view.Topology, s shape) bool {
	if is == nil || is.Status != cluster.Active {
		return false
	}
	tasks := map[string]int{}
	for _, o := range is.Operators {
		tasks[o.Name] = o.Tasks
	}
	return maps.Equal(tasks, s.tasks) && slices.Equal(is.Program.Args, slices.Concat(l.connections, s.flags()))
}

// save takes a savepoint of the job, which has a shape.
func (l *life) save(of shape, flags ...string) saved {
	s := saved{of: of}
	l.insist(l.here, "savepoint", func() []string {
		s.file = l.newFile()
		return append([]string{shopJob, s.file}, flags...)
	}, func(a answer) bool { return l.here.settled(shopJob) != nil && a.status == 0 })
	l.saved = append(l.saved, s)
	return s
}

// move takes the job to the other cluster. Then neither the job that is left behind nor the savepoint may write any more.
func (l *life) move(c change) {
	await(l.t, "the job of the last move is gone", func() bool { return l.there.settled(shopJob) == nil })
	s := l.save(c.from, "--stop")
	l.change(l.there, nil, c.to, "submit", l.program(c.to, "--workers", "2", "--from", s.file))
	l.here, l.there = l.there, l.here
	l.awaitOutput(c.to)

	last := l.number("SELECT max(n) FROM results")
	var left *view.Topology
	if left = l.there.settled(shopJob); left.Status != cluster.Failed { // a restored sink has noticed already
		l.there.must("activate", shopJob)
	}
	await(l.t, "the job that was left behind fails", func() bool {
		left = l.there.settled(shopJob)
		return left.Status == cluster.Failed
	})
	wrote := l.number("SELECT count(*) FROM results WHERE n > $1 AND version = $2", last, c.from.version)
	if wrote > 0 || !strings.Contains(left.Reason, "fenced") {
		l.t.Fatalf("the job that was left behind has written %d rows, and has failed with: %s", wrote, left.Reason)
	}
	l.there.must("kill", shopJob, "--wait", "0s")
	l.refusesStart(s)
}

// refusesStart starts another job from a savepoint that is older than the output.
func (l *life) refusesStart(s saved) {
	l.files++
	name := fmt.Sprint("stale-", l.files)
	s.of.version = -1
	a := l.there.run(nil, "submit", l.program(s.of, "--name", name, "--from", s.file)...)
	wrote := l.number("SELECT count(*) FROM results WHERE version = -1")
	if a.status != conflict || !strings.Contains(a.said, "older than the output") || !strings.Contains(a.said, "--write-again rows") || wrote > 0 {
		l.t.Fatalf("a start from an older savepoint has written %d rows: %+v", wrote, a)
	}
	l.there.must("kill", name, "--wait", "0s")
}
