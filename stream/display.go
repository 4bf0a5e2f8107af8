package stream

import "github.com/askback/askback/internal/stored/meaning"

// display describes the operator for the web UI.
func (o *chain) display() meaning.Display {
	d := meaning.Display{Internal: true, FedBy: o.fedBy()}
	for _, n := range o.nodes {
		d.Add(n.from)
		d.Add(n.to)
		d.Internal = d.Internal && n.internal()
	}
	return d
}

// internal reports whether package table has added the step, beside one that the program has declared.
func (n *node) internal() bool {
	if n.table == nil {
		return n.state.Kind == meaning.Rounds
	}
	return n.table.Internal || n.table.Feed != nil && !n.table.Feed.Marked
}

// fedBy returns the operator with the feed of a base table; "" if the operator is no base table. One sequencer lies
// between all feeds and all base tables that share rounds, so the edges do not tell.
func (o *chain) fedBy() string {
	base := o.nodes[0]
	if base.state.Kind != meaning.BaseTable {
		return ""
	}
	for _, sequencer := range o.inputs {
		feeds := []*chain{sequencer.from}
		for _, in := range sequencer.from.inputs {
			feeds = append(feeds, in.from)
		}
		for _, feed := range feeds {
			if feed.feeds(base) {
				return feed.name()
			}
		}
	}
	return ""
}

// feeds reports whether one of the operator's steps makes the edits of a base table.
func (o *chain) feeds(base *node) bool {
	for _, n := range o.nodes {
		if n.table != nil && n.table.Feed == base.table.Inputs[0].Feed {
			return true
		}
	}
	return false
}

// A markingSource emits marks between its records, such as the ends of transactions. RecordTest returns a
// func(T) bool that is false for a mark. The interface is not generic, or each T would compile it again.
type markingSource interface{ RecordTest() any }

// recordTest returns the function of a markingSource; nil for another source.
func recordTest(source any) any {
	if marking, ok := source.(markingSource); ok {
		return marking.RecordTest()
	}
	return nil
}
