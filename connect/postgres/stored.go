package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored"
)

// checkFormat refuses a table of positions of a newer format, and brings one of format 0 up to
// date. The stamp is the table's comment, "askback.format=2"; a table of format 1 needs none.
func (d *database) checkFormat(ctx context.Context) error {
	var comment string
	var hasRun bool
	err := d.row(ctx, d.conn, "SELECT coalesce(obj_description(to_regclass($1), 'pg_class'), ''), "+
		"EXISTS (SELECT FROM pg_attribute WHERE attrelid = to_regclass($1) AND attname = 'run')", d.positions).Scan(&comment, &hasRun)
	if err != nil {
		return err
	}
	if stamp, ok := strings.CutPrefix(comment, stored.Key+"="); ok {
		if err := stored.CheckStamp("table "+d.positions, stamp); err != nil {
			return bolt.Permanent(err)
		}
	}
	if hasRun {
		return nil
	}
	// Format 0 did not name the run of a position. With 0, only a task that is restored from a
	// snapshot takes the position for its own. The default lets programs of format 0 go on.
	d.doing("alter " + d.positions)
	alter := "ALTER TABLE " + d.positions + " ADD COLUMN IF NOT EXISTS run bigint NOT NULL DEFAULT 0"
	if err = d.exec(ctx, alter); sqlState(err) == "42501" { // no GRANT allows it
		return fmt.Errorf("table %s has format 0, and only its owner can change it: have the owner run %s: %w", d.positions, alter, err)
	}
	return err
}
