package jobs

import (
	"fmt"
	"strings"
)

const sourceSchema = `
	CREATE TABLE customers (id int PRIMARY KEY, region varchar(20));
	CREATE TABLE orders (
		id int PRIMARY KEY, customer_id int NOT NULL REFERENCES customers ON DELETE CASCADE ON UPDATE CASCADE,
		amount numeric(12, 2) NOT NULL, quantity int);
	CREATE TABLE refunds (id int PRIMARY KEY, order_id int NOT NULL, amount numeric NOT NULL);
	CREATE PUBLICATION askback FOR TABLE customers, orders, refunds WITH (publish_via_partition_root = true)`

// anchors give each view a row that keeps its key. Only TRUNCATE removes them.
const anchors = `
	INSERT INTO customers VALUES (0, 'home') ON CONFLICT DO NOTHING;
	INSERT INTO orders VALUES (0, 0, 1, 1) ON CONFLICT DO NOTHING;
	INSERT INTO refunds VALUES (0, 0, 1) ON CONFLICT DO NOTHING`

// The keys are drawn from so many numbers. A copy of the orders takes several chunks.
const (
	customers = 12
	orders    = 60
)

func (h *tableHistory) customer() int  { return 1 + h.r.IntN(customers) }
func (h *tableHistory) order() int     { return 1 + h.r.IntN(orders) }
func (h *tableHistory) amount() string { return fmt.Sprintf("%d.%02d", h.r.IntN(200), h.r.IntN(100)) }
func (h *tableHistory) region() string {
	return pick(h.r, "'north'", "'south'", "'east'", "'west'", "''")
}

func (h *tableHistory) putCustomer() string {
	return fmt.Sprintf("INSERT INTO customers VALUES (%d, %s) ON CONFLICT (id) DO UPDATE SET region = excluded.region",
		h.customer(), h.region())
}

func (h *tableHistory) putOrder() string {
	return fmt.Sprintf(`INSERT INTO orders SELECT %d, max(id), %s, %d FROM customers WHERE id <= %d
		ON CONFLICT (id) DO UPDATE SET customer_id = excluded.customer_id, amount = excluded.amount`,
		h.order(), h.amount(), 1+h.r.IntN(7), h.customer())
}

func (h *tableHistory) putRefund() string { // many are equal but for their id
	return fmt.Sprintf("INSERT INTO refunds VALUES (%d, %d, %d) ON CONFLICT (id) DO UPDATE SET amount = excluded.amount",
		h.order(), 1+h.r.IntN(3), h.r.IntN(3))
}

func (h *tableHistory) refill() {
	var all []string
	for range customers {
		all = append(all, h.putCustomer(), h.putRefund(), h.putOrder(), h.putOrder(), h.putOrder(), h.putOrder())
	}
	h.exec(h.source, strings.Join(all, ";"))
}

// write commits a transaction of a few statements.
func (h *tableHistory) write() {
	var all []string
	for range 1 + h.r.IntN(5) {
		all = append(all, h.statement())
	}
	h.exec(h.source, strings.Join(all, ";"))
}

func (h *tableHistory) statement() string {
	const move = "UPDATE %s SET id = %d WHERE id = %d AND NOT EXISTS (SELECT FROM %[1]s WHERE id = %[2]d)"
	switch h.r.IntN(14) {
	case 0, 1:
		return h.putCustomer()
	case 2, 3:
		return h.putRefund()
	case 4:
		return fmt.Sprintf("DELETE FROM customers WHERE id = %d", h.customer()) // with its orders
	case 5:
		return fmt.Sprintf(move, "customers", h.customer(), h.customer()) // its orders follow
	case 6:
		return fmt.Sprintf(move, "orders", h.order(), h.order())
	case 7:
		return fmt.Sprintf("DELETE FROM orders WHERE id = %d; DELETE FROM refunds WHERE id = %[1]d", h.order())
	case 8:
		return fmt.Sprintf("UPDATE orders SET amount = amount + 0.01 WHERE id %% 5 = %d", h.r.IntN(5))
	case 9:
		return fmt.Sprintf(`DO $$ BEGIN UPDATE orders SET discount = %s WHERE id %% 7 = %d;
			EXCEPTION WHEN undefined_column THEN END $$`, pick(h.r, "NULL", "0.25", "3"), h.r.IntN(7))
	}
	return h.putOrder()
}

func (h *tableHistory) alterSource(texts ...string) {
	h.tell("source: %s", strings.Join(texts, " / "))
	h.exec(h.source, texts...)
}

