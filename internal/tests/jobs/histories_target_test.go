package jobs

import (
	"fmt"
	"strings"
)

// No program writes the columns called note.
const targetSchema = `
	CREATE TABLE totals (region text UNIQUE NULLS NOT DISTINCT, orders int NOT NULL, revenue numeric NOT NULL, note text);
	CREATE TABLE lines (id int PRIMARY KEY, region text, value numeric NOT NULL, each numeric NOT NULL, note text);
	CREATE TABLE refunded (order_id int NOT NULL, amount numeric NOT NULL, note text)`

func (h *tableHistory) targetTable() string { return pick(h.r, "totals", "lines", "refunded") }

func (h *tableHistory) alterTarget(text string) {
	h.tell("target: %s", text)
	h.exec(h.target, text)
}

func (h *tableHistory) migrateTarget() {
	h.alterTarget(pick(h.r,
		fmt.Sprintf("ALTER TABLE %s ADD own%d int NOT NULL DEFAULT 1", h.targetTable(), h.next()),
		fmt.Sprintf("ALTER TABLE %s ADD own%d serial", h.targetTable(), h.next()),
		"ALTER TABLE totals ADD IF NOT EXISTS largest numeric",
		"ALTER TABLE totals ALTER orders TYPE "+pick(h.r, "bigint", "numeric"),
		"ALTER TABLE lines ALTER id TYPE bigint",
		"ALTER TABLE lines ALTER region TYPE varchar(30)",
	))
}

func (h *tableHistory) loseTargetRows() {
	name := h.targetTable()
	h.alterTarget(fmt.Sprintf(pick(h.r, "TRUNCATE %s", "DELETE FROM %s WHERE note IS NULL"), name))
	delete(h.marked, name)
}

// forEachTable returns a block that runs some statements for each table of a schema, with its name as %1$I and
// its columns as %2$s. It locks all of them first.
func forEachTable(schema string, statements ...string) string {
	return fmt.Sprintf(`DO $$ DECLARE t record; BEGIN
		EXECUTE (SELECT 'LOCK ' || string_agg(quote_ident(tablename), ', ') FROM pg_tables WHERE schemaname = 'public');
		FOR t IN SELECT table_name AS name,
			string_agg(quote_ident(column_name), ', ' ORDER BY ordinal_position) AS columns
			FROM information_schema.columns WHERE table_schema = '%s' GROUP BY 1
		LOOP EXECUTE format('%s', t.name, t.columns); END LOOP; END $$`, schema, strings.Join(statements, ";"))
}

// backUp copies all tables of the target, also those of the mirrors themselves.
func (h *tableHistory) backUp() {
	h.tell("back the target up")
	h.exec(h.target, "DROP SCHEMA IF EXISTS backup CASCADE; CREATE SCHEMA backup;"+
		forEachTable("public", "CREATE TABLE backup.%1$I AS TABLE %1$I"))
	h.hasBackup = true
}

// restore puts the rows of the backup back, and ends the job's connections.
func (h *tableHistory) restore() {
	if !h.hasBackup {
		h.backUp()
		return
	}
	h.dropConstraint()
	h.tell("restore the target")
	h.exec(h.target, forEachTable("public", "TRUNCATE %1$I")+";"+
		forEachTable("backup", "INSERT INTO %1$I (%2$s) OVERRIDING SYSTEM VALUE TABLE backup.%1$I")+`;
		SELECT pg_terminate_backend(pid) FROM pg_stat_activity
		WHERE datname = current_database() AND application_name <> 'test'`)
	clear(h.marked)
}

// restoreTable puts the rows of one table back, and leaves the mirror's position as it is.
func (h *tableHistory) restoreTable() {
	if !h.hasBackup {
		h.backUp()
		return
	}
	h.dropConstraint()
	name := h.targetTable()
	columns := ask(h.target, `SELECT string_agg(column_name, ', ' ORDER BY ordinal_position)
		FROM information_schema.columns WHERE table_schema = 'backup' AND table_name = '`+name+"'")
	h.alterTarget(fmt.Sprintf("TRUNCATE %s; INSERT INTO %[1]s (%s) TABLE backup.%[1]s", name, columns))
	delete(h.marked, name)
}

// addConstraint has the target refuse a row that the source then gets.
func (h *tableHistory) addConstraint() {
	if h.refuses {
		return
	}
	h.alterTarget("ALTER TABLE " + pick(h.r, "totals", "lines") + " ADD CONSTRAINT picky CHECK (region <> 'far') NOT VALID")
	h.exec(h.source, fmt.Sprintf(`INSERT INTO customers VALUES (100, 'far') ON CONFLICT (id) DO UPDATE SET region = 'far';
		INSERT INTO orders VALUES (%d, 100, 5, 1)`, 100+h.next()))
	h.refuses = true
}

// dropConstraint ends the refusal, in the target or in the source.
func (h *tableHistory) dropConstraint() {
	if !h.refuses {
		return
	}
	if h.r.IntN(2) == 0 {
		h.alterSource("DELETE FROM customers WHERE id = 100")
		if h.job != nil && !h.badRows {
			h.settle()
		}
	}
	h.alterTarget("ALTER TABLE totals DROP CONSTRAINT IF EXISTS picky; ALTER TABLE lines DROP CONSTRAINT IF EXISTS picky")
	h.refuses = false
}
