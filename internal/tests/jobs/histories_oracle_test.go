package jobs

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

// settle waits until each target equals its query. They may do so by chance while the job is behind,
// so it changes a row of each and waits again.
func (h *tableHistory) settle() {
	h.Helper()
	h.tell("settle")
	h.until(h.differences)
	h.exec(h.source, fmt.Sprintf(`UPDATE orders SET amount = %d WHERE id = 0;
		INSERT INTO refunds VALUES (-1, -1, %[1]d) ON CONFLICT (id) DO UPDATE SET amount = %[1]d`, 1000+h.next()))
	h.until(h.differences)
	h.must(h.checkMarks())
}

// differences returns the rows in which a target differs from its query. It compares texts, so scales count too.
func (h *tableHistory) differences() string {
	for _, v := range h.version().views() {
		want, got := h.rows(h.source, v.columns, v.query), h.rows(h.target, v.columns, "TABLE "+v.table)
		if !slices.Equal(got, want) {
			return fmt.Sprintf("%s lacks %v, and should not have %v", v.table, without(want, got), without(got, want))
		}
	}
	return ""
}

// rows returns the sorted texts of some columns of a query.
func (h *tableHistory) rows(db *sql.DB, columns, query string) []string {
	var text string
	query = fmt.Sprintf("SELECT coalesce(string_agg(ROW(%s)::text, ';'), '') FROM (%s) q", columns, query)
	if err := db.QueryRow(query).Scan(&text); err != nil {
		h.Fatalf("%s: %v", query, err)
	}
	return slices.Sorted(strings.SplitSeq(text, ";"))
}

// without subtracts multisets.
func without(all, some []string) []string {
	all = slices.Clone(all)
	for _, row := range some {
		i := slices.Index(all, row)
		if i >= 0 {
			all = slices.Delete(all, i, i+1)
		}
	}
	return all
}

// anchored selects the row of each target that stems from the anchors.
var anchored = map[string]string{"totals": "region = 'home'", "lines": "id = 0", "refunded": "order_id = 0"}

// checkMarks returns a target whose own column has lost its value, and otherwise gives each a value. An event
// that may remove the row takes the target out of h.marked.
func (h *tableHistory) checkMarks() string {
	for _, v := range h.version().views() {
		note := ask(h.target, "SELECT note FROM "+v.table+" WHERE "+anchored[v.table])
		if h.marked[v.table] && note != "mine" {
			return fmt.Sprintf("the own column of %s is %q", v.table, note)
		}
		h.exec(h.target, "UPDATE "+v.table+" SET note = 'mine' WHERE "+anchored[v.table])
		h.marked[v.table] = true
	}
	return ""
}

func TestOracleSeesDamage(t *testing.T) {
	suite.System(t)
	t.Parallel()
	h := newHistory(t, startServers(t), 1)
	h.deploy(version{Factor: 1, Tasks: 1, Largest: true, Lines: true, Refunds: true})
	h.settle()
	h.drain()
	h.backUp()
	for _, damage := range []string{
		"UPDATE totals SET largest = largest + 0.01 WHERE region = 'home'",
		"UPDATE totals SET revenue = revenue * 1.0",
		"UPDATE totals SET note = NULL",
		"DELETE FROM lines WHERE id = (SELECT max(id) FROM lines)",
		"INSERT INTO refunded SELECT * FROM refunded LIMIT 1",
	} {
		h.must(h.differences() + h.checkMarks())
		h.exec(h.target, damage)
		if h.differences()+h.checkMarks() == "" {
			t.Errorf("the oracle accepts the target after %s", damage)
		}
		h.restore()
	}
}
