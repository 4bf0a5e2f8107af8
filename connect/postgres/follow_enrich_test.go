package postgres_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

type (
	buyer struct {
		ID   int64
		Name string
	}
	// A purchase has the name that its buyer had when it was committed.
	purchase struct {
		ID, Buyer int64
		Name      string
	}
)

const purchases = `
CREATE TABLE buyers (id bigint PRIMARY KEY, name text NOT NULL);
CREATE TABLE purchases (id bigint PRIMARY KEY, buyer bigint NOT NULL, name text NOT NULL);
INSERT INTO buyers VALUES (0, 'first');
INSERT INTO purchases VALUES (0, 0, 'first');
CREATE PUBLICATION askback FOR TABLE buyers, purchases`

// A till notes the purchases that Enrich emits.
type till struct {
	mu    sync.Mutex
	seen  map[int64]bool
	wrong []string

	query func(table.Table[buyer]) table.Table[buyer] // makes the table of Enrich; it may be nil
}

func (t *till) declare(db *postgres.Database) {
	type bought = postgres.Change[purchase]
	isRow := func(c bought) bool { return c.Op != postgres.Truncate }
	rows := stream.Filter(postgres.Changes[purchase](db, "purchases"), "rows", isRow)
	buyerOf, id := func(c bought) int64 { return c.New.Buyer }, func(b buyer) int64 { return b.ID }
	buyers := postgres.Table[buyer](db, "buyers").Parallel(2)
	if t.query != nil {
		buyers = t.query(buyers)
	}
	named := table.Enrich(rows, buyers, buyerOf, id).Left("named").Parallel(2)
	stream.ForEach(named, "out", func(_ context.Context, p table.Pair[bought, buyer]) error {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.seen[p.Left.New.ID] = true
		if p.Right.Name != p.Left.New.Name {
			t.wrong = append(t.wrong, fmt.Sprintf("%v has met %v", p.Left.New, p.Right))
		}
		return nil
	})
}

// has waits for n purchases, all with the right buyer.
func (t *till) has(j *job, n int) {
	j.Helper()
	j.until(func() string {
		t.mu.Lock()
		defer t.mu.Unlock()
		if len(t.wrong) > 0 {
			j.Fatalf("%d of %d purchases are wrong: %.500s", len(t.wrong), len(t.seen), strings.Join(t.wrong, "; "))
		}
		return differs(fmt.Sprint(len(t.seen)), fmt.Sprint(n))
	})
}

// Each purchase meets its buyer as of its own commit: not before the buyer was there, and not after a later change.
func TestStreamMeetsTableInCommitOrder(t *testing.T) {
	suite.System(t)
	seed := rand.Uint64()
	t.Log("seed", seed)
	chance := rand.New(rand.NewPCG(seed, 0))
	w, out, n := newWorld(t, purchases), &till{seen: map[int64]bool{}}, 1
	buy := func(times int) {
		for range times {
			id := 1 + chance.IntN(5)
			const upsert = "INSERT INTO buyers VALUES (%d, 'n%d') ON CONFLICT (id) DO UPDATE SET name = excluded.name"
			name := fmt.Sprintf(upsert, id, n)
			pay := fmt.Sprintf("INSERT INTO purchases SELECT %d, id, name FROM buyers WHERE id = %d", n, id)
			switch chance.IntN(4) {
			case 0:
				w.exec(name + ";" + pay)
			case 1:
				w.exec(name, pay, fmt.Sprint("DELETE FROM buyers WHERE id = ", id))
			default:
				w.exec(name, pay, "UPDATE buyers SET name = 'later'")
			}
			n++
		}
	}
	var control atomic.Pointer[faults.Controller]
	j := w.start(out.declare, faults.Control(control.Store))
	out.has(j, n)
	buy(50)
	out.has(j, n)
	for _, task := range control.Load().Plan().Tasks {
		buy(10)
		control.Load().Kill(task.Alias)
		buy(10)
		out.has(j, n)
	}
	for _, end := range []func(*job){(*job).stop, func(j *job) { j.kill() }} {
		buy(20)
		end(j)
		buy(100)
		j = w.start(out.declare)
		out.has(j, n)
	}
	if strings.Contains(w.said.String(), "may miss a row") {
		t.Errorf("the job warns: %s", &w.said)
	}
}

// rename commits the purchases from first to last, each with a new name of their buyer.
func (w *world) rename(first, last int) {
	for n := first; n <= last; n++ {
		const both = "UPDATE buyers SET name = 'n%d' WHERE id = 0; INSERT INTO purchases VALUES (%[1]d, 0, 'n%[1]d')"
		w.exec(fmt.Sprintf(both, n))
	}
}

// Each run but the last is killed while its query is stuck, so the next one finds rounds and values in flight.
func TestValuesInFlightMeetTheirOwnRounds(t *testing.T) {
	suite.System(t)
	w, out := newWorld(t, purchases), &till{seen: map[int64]bool{}}
	start := func(stuckAt string) (j *job, isStuck *atomic.Bool, free func()) {
		ctx, free := context.WithCancel(t.Context())
		isStuck = new(atomic.Bool)
		out.query = func(buyers table.Table[buyer]) table.Table[buyer] {
			id := func(b buyer) int64 { return b.ID }
			slow := table.Filter(table.Distinct(buyers, "distinct"), "slow", func(b buyer) bool {
				if b.Name == stuckAt {
					isStuck.Store(true)
					<-ctx.Done()
				}
				return true
			})
			return table.Join(buyers, slow, id, id).Semi("known")
		}
		return w.start(out.declare), isStuck, free
	}
	j, _, _ := start("")
	out.has(j, 1)
	j.kill()
	for run := range 3 {
		j, isStuck, free := start(fmt.Sprint("n", 100*run+10))
		w.rename(100*run+1, 100*run+100)
		j.until(func() string { return differs(fmt.Sprint(isStuck.Load()), "true") })
		j.cancel()
		free()
		j.kill()
	}
	j, _, _ = start("")
	out.has(j, 301)
	if strings.Contains(w.said.String(), "later state") {
		t.Errorf("the job warns: %s", &w.said)
	}
}

func TestValuesThatMeetALaterRoundAreToldOf(t *testing.T) {
	suite.System(t)
	w := newWorld(t, purchases+"; ALTER TABLE buyers ALTER name DROP NOT NULL")
	out := &till{seen: map[int64]bool{}}
	j := w.start(out.declare)
	out.has(j, 1)
	w.exec("INSERT INTO buyers VALUES (1, NULL)")
	w.rename(1, 3)
	w.exec("DELETE FROM buyers WHERE id = 1")
	j.fails("would meet a later state of their table", "AcceptLoss")
	w.config.AcceptLoss = true
	j = w.start(out.declare)
	j.until(func() string {
		out.mu.Lock()
		defer out.mu.Unlock()
		return differs(fmt.Sprint(len(out.seen)), "4")
	})
	j.stop()
	w.config.AcceptLoss = false
	w.exec("ALTER TABLE buyers ALTER name TYPE varchar(20) USING name || ''")
	w.start(out.declare).fails("must be copied again", "AcceptLoss")
	w.config.AcceptLoss = true
	w.start(out.declare).says("Enrich joins the values until then to the tables as they are after the copy")
}
