package postgres

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	tables "github.com/askback/askback/table"
)

// A parcel is a row of the history below. Each three numbers of the source are one transaction.
type parcel struct {
	ID    int64
	Shelf *int64
	Label string
}

// parcelAt returns the row that a number puts. It is also in the table moves, for the server's own query.
func parcelAt(seed uint64, n int64) parcel {
	r := rand.New(rand.NewPCG(seed, uint64(n)))
	p := parcel{ID: r.Int64N(40), Label: fmt.Sprint(r.IntN(3))}
	if r.IntN(3) > 0 {
		p.Shelf = new(r.Int64N(3))
	}
	switch n % 300 {
	case 99: // each target refuses it, until it is corrected
		p.ID, p.Label = 40, "12345"
	case 198:
		p.ID = 40
	}
	return p
}

// TestMirrorHealsUnderKills has refused rows, damage, kills and deploys meet a target with a key and one without.
func TestMirrorHealsUnderKills(t *testing.T) {
	suite.System(t)
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	w, dir := newWorld(t), t.TempDir()
	whole := w.typed(t, "id int PRIMARY KEY, shelf int, label varchar(2)", false)
	loose := w.typed(t, "shelf int, label json CHECK (length(label::text) < 3)", false)
	whole.Key, whole.Batch, loose.Batch = []string{"id"}, 7, 7
	w.exec(t, "CREATE INDEX ON "+table(loose.Table)+" (shelf); CREATE TABLE moves (n int, id int, shelf int, label text)")
	for n := range int64(1200) {
		p := parcelAt(seed, n)
		_, err := w.db.Exec("INSERT INTO moves VALUES ($1, $2, $3, $4)", n, p.ID, p.Shelf, p.Label)
		check(t, err)
	}
	source := &gate{end: -1}
	job := func() *stream.Topology {
		top := stream.New("parcels")
		log := tables.Transactions(stream.From(top, "in", source), "log", func(n number) bool { return n.N%3 == 2 })
		parcels := tables.From(log, "parcels", func(n number, to *tables.Editor[int64, parcel]) error {
			p := parcelAt(seed, n.N)
			to.Put(p.ID, p)
			return nil
		})
		type unnamed struct {
			Shelf *int64
			Label string
		}
		tables.To(parcels, "whole", Mirror[parcel](whole))
		nameless := tables.Map(parcels, "unnamed", func(p parcel) unnamed { return unnamed{p.Shelf, p.Label} })
		tables.To(nameless, "loose", Mirror[unnamed](loose))
		return top
	}
	// reach opens the source in steps, and waits until the targets equal the server's query.
	reach := func(to int64) {
		t.Helper()
		for n := source.open.Load(); n <= to; n += 30 {
			source.open.Store(n)
			w.exec(t, "SELECT count(*) FROM moves") // so that there are several rounds
		}
		source.open.Store(to)
		const same = "(SELECT array_agg(q::text ORDER BY q::text) FROM (TABLE %s) q) = " +
			"(SELECT array_agg(q::text ORDER BY q::text) FROM (SELECT %s FROM present) q)"
		present := fmt.Sprintf("SELECT DISTINCT ON (id) * FROM moves WHERE n < %d ORDER BY id, n DESC", to)
		both := fmt.Sprintf(same, table(whole.Table), "id, shelf, label") + " AND " +
			fmt.Sprintf(same, table(loose.Table), "shelf, label")
		w.until(t, "WITH present AS ("+present+") SELECT coalesce("+both+", false) FROM pg_sleep(0.02)")
	}
	refuse := func(to int64) {
		t.Helper()
		source.open.Store(to)
		for _, c := range []Config{whole, loose} {
			w.until(t, "SELECT count(*) > 0 FROM "+table(c.Table+"_round")+", pg_sleep(0.02) WHERE '12345' = ANY (vals)")
		}
	}
	damage := func(statement string) {
		for _, c := range []Config{whole, loose} {
			w.exec(t, strings.NewReplacer("TARGET", table(c.Table), "POSITIONS", c.Positions).Replace(statement))
		}
	}
	// during runs the job for as long as a story takes, and then drains or kills it.
	during := func(drains bool, story func(), options ...askback.Option) {
		ctx, kill := context.WithCancel(t.Context())
		drain, ended := make(chan struct{}), make(chan error, 1)
		go func() {
			defer close(ended)
			options = append(options, askback.WithDir(dir), askback.WithDrain(drain, 0),
				faults.Kill(3, seed), askback.WithSnapshotEvery(50*time.Millisecond))
			_, err := askback.Run(ctx, job(), options...)
			ended <- err
		}()
		defer func() {
			kill()
			for err := range ended {
				t.Log("killed:", err)
			}
		}()
		story()
		if drains {
			close(drain)
			check(t, <-ended)
		}
	}

	during(true, func() {
		reach(90)
		refuse(150)
	})
	during(false, func() {
		reach(300)
		damage("DELETE FROM TARGET WHERE shelf IS NULL")
		reach(300)
		refuse(450)
	})
	damage("DELETE FROM POSITIONS; UPDATE TARGET SET shelf = 9 WHERE shelf = 1")
	during(true, func() {
		reach(600)
		refuse(750)
		reach(900)
	})
	older := savepointOf(t, dir)
	during(true, func() { reach(1200) })
	dir = t.TempDir()
	source.open.Store(930)
	during(true, func() { reach(930) }, older)
}
