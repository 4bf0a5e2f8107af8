//go:build unix

package kafka_test

import (
	"database/sql"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/debeziumtest"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A modalRow has the columns that Debezium writes by its modes.
type modalRow struct {
	Price      string
	Day, Local time.Time
}

func (r modalRow) String() string {
	return fmt.Sprint(r.Price, " ", r.Day.UnixMicro(), r.Local.UnixMicro())
}

// Debezium takes an incremental snapshot. Or it is set up anew with other modes, and so takes a full one.
func TestDebeziumEngineSnapshots(t *testing.T) {
	suite.System(t)
	t.Parallel()
	pg := pgtest.StartLogical(t)
	db := must.Get(sql.Open("pgx", pg.DSN()))
	t.Cleanup(func() { must.Do(t, db.Close()) })
	run := func(statement string) {
		_, err := db.Exec(statement)
		must.Do(t, err)
	}
	run(`CREATE TABLE types (id int PRIMARY KEY, price numeric(10, 2), day date, local timestamp);
		INSERT INTO types VALUES (1, -12.3, '1969-12-31', '1969-12-31 23:59:59.999999')`)
	run(`CREATE TABLE plain (id int PRIMARY KEY, cents int); INSERT INTO plain VALUES (1, 100), (2, 200);
		CREATE TABLE days (day date PRIMARY KEY, cents int); INSERT INTO days VALUES ('2026-01-05', 100);
		CREATE TABLE prices (price numeric(5, 2) PRIMARY KEY, cents int); INSERT INTO prices VALUES (1.5, 100);
		CREATE TABLE signals (id text PRIMARY KEY, type text, data text);
		CREATE TABLE marks (id serial PRIMARY KEY); INSERT INTO marks DEFAULT VALUES;
		CREATE TABLE last (id int PRIMARY KEY); INSERT INTO last VALUES (1)`)
	snapshot := func(engine *debeziumtest.Engine) []debeziumtest.Event {
		begun := engine.Until("marks")
		run(`INSERT INTO marks DEFAULT VALUES`)
		return append(begun, engine.Until("marks")...)
	}
	engine := debeziumtest.Start(t, pg, "signal.data.collection=public.signals")
	first := snapshot(engine)
	run(`ALTER TABLE prices ALTER price TYPE numeric(6, 3)`)
	run(`INSERT INTO signals VALUES ('1', 'execute-snapshot',
		'{"data-collections": ["public.plain", "public.prices", "public.last"]}')`)
	incremental := slices.Concat(first, engine.Until("last"))
	run(`TRUNCATE marks; INSERT INTO marks DEFAULT VALUES`)
	anew := snapshot(debeziumtest.Start(t, pg, "slot.name=anew",
		"decimal.handling.mode=string", "time.precision.mode=isostring"))
	again := slices.Concat(first, anew)

	type outcome struct {
		events      []debeziumtest.Event
		table, form string
		rows, fails string
	}
	b := kafkatest.Fake(t, kafkatest.Options{})
	sideBySide(t, map[string]outcome{
		"incremental":  {incremental, "plain", "json", "100 200", ""},
		"only the new": {anew, "plain", "json", "100 200", ""},
		"again":        {again, "plain", "bare", "", "another snapshot"},
		"values":       {anew, "types", "json", "-12.30 -86400000000 -1", ""},
		"scale":        {incremental, "prices", "json", "", "stored by [price] (Decimal=2)"},
		"decimal mode": {again, "prices", "json", "", "(plain), but rows are stored by [price] (Decimal=2)"},
		"time mode":    {again, "days", "json", "", "(IsoDate), but rows are stored by [day] (Date)"},
		"no schema":    {again, "days", "bare", "", "another type"},
	}, func(t *testing.T, want outcome) {
		topic, read := b.Topic(1), rowsAs[centsRow]
		if want.table == "types" {
			read = rowsAs[modalRow]
		}
		b.Produce(recordsOfTable(want.events, want.table, want.form, topic)...)
		w := newWatched(t).of(func(top *stream.Topology) table.Table[string] { return read(top, configOf(b), topic) })
		if want.fails != "" {
			w.fails(want.fails, "new topic")
			return
		}
		w.ends()
		got := w.rounds()
		if !slices.Equal(got, []string{want.rows}) {
			t.Errorf("the rounds are\n%q, want\n%q", got, want.rows)
		}
	})
}
