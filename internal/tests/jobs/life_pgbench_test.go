//go:build linux

package jobs

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/view"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
)

func TestTablesUnderPgbench(t *testing.T) {
	suite.System(t)
	b := openBank(t)
	stop := b.pgbench()

	// A copy waits for the writers of its table, and desks is the last one. So the first copy cannot end.
	writer := must.Get(b.db.BeginTx(t.Context(), nil))
	must.Get(writer.ExecContext(t.Context(), "LOCK desks IN ROW EXCLUSIVE MODE"))
	b.must("submit", b.program(1, "--workers", "2")...)
	b.await("the copy is under way", func(d view.Description) bool { return taskOf(d, "db").Emitted > 1000 })
	b.awaitAnswer("the first load of its tables", "time", "bank")
	b.killWorker("db")
	if n := b.number("SELECT count(*) FROM commits"); n > 0 {
		t.Fatalf("%d commits during the first copy", n)
	}
	must.Do(t, writer.Rollback())
	b.awaitCommits(1)

	b.awaitStandbys()
	b.killWorker("pgbench_accounts")
	b.restartTasks(1, "db", "db-edits-rounds", "pairs", "out-totals")
	b.killPostgres(1)

	b.must("upgrade", b.program(2, "bank")...)
	b.killWorker("pairs") // the tables are being computed anew
	b.restartTasks(2, "regions", "out-totals-rows")

	b.must("rebalance", "bank", "--parallel", "pgbench_accounts=3", "--parallel", "pairs=3", "--parallel", "regions=1")
	b.killPostgres(2)
	b.killWorker("out-totals")
	b.awaitCommits(2)
	stop()
	b.awaitEqual(2)
	b.lookAround()
	b.rescaleWhileQuiet()

	stop = b.pgbench()
	b.must("rollback", "bank")
	b.awaitCommits(1)
	b.move(1)
	b.awaitCommits(1)
	stop()
	b.awaitEqual(1)

	b.checkCommits()
	editions := b.text(`SELECT string_agg(edition::text, ' ' ORDER BY n) FROM
		(SELECT *, lag(edition) OVER (ORDER BY n) AS before FROM commits WHERE target = 'totals') q WHERE edition IS DISTINCT FROM before`)
	if editions != "1 2 1" {
		t.Errorf("the editions that have committed are %s, want 1 2 1", editions)
	}
	t.Log(b.text(`SELECT format('%s transactions of TPC-B; commits: %s', (SELECT count(*) FROM pgbench_history), string_agg(q::text, ' '))
		FROM (SELECT target, count(*) FROM commits GROUP BY target) q`))

	must.Get(b.db.ExecContext(t.Context(), "UPDATE totals SET cents = cents + 1 WHERE region = 0"))
	if n := b.number("SELECT count(*) FROM commits WHERE fine IS NOT TRUE"); n != 1 {
		t.Errorf("the trigger has found %d wrong commits after one that is a cent off", n)
	}
}

// A bank is program bank on a cluster, with its database. See testdata/bank.sql.
type bank struct {
	*site
	random *rand.Rand
	server *pgtest.Server
	db     *sql.DB
}

func openBank(t *testing.T) *bank {
	seed := uint64(setting("ASKBACK_LIFE_SEED", rand.IntN(1e9)))
	t.Logf("ASKBACK_LIFE_SEED=%d", seed)
	b := &bank{random: rand.New(rand.NewPCG(seed, 0)), server: pgtest.StartLogical(t)}
	b.site = startSite(t, build(t, "bank"), "a", "bank", "--sync-interval", "1s") // so that the slot moves between the kills
	b.db = must.Get(sql.Open("pgx", b.server.DSN()))
	b.db.SetMaxIdleConns(0) // the server is killed now and then
	t.Cleanup(func() { _ = b.db.Close() })
	if out, err := exec.Command(b.server.Program("pgbench"), "--initialize", "--quiet", b.server.DSN()).CombinedOutput(); err != nil {
		t.Fatalf("pgbench: %v: %s", err, out)
	}
	must.Get(b.db.ExecContext(t.Context(), string(must.Get(os.ReadFile("testdata/bank.sql")))))
	b.awaitUp()
	return b
}

