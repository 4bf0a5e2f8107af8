package postgres

import (
	"fmt"
	"strings"
)

// A statement changes the rows of a target.
type statement struct {
	with   string // a named query that text reads, or ""
	text   string
	values []any
}

func (s statement) String() string {
	if s.with == "" {
		return s.text
	}
	return "WITH " + s.with + " " + s.text
}

// A joint makes one statement of several, for targets with foreign keys between them. The server checks
// these keys at the end of a statement, so they need not be deferrable, and may form cycles. No order
// of single statements suits all changes.
//
// The parts do not see each other's rows, and take no parameters: they read the stages.
type joint struct {
	queries []string // named
	counts  []string // an expression for each part
	rows    []*int64 // takes its value
	checks  []func() error
}

// of returns how the rows of one target are written.
func (how change) of(t *target) change {
	if !t.tied {
		how.joint = nil
	}
	return how
}

// run executes a statement, or adds it to the joint.
func (how change) run(tx transaction, s statement) error {
	j := how.joint
	if j == nil {
		n, err := tx.count(s.String(), s.values...)
		*how.rows += n
		return err
	}
	if s.with != "" {
		j.queries = append(j.queries, s.with)
	}
	name := j.newName()
	j.queries = append(j.queries, name+" AS ("+s.text+" RETURNING 1)")
	j.counts, j.rows = append(j.counts, "(SELECT count(*) FROM "+name+")"), append(j.rows, how.rows)
	return nil
}

// newName returns a name for the next query. The joint may be nil.
func (j *joint) newName() string {
	if j == nil {
		return "askback_rows"
	}
	return fmt.Sprint("askback_rows", len(j.queries))
}

// run executes the parts, and then the checks. Each count completes its part before the next one
// begins, so a unique value is free before it is taken again. The joint may be nil.
func (j *joint) run(tx transaction) error {
	if j == nil {
		return nil
	}
	if len(j.queries) > 0 {
		counts, places := make([]int64, len(j.rows)), []any{}
		for i := range counts {
			places = append(places, &counts[i])
		}
		query := "WITH " + strings.Join(j.queries, ", ") + " SELECT " + strings.Join(j.counts, ", ")
		if err := tx.d.row(tx.ctx, tx.tx, query).Scan(places...); err != nil {
			return collided(err)
		}
		for i, n := range counts {
			*j.rows[i] += n
		}
	}
	return inTurn(j.checks...)
}
