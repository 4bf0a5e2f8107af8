package follow

import "strings"

// A new label of an enum copies no table. But it may have been used and renamed before the source saw the
// catalog, and the log has the name of its time. So the labels in the log are checked.

// A label is a row of pg_enum.
type label struct {
	OID    uint32
	Text   string
	origin // it was added or renamed then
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
