package results

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
)

// PostgreSQL's COPY and format.CSV read what the other writes.
func TestPostgreSQLText(t *testing.T) {
	suite.System(t)
	ctx, seed := t.Context(), rand.Uint64()
	t.Log("seed", seed)
	db := must.Get(pgx.Connect(ctx, pgtest.Start(t).DSN()))
	defer db.Close(ctx)
	r, notes := rand.New(rand.NewPCG(seed, 0)), make([]note, 2000)
	for i := range notes {
		notes[i] = randomNote(r)
	}
	for with, sep := range map[string]rune{"": '\t', "(DELIMITER '|')": '|', "(DELIMITER ',')": ','} {
		o := options{format.Separator(sep), bare, escapes, noteColumns}
		must.Get(db.Exec(ctx, "DROP TABLE IF EXISTS notes; CREATE TABLE notes (name text, text text, n int, id serial)"))
		must.Get(db.PgConn().CopyFrom(ctx, strings.NewReader(must.Get(write(o, notes...))), "COPY notes (name, text, n) FROM STDIN "+with))
		const all = "SELECT name, text, n FROM notes ORDER BY id"
		stored := must.Get(pgx.CollectRows(must.Get(db.Query(ctx, all)), pgx.RowToStructByPos[note]))
		var export strings.Builder
		must.Get(db.PgConn().CopyTo(ctx, &export, "COPY ("+all+") TO STDOUT "+with))
		got := read(format.CSV[note](o...), export.String(), 100, 0)
		if !reflect.DeepEqual(stored, notes) || !reflect.DeepEqual(got.values, notes) {
			t.Errorf("%q: %.300q is stored as\n%.300q, and read as\n%.300q, %.300q", sep, fmt.Sprint(notes), fmt.Sprint(stored), fmt.Sprint(got.values), got.errs)
		}
	}
}