// migrateUnread changes a column that the program does not read.
func (h *tableHistory) migrateUnread() {
	alter := "ALTER TABLE " + pick(h.r, "orders", "customers", "refunds")
	add := alter + " ADD IF NOT EXISTS spare int"
	switch h.r.IntN(7) {
	case 0:
		h.alterSource(add + " DEFAULT 7")
	case 1:
		h.alterSource(add + " DEFAULT random() * 9") // rewrites the table
	case 2:
		h.alterSource(add, alter+" DROP spare")
	case 3:
		h.alterSource(add, fmt.Sprintf("%s RENAME spare TO spare%d", alter, h.next()))
	case 4:
		h.alterSource(add, alter+" ALTER spare TYPE bigint")
	case 5:
		h.addDiscount()
	case 6:
		if !h.version().readsDiscount() {
			h.alterSource("ALTER TABLE orders DROP IF EXISTS discount")
		}
	}
}

func (h *tableHistory) addDiscount() {
	h.alterSource("ALTER TABLE orders ADD IF NOT EXISTS discount numeric(6, 2)" + pick(h.r, "", " DEFAULT 0.5"))
}

// migrateRead changes a column that the program reads, or a whole table.
func (h *tableHistory) migrateRead() {
	h.alterSource(pick(h.r,
		fmt.Sprintf("ALTER TABLE customers ALTER region TYPE varchar(%d)", 20+h.next()),
		"ALTER TABLE customers ALTER region TYPE text",
		fmt.Sprintf("ALTER TABLE orders ALTER amount TYPE numeric(%d, 2)", 12+h.next()),
		fmt.Sprintf("ALTER TABLE orders ALTER amount TYPE numeric(%d, 3)", 12+h.next()),
		"ALTER TABLE orders ALTER amount TYPE numeric(12, 2) USING amount + 1",
		"ALTER TABLE orders ALTER quantity TYPE bigint USING quantity * 2",
		"ALTER TABLE orders ALTER id TYPE bigint",
		"ALTER TABLE refunds ALTER amount TYPE numeric USING amount + sign(id)",
		"ALTER TABLE orders ALTER quantity SET DEFAULT 3",
		"ALTER TABLE orders REPLICA IDENTITY "+pick(h.r, "FULL", "DEFAULT"),
		"VACUUM FULL orders",
	))
}

func (h *tableHistory) truncateSource() {
	h.alterSource("TRUNCATE "+pick(h.r, "customers CASCADE", "orders", "refunds"), anchors)
	clear(h.marked)
	h.refill()
}

// spoiling returns a statement that leaves a row for which the program has no result.
func (h *tableHistory) spoiling() string {
	const one = " WHERE id = (SELECT min(id) FROM %s WHERE id >= %d)"
	return pick(h.r,
		fmt.Sprintf("UPDATE orders SET quantity = NULL"+one, "orders", h.order()/2+1),
		fmt.Sprintf("UPDATE orders SET quantity = 0"+one, "orders", h.order()/2+1),
		fmt.Sprintf("UPDATE customers SET region = NULL"+one, "customers", h.customer()/2+1),
	)
}

const (
	corrections = `UPDATE orders SET quantity = 2 WHERE coalesce(quantity, 0) = 0;
		UPDATE customers SET region = 'found' WHERE region IS NULL`
	deletions = "DELETE FROM orders WHERE coalesce(quantity, 0) = 0; DELETE FROM customers WHERE region IS NULL"
)

func (h *tableHistory) spoilRow() {
	h.alterSource(h.spoiling())
	h.badRows = true
}

// spoilAndUndo leaves no bad row at the end of its transaction.
func (h *tableHistory) spoilAndUndo() {
	h.alterSource("BEGIN;" + h.spoiling() + ";" + pick(h.r, "ROLLBACK", corrections+"; COMMIT"))
}

func (h *tableHistory) correctRows() {
	if h.badRows {
		h.alterSource(pick(h.r, corrections, deletions))
		h.badRows = false
	}
}

// slot is the FROM clause for the job's replication slot.
func (h *tableHistory) slot() string {
	return " FROM pg_replication_slots WHERE slot_name = 'askback_" + h.name + "_shop'"
}

func (h *tableHistory) dropSlot() {
	h.tell("drop the slot")
	h.until(func() string {
		ask(h.source, "SELECT pg_terminate_backend(active_pid)"+h.slot())
		return unless(h.source, "SELECT count(pg_drop_replication_slot(slot_name)) >= 0"+h.slot())
	})
}

// awaitRead waits until the server has sent the job all that is committed.
func (h *tableHistory) awaitRead() {
	h.Helper()
	end := ask(h.source, "SELECT pg_current_wal_flush_lsn()::text")
	h.untilTrue(h.source, fmt.Sprintf(
		"SELECT sent_lsn >= '%s' FROM pg_stat_replication WHERE pid = (SELECT active_pid %s)", end, h.slot()))
}
