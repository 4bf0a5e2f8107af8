package bench

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bench/peers"
	"github.com/askback/askback/internal/bench/rig"
	"github.com/askback/askback/internal/report"
)

// A tablesTrial is a trial of the suite tables.
type tablesTrial struct {
	*trial
	*tablesSuite
	tablesOptions
}

const (
	regions    = 1000 // of 10 shops each
	smallBatch = 16   // of the mirror under kills
	writers    = 16   // connections of the group latency
)

// schema has the source, the target, and transactions on n orders. Transfer moves money among 100 of
// them and moves a shop. Churn commits transactions of 10 changes; before the ith, the orders are i to i+n-1.
const schema = `
CREATE TABLE shops (id bigint PRIMARY KEY, region bigint NOT NULL);
CREATE TABLE orders (id bigint PRIMARY KEY, shop bigint NOT NULL, cents bigint NOT NULL);
CREATE TABLE totals (region bigint PRIMARY KEY, cents bigint NOT NULL);
CREATE VIEW query AS SELECT region, sum(cents) AS cents FROM orders JOIN shops ON shop = shops.id GROUP BY region;
CREATE PUBLICATION askback FOR TABLE orders, shops;
INSERT INTO shops SELECT i, i % 1000 FROM generate_series(0, 9999) i;

CREATE PROCEDURE fill(low bigint, high bigint) LANGUAGE sql AS $$
	INSERT INTO orders SELECT i, i % 10000, 100 + i % 901 FROM generate_series(low, high - 1) i $$;

CREATE PROCEDURE transfer(i bigint, n bigint) LANGUAGE sql AS $$
	UPDATE orders SET cents = cents + (1 - id % 2 * 2) * (1 + i % 97) WHERE id >= i * 7 % (n / 100) * 100 AND id < i * 7 % (n / 100) * 100 + 100;
	UPDATE shops SET region = (region + 1) % 1000 WHERE id = i * 7919 % 10000 $$;

CREATE PROCEDURE churn(low bigint, high bigint, n bigint) LANGUAGE plpgsql AS $$ BEGIN
	FOR i IN low .. high - 1 LOOP
		SET LOCAL synchronous_commit = off;
		DELETE FROM orders WHERE id = i;
		INSERT INTO orders VALUES (i + n, i % 10000, 100 + i % 907);
		UPDATE orders SET cents = cents + 1, shop = (shop + id % 2) % 10000
			WHERE id = ANY (ARRAY(SELECT i + 1 + (i * 7919::bigint + k * (n / 8)) % n FROM generate_series(0, 7) k));
		COMMIT;
	END LOOP;
END $$`

// witness notes each write to the target when its transaction commits, and with the first the total.
const witness = `
CREATE TABLE writes (tx bigint, total bigint);
CREATE FUNCTION witness() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
	INSERT INTO writes VALUES (txid_current(), CASE WHEN current_setting('bench.seen', true) IS DISTINCT FROM 'yes'
		THEN (SELECT coalesce(sum(cents), 0) FROM totals) END);
	PERFORM set_config('bench.seen', 'yes', true);
	RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER witness AFTER INSERT OR UPDATE OR DELETE ON totals
	DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION witness()`

// witnessed counts the commits of the target: those with another total, all, and those beyond smallBatch.
func (db database) witnessed(total int64) (wrong, commits, large float64) {
	db.get(fmt.Sprintf(`SELECT count(*) FILTER (WHERE total IS DISTINCT FROM %d), count(*), count(*) FILTER (WHERE n > %d)
		FROM (SELECT max(total) AS total, count(*) AS n FROM writes GROUP BY tx) commits`, total, smallBatch), &wrong, &commits, &large)
	return wrong, commits, large
}

func (t tablesTrial) put(name string, v float64, unit string) {
	t.Figures[name] = append(t.Figures[name], v)
	t.say("%s: %s %s", name, report.Count(v), unit)
}

