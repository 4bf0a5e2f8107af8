package inflight

import (
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// The usual repair for a bad record is a filter behind the source. The tuples in flight cannot be sent
// through it, since the steps in between have had them. But if those change no value, the filter's
// function can judge the tuples where they are.

// filtersOf returns the new filters that judge the tuples of a flight: those from which all values
// come to its link unchanged. None does if the tuples lack a field, since it might drop them for that.
func (r *routing) filtersOf(f *savepoint.Flight, l *Link) (filters []*operator.Step) {
	if r.unsure(f) || len(lacking(l.Fields, f.Fields)) > 0 {
		return nil
	}
	for l.Output == "" && r.passing[l.From] != nil {
		step := r.passing[l.From]
		if step.Keeps != nil && r.added(step.Name) {
			filters = append(filters, step)
		}
		in := r.where(func(in *Link) bool { return in.To == step.Name })
		if len(in) != 1 {
			break
		}
		l = in[0]
	}
	return filters
}

// sift returns the pieces without the tuples that the new filters of their flights reject.
func (r *Route) sift(pieces []Piece) (kept []Piece) {
	for _, p := range pieces {
		filters := r.filters[p.Flight.ID]
		if len(filters) == 0 || r.Unsure {
			kept = append(kept, p)
			continue
		}
		fields, err := tuple.NewFields(p.Flight.Fields...)
		if err != nil { // the import reports that
			return pieces
		}
		var judges []func(tuple.Tuple) bool
		for _, step := range slices.Backward(filters) { // a filter may count on those before it
			judges = append(judges, step.Judge(fields))
		}
		kept = append(kept, p.without(fields, func(t tuple.Tuple, _ msgid.Seq) bool {
			return slices.ContainsFunc(judges, func(keeps func(tuple.Tuple) bool) bool { return !keeps(t) })
		})...)
	}
	return kept
}

// Remove takes the tuples of a flight out for which gone reports true, given their ids in the earlier plan.
func (c Cargo) Remove(f *savepoint.Flight, gone func(msgid.ID, tuple.Tuple) bool) error {
	fields, err := tuple.NewFields(f.Fields...)
	if err != nil {
		return err
	}
	var kept []Piece
	for _, p := range c[f.ID] {
		ch, err := msgid.ParseChannel(p.Channel)
		if err != nil {
			return err
		}
		kept = append(kept, p.without(fields, func(t tuple.Tuple, seq msgid.Seq) bool {
			return gone(msgid.ID{Channel: ch, Seq: seq}, t)
		})...)
	}
	c[f.ID] = kept
	return nil
}

// without cuts some tuples out of a piece. The others keep their numbers. What cannot be read stays.
func (p Piece) without(fields *tuple.Fields, gone func(tuple.Tuple, msgid.Seq) bool) (rest []Piece) {
	if p.First == 0 { // the last entry of a channel has no items
		return []Piece{p}
	}
	var cur tuple.Cursor
	cur.Reset(p.Payload, tuple.Origin{First: p.First, Fields: fields})
	payload, from := p.Payload, 0
	for {
		item, err := cur.Next()
		if err != nil || item == tuple.None {
			p.Payload = payload[from:]
			return append(rest, p)
		}
		if item == tuple.Data && gone(cur.Tuple(), cur.Seq()) {
			p.Payload = payload[from:cur.Start()]
			rest = append(rest, p)
			p.First, from = cur.Seq()+1, cur.Offset()
		}
	}
}
