package follow

import (
	"cmp"
	"slices"
	"strings"
)

// A new label of an enum copies no table. But it may have been used and renamed before the source saw the
// catalog, and the log has the name of its time. So the labels in the log are checked.

// A label is a row of pg_enum.
type label struct {
	OID    uint32
	Text   string
	Rank   float64
	origin // it was added or renamed then
}

// checkOrder refuses a step that would order the labels of an enum otherwise than SQL does.
func (t *source) checkOrder() error {
	byRank := func(a, b label) int { return cmp.Compare(a.Rank, b.Rank) }
	byText := func(a, b label) int { return cmp.Compare(a.Text, b.Text) }
	for _, f := range t.Fields {
		labels := slices.SortedFunc(slices.Values(t.column(f.Column).Labels), byRank)
		if f.SortedBy != "" && !slices.IsSortedFunc(labels, byText) {
			return refuse("step %q orders field %s by the alphabet, and column %q of table %s is an enum with another "+
				"order: give the field an integer type whose UnmarshalText yields the rank of a label. "+
				"To order by the alphabet, have the step's function return strings.Clone of the field",
				f.SortedBy, f.Name, f.Column, t.Name)
		}
	}
	return nil
}

// An enum has the labels of a column by their text. In an array that is the text between the quotes.
type enum struct {
	array  bool
	labels map[string]label
}

var escapedInArray = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func enumOf(c column) enum {
	e := enum{c.Array, map[string]label{}}
	for _, l := range c.Labels {
		if c.Array {
			l.Text = escapedInArray.Replace(l.Text)
		}
		e.labels[l.Text] = l
	}
	return e
}

// has reports whether a value that a transaction has written has the same text today.
func (e enum) has(text []byte, xid uint32) bool {
	if !e.array {
		return e.hasLabel(text, xid)
	}
	begun := false // the bounds, such as [0:1]=, are passed
	for i := 0; i < len(text); i++ {
		begun = begun || text[i] == '{'
		if !begun || isPunctuation(text[i]) {
			continue
		}
		element, quoted := firstElement(text[i:])
		i += len(element)
		if quoted {
			i++
		}
		null := !quoted && string(element) == "NULL"
		if !null && !e.hasLabel(element, xid) {
			return false
		}
	}
	return true
}

func (e enum) hasLabel(text []byte, xid uint32) bool {
	l, there := e.labels[string(text)]
	return there && (l.XID == xid || l.precedes(xid))
}

func isPunctuation(c byte) bool { return c == '{' || c == '}' || c == ',' }

// firstElement returns the element that the rest of an array's text begins with, without its quotes.
func firstElement(text []byte) (element []byte, quoted bool) {
	end := 0
	if text[0] != '"' {
		for end < len(text) && !isPunctuation(text[end]) {
			end++
		}
		return text[:end], false
	}
	for end = 1; end < len(text) && text[end] != '"'; end++ {
		if text[end] == '\\' {
			end++
		}
	}
	return text[1:min(end, len(text))], true
}