// shop starts a database with n orders, and returns their total.
func (t tablesTrial) shop(n int) (db database, total int64) {
	db = t.startPostgres()
	db.limit = 5*time.Minute + time.Duration(t.Rows+t.Changes)*time.Millisecond
	db.do(schema)
	db.do("CALL fill(0, $1)", n)
	db.do("VACUUM ANALYZE")
	db.get("SELECT sum(cents) FROM orders", &total)
	return db, total
}

func (t tablesTrial) launch(db database, j job) child {
	j.Kind, j.Server, j.Parallel = mirrorJob, db.dsn(), t.Parallel
	return db.client(exec.Command(t.self, j.args()...), nil)
}

// digest returns a text that is equal for equal totals.
func (db database) digest(relation string) (text string) {
	db.get("SELECT md5(coalesce(string_agg(region || ':' || cents, ' ' ORDER BY region), '')) FROM "+relation, &text)
	return text
}

// reaches waits until the target has a digest.
func (db database) reaches(want string) {
	db.t.poll("the target to equal PostgreSQL's own query", 25*time.Millisecond, db.limit, func() bool { return db.digest("totals") == want })
}

// profiled takes the profiles of a job while f runs, if they are wanted.
func (t tablesTrial) profiled(c child, f func()) {
	if t.profiles == "" || t.name == "rate-flink" {
		f()
		return
	}
	c.request(profileRequest, filepath.Join(t.profiles, t.name+".prof"))
	f()
	c.request(heapRequest, filepath.Join(t.profiles, t.name+".heap"))
}

// kills counts the wrong commits while money only moves.
func (t tablesTrial) kills() {
	db, total := t.shop(t.Rows)
	db.do(witness + "; CREATE INDEX ON writes (tx)")
	j := job{Batch: smallBatch}
	c := t.launch(db, j)
	var enough atomic.Bool
	var writer sync.WaitGroup
	defer writer.Wait()
	defer enough.Store(true)
	writer.Go(func() {
		for i := 0; !enough.Load(); i++ {
			db.do("CALL transfer($1, $2)", i, t.Rows)
			t.sleep(20 * time.Millisecond)
		}
	})
	newest := func() (tx int64) {
		db.get("SELECT coalesce(max(tx), 0) FROM writes", &tx)
		return tx
	}
	for kill := 1; kill <= t.Kills; kill++ {
		before := newest()
		t.await("a commit after a kill", func() bool { return newest() > before })
		if t.sleep(rand.N(400 * time.Millisecond)); kill%5 != 0 {
			c.request(killRequest, rand.Uint32())
			continue
		}
		c.kill()
		c = t.launch(db, j)
	}
	enough.Store(true)
	writer.Wait()
	db.reaches(db.digest("query"))
	wrong, commits, large := db.witnessed(total)
	t.put("kills-wrong", wrong, "commits")
	t.put("kills-commits", commits, "commits")
	t.put("kills-large", large, "commits")
	t.expect(wrong == 0, "%v of %v commits had a total that never existed", wrong, commits)
}

// rate measures the changes a second of a backlog. As many warm the system up.
func (t tablesTrial) rate(flink bool) {
	db, _ := t.shop(t.Rows)
	db.do(`ALTER TABLE orders REPLICA IDENTITY FULL; ALTER TABLE shops REPLICA IDENTITY FULL;
		CREATE PUBLICATION orders FOR TABLE orders; CREATE PUBLICATION shops FOR TABLE shops`)
	var c child
	if flink {
		c = db.client(peers.CDCJob{Scratch: t.dir, Port: db.port, User: databaseUser, Parallel: t.Parallel}.Command(t.ctx))
	} else {
		c = t.launch(db, job{})
	}
	db.reaches(db.digest("query"))
	t.say("the first copy is done")
	n := t.Changes / 10
	db.do("UPDATE shops SET region = 1 WHERE id = 0") // when this has come through, both tables are read from the log
	db.do("CALL churn(0, $1, $2)", n, t.Rows)
	db.reaches(db.digest("query"))
	t.say("the warm-up is done")

	before, release := db.digest("totals"), db.holdLog()
	db.do("CALL churn($1, $2, $3)", n, 2*n, t.Rows)
	db.do("VACUUM ANALYZE orders") // else the server does these two while the system is timed
	db.do("CHECKPOINT")
	want := db.digest("query")
	t.expect(db.digest("totals") == before, "the target has changed while the log was held back")
	t.profiled(c, func() {
		used, _ := cpuTime([]int{c.PID()}) // the second call reports the error
		began := time.Now()
		release()
		db.reaches(want)
		t.put(t.name, float64(t.Changes)/time.Since(began).Seconds(), "changes/s")
		if after, err := cpuTime([]int{c.PID()}); err == nil {
			t.put(t.name+"-cpu", 1000*ms(after-used)/float64(t.Changes), "µs")
		}
	})
}

