package tables_test

import (
	"fmt"

	"github.com/askback/askback/table"
)

// The kinds of join.
const (
	inner = iota
	leftOuter
	fullOuter
	semi
	anti
	joinKinds
)

// nullable returns a key that may be nil for some rows.
func (c *composer) nullable() func(row) *int64 {
	key, null := c.key(), c.r.Int64N(6)-2
	return func(r row) *int64 { return table.OrNil(key(r), key(r) != null) }
}

func flatten(p table.Pair[row, row]) row {
	return row{p.Left.A + 2*p.Right.B, p.Left.B - p.Right.A, fmt.Sprint(p.HasLeft, p.HasRight)[3:7] + p.Right.C}
}

func (c *composer) joined(left query, depth int) query {
	right, leftKey, rightKey := c.second(depth), c.nullable(), c.nullable()
	j := table.Join(left.table, right.table, leftKey, rightKey)
	keyless := c.r.IntN(2) == 0
	if keyless {
		j = j.Keyless(func(k *int64) bool { return *k == 0 })
	}
	var conditions []func(l, r row) bool
	for range c.r.IntN(5) - 2 {
		a, b := c.key(), c.key()
		holds := func(l, r row) bool { return (a(l)+b(r))%3 != 0 }
		j, conditions = j.Where(holds), append(conditions, holds)
	}
	partners := func(l, r row) bool {
		a, b := leftKey(l), rightKey(r)
		are := a != nil && b != nil && *a == *b && (*a != 0 || !keyless)
		for _, holds := range conditions {
			are = are && holds(l, r)
		}
		return are
	}
	kind := c.r.IntN(joinKinds)
	compute := func(db database) []row { return join(kind, left.compute(db), right.compute(db), partners) }
	text := fmt.Sprintf("join%d/%d(%s, %s)", kind, len(conditions), left.text, right.text)
	return query{c.joinOfKind(j, kind), compute, text}
}

func (c *composer) joinOfKind(j table.Joined[*int64, row, row], kind int) table.Table[row] {
	switch kind {
	case semi:
		return j.Semi(c.name("semi")).Parallel(c.tasks())
	case anti:
		return j.Anti(c.name("anti")).Parallel(c.tasks())
	}
	pairs := []func(string) table.Table[table.Pair[row, row]]{j.Inner, j.Left, j.Full}[kind](c.name("join"))
	return table.Map(pairs.Parallel(c.tasks()), c.name("flat"), flatten)
}

// join is the plain program of a join.
func join(kind int, lefts, rights []row, partners func(l, r row) bool) (all []row) {
	met := make([]bool, len(rights))
	for _, l := range lefts {
		var pairs []row
		for i, r := range rights {
			if partners(l, r) {
				pairs = append(pairs, flatten(table.Pair[row, row]{Left: l, Right: r, HasLeft: true, HasRight: true}))
				met[i] = true
			}
		}
		switch alone := len(pairs) == 0; {
		case kind == semi && !alone, kind == anti && alone:
			all = append(all, l)
		case kind == semi, kind == anti:
		case alone && kind != inner:
			all = append(all, flatten(table.Pair[row, row]{Left: l, HasLeft: true}))
		default:
			all = append(all, pairs...)
		}
	}
	for i, r := range rights {
		if !met[i] && kind == fullOuter {
			all = append(all, flatten(table.Pair[row, row]{Right: r, HasRight: true}))
		}
	}
	return all
}
