package postgres

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/msgid"
)

// A row of the table of positions is a cell of package sink. Its text is
//
//	[@sealed ][@RUN ]POSITION[|PROOF]
//
// A task that has moved writes its run. Each write compares the whole text, so no task of another start
// can write. The first task that takes over also seals all other rows of the sink, which stops each
// task of the earlier job at once. POSITION and PROOF are message ids and their sink.Sums, or with
// Config.Hold the number of a batch and its writers. An empty PROOF makes the ids void.
const sealed = "@sealed "

// markOf returns such a text without its proof.
func markOf(text string) string {
	mark, _, _ := strings.Cut(text, "|")
	return mark
}

// Survey implements sink.Output.
func (s *core) Survey(ctx context.Context) error {
	return s.retry(ctx, func(ctx context.Context) error {
		for _, check := range []func(context.Context) error{s.db.ready, s.mode.describe, s.mayWrite} {
			if err := check(ctx); err != nil {
				return err
			}
		}
		lock := ""
		if len(s.rt.Doubts) > 0 { // an earlier task's last transaction may not have ended
			lock = " FOR UPDATE"
		}
		_, err := s.survey(ctx, s.db.conn, lock, true)
		return err
	})
}

// survey returns the sink's positions by cell, and may judge those of the task.
func (s *core) survey(ctx context.Context, q querier, lock string, judge bool) (map[int]string, error) {
	found, incarnations := map[int]string{}, map[int]int64{}
	var task, position string
	var incarnation int64
	err := s.db.each(ctx, q, "SELECT task, incarnation, position FROM "+s.db.positions+" WHERE topology = $1 AND split_part(task, '.', 1) = $2 ORDER BY task"+lock,
		[]any{s.db.task.Topology, s.rt.Name}, []any{&task, &incarnation, &position}, func() {
			if a, err := msgid.ParseAlias(task); err == nil {
				found[a.Index], incarnations[a.Index] = position, incarnation
			}
		})
	if err != nil || !judge {
		return found, err
	}
	for _, cell := range s.rt.Cells(s.rt.Marks, found) {
		position, by := found[cell], incarnations[cell]
		if strings.HasPrefix(position, s.db.owner) {
			if by > int64(s.db.task.Incarnation) {
				return nil, s.db.fenced(by)
			}
			continue
		}
		text := strings.TrimPrefix(position, sealed)
		f := sink.Finding{Cell: cell, Where: "table " + s.Positions, Mark: markOf(text), Vacant: text == "",
			Incarnation: msgid.Incarnation(min(by, math.MaxInt32))}
		if u, held := s.unmovedAt(cell, position); held {
			f.Mark = u.Owner + batch(u.Last) // Seize sees to that
		} else if _, proof, _ := strings.Cut(position, "|"); !s.Hold {
			_ = f.Sums.UnmarshalJSON([]byte(proof)) // without sums no tuple in flight counts as written
		}
		if err := s.rt.Judge(f); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// Seize implements sink.Output.
func (s *core) Seize(ctx context.Context) (map[int]string, error) {
	marks := map[int]string{}
	if err := s.retry(ctx, func(ctx context.Context) error { return s.seize(ctx, marks) }); err != nil {
		return nil, err
	}
	return marks, s.claim(ctx, true)
}

// seize takes the task's cells over in one transaction, and notes their marks.
func (s *core) seize(ctx context.Context, marks map[int]string) error {
	d := &s.db
	tx, err := d.begin(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = tx.tx.Rollback() }() // after a commit there is nothing to roll back
	found, err := s.survey(ctx, tx.tx, " FOR UPDATE", !s.rt.Pending.Again)
	if err != nil {
		return err
	}
	for _, cell := range s.rt.Cells(s.rt.Marks, found) {
		was, task := found[cell], s.rt.TaskOf(cell).Alias
		if marks[cell] = d.owner; strings.HasPrefix(was, d.owner) {
			continue
		}
		n, err := tx.count("INSERT INTO "+d.positions+" AS p (topology, task, run, incarnation, position) VALUES ($1, $2, 0, $3, $4) "+
			"ON CONFLICT (topology, task) DO UPDATE SET run = 0, incarnation = $3, position = $4 WHERE p.position = $5",
			d.task.Topology, task.String(), int64(d.task.Incarnation), d.owner, was)
		if err == nil && n == 0 {
			err = errAgain{errors.New("another task has just made the position")}
		}
		if err == nil && s.Hold {
			err = s.discard(tx, task, 0)
		}
		if err != nil {
			return err
		}
	}
	for _, cell := range slices.Sorted(maps.Keys(s.rt.Marks)) {
		if was, there := found[cell]; there && !s.rt.Has(cell) && markOf(was) == s.rt.Marks[cell] {
			if err := s.setPosition(tx, cell, sealed+was); err != nil {
				return err
			}
		}
	}
	return tx.commit()
}

func (s *core) setPosition(tx transaction, cell int, to string) error {
	return tx.exec("UPDATE "+s.db.positions+" SET position = $3 WHERE topology = $1 AND task = $2", s.db.task.Topology, s.rt.TaskOf(cell).Alias.String(), to)
}