// latency compares the server's own times of commits. Each transaction adds a cent, so the total of
// a commit of the target says how many of them it has.
func (t tablesTrial) latency() {
	db, total := t.shop(t.Rows)
	c := t.launch(db, job{})
	db.reaches(db.digest("query"))
	db.do(witness)
	n := int(t.Duration.Seconds() * float64(t.Rate))
	t.profiled(c, func() {
		var next atomic.Int64
		var all sync.WaitGroup
		began := time.Now()
		for range writers {
			all.Go(func() {
				for i := int(next.Add(1) - 1); i < n; i = int(next.Add(1) - 1) {
					t.sleep(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(t.Rate))))
					db.do("WITH paid AS (UPDATE orders SET cents = cents + 1 WHERE id = $1) INSERT INTO orders VALUES ($2, $3, 0)", i*7919%t.Rows, t.Rows+i, i%10000)
				}
			})
		}
		all.Wait()
		took := time.Since(began)
		t.expect(took < t.Duration*21/20+time.Second/2, "PostgreSQL took only %.0f transactions a second: lower --rate", float64(n)/took.Seconds())
		db.reaches(db.digest("query"))
	})
	var at time.Time
	var has int
	var commits []time.Time
	var latencies []time.Duration
	db.each(fmt.Sprintf("SELECT pg_xact_commit_timestamp(xmin) FROM orders WHERE id >= %d ORDER BY 1", t.Rows), func() { commits = append(commits, at) }, &at)
	db.each(fmt.Sprintf("SELECT pg_xact_commit_timestamp(xmin), total - %d FROM writes WHERE total IS NOT NULL ORDER BY 1", total), func() {
		t.expect(has >= len(latencies) && has <= n, "the target had %d of %d transactions after it had %d", has, n, len(latencies))
		for _, committed := range commits[len(latencies):has] {
			latencies = append(latencies, at.Sub(committed))
		}
	}, &at, &has)
	t.expect(len(latencies) == n, "the trigger saw %d of %d transactions", len(latencies), n)
	t.put("latency-p50", ms(rig.Percentile(latencies[n/5:], 50)), "ms")
	t.put("latency-p99", ms(rig.Percentile(latencies[n/5:], 99)), "ms")
}

// cost measures the microseconds of CPU of one change.
func (t tablesTrial) cost(query string, rows, groups int) {
	c := t.startJob(job{Kind: costJob, Parallel: t.Parallel, Load: &costLoad{query, rows, groups, t.Changes}})
	c.request(feedRequest, rows)
	before := t.idle(c)
	t.profiled(c, func() {
		after := t.usage(c.request(feedRequest, rows+t.Changes))
		t.put(t.name, 1000*ms(after.CPU-before.CPU)/float64(t.Changes), "µs")
	})
}

// memory measures the peak of a job from its start until a large transaction is in the target.
func (t tablesTrial) memory() {
	db, _ := t.shop(1)
	db.limit += time.Duration(t.Transaction) * time.Millisecond
	c := t.launch(db, job{Budget: t.Budget})
	db.reaches(db.digest("query"))
	t.profiled(c, func() {
		db.do("CALL fill(1, $1)", 1+t.Transaction)
		db.reaches(db.digest("query"))
		peak := t.usage(c.request(usageRequest)).Peak
		t.expect(peak > 0, "this system does not report the memory of a process")
		t.put(t.name, float64(peak)/(1<<20), "MiB")
	})
}
