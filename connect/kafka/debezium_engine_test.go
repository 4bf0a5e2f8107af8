//go:build unix

package kafka_test

import (
	"database/sql"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format/debezium"
	"github.com/askback/askback/internal/testkit/debeziumtest"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A history is what happens to one table of PostgreSQL. In its SQL, @ is the table's name.
type history struct {
	create  string   // runs before Debezium's snapshot
	changes []string // each is a transaction after it
	read    func(*stream.Topology, kafka.Config, string) table.Table[string]
	query   string   // gives each row as read shows it
	loud    []string // or else: what the error says
}

// rowsAs returns the read of a history. It shows rows by their method String.
func rowsAs[T fmt.Stringer](top *stream.Topology, config kafka.Config, topic string) table.Table[string] {
	return table.Map(kafka.Debezium(top, "rows", config, debezium.JSON[T](), topic, kafka.Bounded), "show", T.String)
}

// orNull shows a value that may be NULL.
func orNull[V any](v *V, show func(V) string) string {
	if v == nil {
		return "-"
	}
	return show(*v)
}

type typedRow struct {
	ID      string  `debezium:"default"`
	Price   *string `debezium:"Decimal=2"`
	Ratio   *string
	Day     *time.Time `debezium:"Date"`
	Local   *time.Time `debezium:"MicroTimestamp"`
	Instant *time.Time
	Opens   *time.Duration `debezium:"MicroTime"`
	Photo   *[]byte        `debezium:"Bytes"`
}

func (r typedRow) String() string {
	text := func(s string) string { return s }
	micros := func(t time.Time) string { return fmt.Sprint(t.UnixMicro()) }
	return strings.Join([]string{r.ID, orNull(r.Price, text), orNull(r.Ratio, text),
		orNull(r.Day, micros), orNull(r.Local, micros), orNull(r.Instant, micros),
		orNull(r.Opens, func(d time.Duration) string { return fmt.Sprint(d.Microseconds()) }),
		orNull(r.Photo, hex.EncodeToString)}, "|")
}

type plainRow struct {
	ID    int `debezium:"default"`
	Cents int
}

func (r plainRow) String() string { return fmt.Sprint(r.ID, "|", r.Cents) }

type centsRow struct {
	Cents int `debezium:"default"`
}

func (r centsRow) String() string { return fmt.Sprint(r.Cents) }

type feeRow struct {
	ID  int `debezium:"default"`
	Fee int `debezium:"optional"`
}

func (r feeRow) String() string { return fmt.Sprint(r.ID, "|", r.Fee) }

type largeRow struct {
	ID, Cents int
	Notes     string `debezium:"default,String"`
}

func (r largeRow) String() string {
	return fmt.Sprint(r.ID, "|", r.Cents, "|", len(r.Notes), r.Notes[:min(1, len(r.Notes))])
}

func histories() map[string]history {
	const (
		plain = `CREATE TABLE @ (id int PRIMARY KEY, cents int, tenant int NOT NULL);
			INSERT INTO @ VALUES (1, 100, 7), (2, 200, 8)`
		large = `CREATE TABLE @ (id int PRIMARY KEY, cents int, notes text);
			ALTER TABLE @ ALTER notes SET STORAGE EXTERNAL; INSERT INTO @ VALUES (1, 100, repeat('a', 3000))`
		typed = `INSERT INTO @ VALUES
			(gen_random_uuid(), -12.30, 1234567890123456789012.000000000100, '1969-12-31', '1969-12-31 23:59:59.999999',
				'2026-01-05 12:00:00.5+02', '23:59:59.999999', '\x00ff'),
			(gen_random_uuid(), 0, 100, '0001-01-01', '9999-12-31 23:59:59', '1900-01-01 00:00:00Z', '24:00', ''),
			(gen_random_uuid(), NULL, NULL, NULL, NULL, NULL, NULL, NULL)`
		plainRows = `SELECT id || '|' || cents FROM @`
		largeRows = `SELECT id || '|' || cents || '|' || length(notes) || left(notes, 1) FROM @`
		addFee    = `ALTER TABLE @ ADD fee int; UPDATE @ SET fee = 5 WHERE id = 1`
		widen     = `ALTER TABLE @ DROP CONSTRAINT @_pkey, ADD PRIMARY KEY (tenant, id)`
		update    = `UPDATE @ SET cents = cents + 1`
	)
	micros := func(column string) string {
		return `coalesce((extract(epoch FROM ` + column + `) * 1000000)::bigint::text, '-'), `
	}
	equal := func(changes ...string) history { return history{plain, changes, rowsAs[plainRow], plainRows, nil} }
	loud := func(h history, says ...string) history {
		h.loud = says
		return h
	}
	fees := func(changes ...string) history {
		return history{plain, changes, rowsAs[feeRow], `SELECT id || '|' || coalesce(fee, 0) FROM @`, nil}
	}
	notes := func(changes ...string) history { return history{large, changes, rowsAs[largeRow], largeRows, nil} }
	return map[string]history{
		"types": {
			create: `CREATE TABLE @ (id uuid PRIMARY KEY, price numeric(10, 2), ratio numeric, day date, local timestamp,
				instant timestamptz, opens time, photo bytea);` + typed,
			changes: []string{typed, `UPDATE @ SET price = price * 3`},
			read:    rowsAs[typedRow],
			// Debezium drops the last zeros of a numeric without a scale.
			query: `SELECT concat_ws('|', id, coalesce(price::text, '-'), coalesce(trim_scale(ratio)::text, '-'), ` + micros("day") +
				micros("local") + micros("instant") + micros("opens") + `coalesce(encode(photo, 'hex'), '-')) FROM @`,
		},
		"deleted":        equal(`DELETE FROM @ WHERE id = 1`, update),
		"truncated":      equal(`TRUNCATE @`, `INSERT INTO @ VALUES (3, 300, 7)`),
		"key_value":      equal(`UPDATE @ SET id = 3 WHERE id = 1`, `UPDATE @ SET id = 1 WHERE id = 2`),
		"null":           loud(equal(`UPDATE @ SET cents = NULL WHERE id = 2`), `key "2"`, "column cents", "NULL"),
		"null_corrected": equal(`UPDATE @ SET cents = NULL`, `DELETE FROM @ WHERE id = 1`, `UPDATE @ SET cents = 1`),

		"wider_key":    loud(equal(widen, update), "primary key [id tenant]", "stored by [id]"),
		"wider_insert": equal(widen, `INSERT INTO @ VALUES (1, 300, 8)`),
		"wider_anew":   equal(widen, update, `TRUNCATE @`, `INSERT INTO @ VALUES (1, 300, 8)`, update),
		"other_key": loud(equal(`ALTER TABLE @ DROP CONSTRAINT @_pkey, ADD PRIMARY KEY (tenant)`,
			`DELETE FROM @ WHERE id = 1`), "primary key [tenant]"),
		"text_key": {plain, []string{`ALTER TABLE @ ALTER id TYPE text`, update},
			rowsAs[centsRow], `SELECT cents::text FROM @`, nil},
		"longer_key": equal(`ALTER TABLE @ ALTER id TYPE bigint`, update),
		"renamed_key": {plain, []string{`ALTER TABLE @ RENAME id TO number`, `DELETE FROM @ WHERE number = 1`, update},
			rowsAs[centsRow], `SELECT cents::text FROM @`, nil},
		"renamed_keys": loud(history{
			create:  plain + ";" + widen,
			changes: []string{`ALTER TABLE @ RENAME id TO uid; ALTER TABLE @ RENAME tenant TO org`, update},
			read:    rowsAs[centsRow],
		}, "primary key [org uid]"),

		"unread_columns":   equal(addFee, `ALTER TABLE @ DROP tenant`, update),
		"added_column":     fees(addFee, `INSERT INTO @ VALUES (3, 300, 7, 9)`),
		"renamed_column":   loud(equal(`ALTER TABLE @ RENAME cents TO amount`, `UPDATE @ SET amount = 1`), "column cents"),
		"dropped_column":   loud(equal(`ALTER TABLE @ DROP cents`, `UPDATE @ SET tenant = 1`), "column cents"),
		"renamed_optional": loud(fees(addFee, `ALTER TABLE @ RENAME fee TO charge`, update), "lacks column fee"),
		"dropped_optional": loud(fees(addFee, `ALTER TABLE @ DROP fee`, update), "lacks column fee"),

		"large":           notes(update, `UPDATE @ SET notes = repeat('b', 4000)`, update),
		"large_corrected": notes(`UPDATE @ SET cents = NULL, notes = repeat('b', 4000)`, `UPDATE @ SET cents = 1`),
		"large_moved":     loud(notes(`UPDATE @ SET id = 2`, update), "Notes", "REPLICA IDENTITY FULL"),
		"large_rewritten": notes(`UPDATE @ SET id = 2`, update, `UPDATE @ SET notes = repeat('b', 4000)`),
		"large_full":      notes(`ALTER TABLE @ REPLICA IDENTITY FULL`, `UPDATE @ SET id = 2`, update),
	}
}

// Whatever Debezium makes of a history, the table equals PostgreSQL's, or the job says why it cannot.
func TestDebeziumEngine(t *testing.T) {
	suite.System(t)
	t.Parallel()
	pg := pgtest.StartLogical(t)
	db := must.Get(sql.Open("pgx", pg.DSN()))
	t.Cleanup(func() { must.Do(t, db.Close()) })
	run := func(name, statement string) {
		_, err := db.Exec(strings.ReplaceAll(statement, "@", name))
		must.Do(t, err)
	}
	all := histories()
	for name, h := range all {
		run("t_"+name, h.create)
	}
	run("marks", `CREATE TABLE @ (id serial PRIMARY KEY); INSERT INTO @ DEFAULT VALUES`)
	engine := debeziumtest.Start(t, pg)
	events := engine.Until("marks") // the snapshot has begun
	// Debezium takes a primary key from the present catalog, so it must keep up with each step.
	for step, more := 0, true; more; step++ {
		run("marks", `INSERT INTO @ DEFAULT VALUES`)
		events = append(events, engine.Until("marks")...)
		more = false
		for name, h := range all {
			if step < len(h.changes) {
				run("t_"+name, h.changes[step])
				more = true
			}
		}
	}

	b := kafkatest.Fake(t, kafkatest.Options{})
	for name, h := range all {
		for _, form := range []string{"json", "bare"} {
			t.Run(name+"/"+form, func(t *testing.T) {
				topic := b.Topic(1)
				b.Produce(recordsOfTable(events, "t_"+name, form, topic)...)
				w := newWatched(t).of(func(top *stream.Topology) table.Table[string] { return h.read(top, configOf(b), topic) })
				if h.loud != nil {
					w.fails(h.loud...)
					return
				}
				var want string
				query := `SELECT string_agg(r, ' ' ORDER BY r COLLATE "C") FROM (` + h.query + `) AS rows(r)`
				must.Do(t, db.QueryRow(strings.ReplaceAll(query, "@", "t_"+name)).Scan(&want))
				w.ends()
				if got := w.rounds(); len(got) != 1 || got[0] != want {
					t.Errorf("the table is\n%q, and PostgreSQL's\n%q", got, want)
				}
			})
		}
	}
}

func recordsOfTable(events []debeziumtest.Event, name, form, topic string) (records []*kgo.Record) {
	for _, e := range events {
		pair := e.JSON
		if form == "bare" {
			pair = e.Bare
		}
		if e.Topic == debeziumtest.Prefix+name {
			records = append(records, &kgo.Record{Topic: topic, Key: pair[0], Value: pair[1]})
		}
	}
	return records
}