// pgbench runs until the returned function is called, and begins again when it has lost the server.
func (b *bank) pgbench() (stop func()) {
	ctx, cancel := context.WithCancel(b.t.Context())
	seeds := rand.New(rand.NewPCG(b.random.Uint64(), 0))
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			cmd := exec.CommandContext(ctx, b.server.Program("pgbench"), "--no-vacuum", "--client=3", "--rate=150", "--time=600",
				fmt.Sprint("--random-seed=", seeds.Uint32()), "--builtin=tpcb-like", "--file=testdata/moves.pgbench", b.server.DSN())
			cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
			if out, _ := cmd.CombinedOutput(); strings.Contains(string(out), "ERROR") || cmd.ProcessState == nil && ctx.Err() == nil {
				b.t.Errorf("pgbench has failed: %s", out)
				return
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
	stop = func() { cancel(); running.Wait() }
	b.t.Cleanup(stop)
	return stop
}

// program returns the end of a command line that names an edition of the program.
func (b *bank) program(edition int, args ...string) []string {
	return append(args, filepath.Join(b.programs, "bank"), "--", "-dsn", b.server.DSN(), "-edition", fmt.Sprint(edition))
}

func (b *bank) text(query string, args ...any) string {
	b.t.Helper()
	var s sql.NullString
	must.Do(b.t, b.db.QueryRowContext(b.t.Context(), query, args...).Scan(&s))
	return s.String
}

func (b *bank) number(query string, args ...any) (n int64) {
	b.t.Helper()
	must.Do(b.t, b.db.QueryRowContext(b.t.Context(), query, args...).Scan(&n))
	return n
}

// await waits for a condition, for as long as the job runs and no commit is wrong.
func (b *bank) await(what string, holds func(view.Description) bool) {
	b.t.Helper()
	await(b.t, what, func() bool {
		var d view.Description
		if b.checkCommits(); !b.run(nil, "describe", "bank", "--json").into(&d) {
			return false
		}
		if d.Topology.Status == cluster.Failed {
			b.t.Fatalf("the job has failed: %s", d.Topology.Reason)
		}
		return holds(d)
	})
	b.t.Logf("%s %s", time.Now().Format(time.TimeOnly), what)
}

func (b *bank) checkCommits() {
	b.t.Helper()
	if wrong := b.text("SELECT string_agg(q::text, E'\n') FROM (SELECT * FROM commits WHERE fine IS NOT TRUE ORDER BY n LIMIT 5) q"); wrong != "" {
		b.t.Fatalf("wrong commits:\n%s", wrong)
	}
}

// awaitCommits waits until the totals show a transaction that is yet to come, and have had 30 more commits.
func (b *bank) awaitCommits(edition int) {
	b.t.Helper()
	last := b.number("SELECT coalesce(max(n), 0) FROM commits")
	opened := b.number(`WITH d AS (UPDATE desks SET opened = opened + 1000 * (1 - 2 * did) WHERE did < 2 RETURNING *)
		SELECT opened FROM d WHERE did = 0`)
	b.await(fmt.Sprintf("edition %d has caught up", edition), func(view.Description) bool {
		return b.number("SELECT count(*) FROM totals WHERE region = 0 AND opened > $1", opened-500) == 1 &&
			b.number("SELECT count(*) FROM commits WHERE n > $1 AND edition = $2", last, edition) >= 30
	})
}

// awaitEqual waits until each target is what PostgreSQL computes.
func (b *bank) awaitEqual(edition int) {
	b.t.Helper()
	for _, target := range []string{"totals", "richest", "placed"} {
		differences := fmt.Sprintf(`WITH want AS (SELECT * FROM %s_of(%d)) SELECT string_agg(q::text, ' ') FROM
			((SELECT 'lacks', * FROM (TABLE want EXCEPT TABLE %[1]s) l) UNION ALL (SELECT 'has', * FROM (TABLE %[1]s EXCEPT TABLE want) h) LIMIT 10) q`, target, edition)
		differs := ""
		defer func() {
			if differs != "" {
				b.t.Logf("%s differs: %s", target, differs)
			}
		}()
		b.await(target+" equals the query", func(view.Description) bool {
			differs = b.text(differences)
			return differs == ""
		})
	}
}

func (b *bank) awaitStandbys() {
	b.t.Helper()
	b.await("the standbys are ready", func(d view.Description) bool {
		return len(d.Standbys) > 0 && !slices.ContainsFunc(d.Standbys, func(s view.Standby) bool { return !s.Ready })
	})
}

// taskOf returns the first task of a step.
func taskOf(d view.Description, step string) view.Task {
	for _, task := range d.Tasks {
		if task.Task.String() == step+".0" {
			return task
		}
	}
	panic("there is no step " + step)
}

// killWorker kills the worker that has a step's first task, and waits until that task runs again.
func (b *bank) killWorker(step string) {
	b.t.Helper()
	var was view.Task
	b.await("the worker of "+step+" is killed", func(d view.Description) bool {
		was = taskOf(d, step)
		ours := append(b.supervisors[0].workers(), b.supervisors[1].workers()...)
		return was.State == "running" && slices.ContainsFunc(d.Workers, func(w view.Worker) bool {
			return w.Supervisor == was.Supervisor && w.Slot == was.Slot && slices.Contains(ours, w.PID) && syscall.Kill(w.PID, syscall.SIGKILL) == nil
		})
	})
	b.await(step+" is back", func(d view.Description) bool { return taskOf(d, step).Incarnation > was.Incarnation })
}

// restartTasks kills a task of each step, and one of any.
func (b *bank) restartTasks(edition int, steps ...string) {
	b.t.Helper()
	b.awaitCommits(edition)
	for _, step := range append(steps, "") {
		var was view.Task
		b.await("a task is killed: "+step, func(d view.Description) bool {
			if was = d.Tasks[b.random.IntN(len(d.Tasks))]; step != "" {
				was = taskOf(d, step)
			}
			return b.run(nil, "restart", "bank", was.Task.String()).status == 0
		})
		b.await(was.Task.String()+" is back", func(d view.Description) bool {
			return slices.ContainsFunc(d.Tasks, func(is view.Task) bool { return is.Task == was.Task && is.Incarnation > was.Incarnation })
		})
	}
	b.awaitCommits(edition)
}

func (b *bank) killPostgres(edition int) {
	b.t.Helper()
	b.server.Kill()
	b.server.Again()
	b.awaitCommits(edition)
}

// awaitAnswer waits until a command prints a text, and returns all that it has printed.
func (b *bank) awaitAnswer(want, verb string, args ...string) (text string) {
	b.t.Helper()
	b.await(fmt.Sprint(verb, args, " prints ", want), func(view.Description) bool {
		a := b.run(nil, verb, args...)
		text = a.out + a.said
		return strings.Contains(text, want)
	})
	return text
}

// move kills the job at a savepoint, and starts another one from that.
func (b *bank) move(edition int) {
	b.t.Helper()
	file := filepath.Join(b.programs, "bank.savepoint")
	b.must("savepoint", "bank", file, "--stop")
	b.must("kill", "bank", "--wait", "0s")
	await(b.t, "the job is gone", func() bool { return b.settled("bank") == nil })
	b.must("submit", b.program(edition, "--workers", "2", "--from", file)...)
}

// rescaleWhileQuiet moves the job without input, so the probation outlasts the pause between a mirror's checks.
func (b *bank) rescaleWhileQuiet() {
	b.t.Helper()
	b.must("rebalance", "bank", "--parallel", "regions=2")
	events := b.awaitAnswer("goes on from", "explain", "bank")
	if strings.Contains(events, "postgres: fenced") {
		b.t.Fatalf("a mirror was fenced in a handover:\n%s", events)
	}
}

// lookAround asks what a user would, while the database is quiet.
func (b *bank) lookAround() {
	b.t.Helper()
	b.await("the slot is confirmed, and nothing is a problem", func(d view.Description) bool {
		return len(d.Problems) == 0 &&
			b.number("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'askback_bank_db' AND pg_current_wal_lsn() - confirmed_flush_lsn < 1e6") == 1
	})
	b.await("no step is stuck", func(view.Description) bool {
		var times view.EventTime
		return b.run(nil, "time", "bank", "--json").into(&times) && !slices.ContainsFunc(times.Operators, func(o view.OperatorTime) bool {
			return o.Operator != "db" && !strings.HasPrefix(o.Text, "db-edits-rounds.0 has had no change of its tables")
		})
	})
	b.awaitAnswer(`{"Aid":77,`, "state", "bank", "pgbench_accounts", "77")
	b.awaitAnswer(`"Cents":`+b.text("SELECT cents FROM totals WHERE region = 1"), "state", "bank", "regions", "1")
	b.awaitAnswer(`rows   1    {"Region":1,`, "state", "bank", "out-totals-rows")
	b.awaitAnswer("follow from its base tables", "state", "bank", "richest")
	moves := b.awaitAnswer("pgbench_history", "upgrade", b.program(1, "bank", "--dry-run")...)
	if !regexp.MustCompile(`dropped +pgbench_history`).MatchString(moves) {
		b.t.Errorf("the rows of a removed table are not dropped:\n%s", moves)
	}
}
