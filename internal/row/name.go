package row

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Snake returns a Go name in lower case, with underscores between its words: UserID is user_id, HTTPCode is http_code,
// and TagIDs is tag_ids.
func Snake(name string) string { return snake(name, true) }

// DefaultColumn returns the name under which a database's column is first sought for a field without a tag. It is
// Snake, except that TagIDs is tag_i_ds: tables and stored plans have that name. Match finds tag_ids from it.
func DefaultColumn(name string) string { return snake(name, false) }

func snake(name string, plurals bool) string {
	var b strings.Builder
	runes := []rune(name)
	lowerAt := func(i int) bool { return i < len(runes) && unicode.IsLower(runes[i]) }
	for i, r := range runes {
		if i > 0 && unicode.IsUpper(r) {
			followsWord := !unicode.IsUpper(runes[i-1]) && runes[i-1] != '_'
			endsPlural := plurals && lowerAt(i+1) && runes[i+1] == 's' && !lowerAt(i+2)
			if followsWord || lowerAt(i+1) && !endsPlural {
				b.WriteByte('_')
			}
		}
		b.WriteRune(unicode.ToLower(r))
	}
	return b.String()
}

// Fold returns a character of a name as it is compared, or -1 if it does not count.
func Fold(c rune) rune {
	if unicode.IsSpace(c) || c == '_' || c == '-' {
		return -1
	}
	return unicode.ToLower(unicode.ToUpper(c))
}

// Alike reports whether two names differ at most in case, spaces, underscores and hyphens.
func Alike(a, b string) bool {
	for {
		var x, y rune
		x, a = cutFolded(a)
		y, b = cutFolded(b)
		if x != y || x < 0 {
			return x == y
		}
	}
}

// cutFolded returns the first character of a name that counts, or -1, and what follows it.
func cutFolded(name string) (c rune, rest string) {
	for c = -1; c < 0 && name != ""; {
		next, size := utf8.DecodeRuneInString(name)
		c, name = Fold(next), name[size:]
	}
	return c, name
}

// Match returns the indexes of the columns that a field of some name may take. These are the columns with exactly that
// name. If there is none, they are those that are Alike, and that no other field takes by their exact name.
// A caller takes the column only if there is just one.
func Match(name string, columns []string, taken func(column string) bool) []int {
	var exact, alike []int
	for i, column := range columns {
		switch {
		case column == name:
			exact = append(exact, i)
		case Alike(column, name) && !taken(column):
			alike = append(alike, i)
		}
	}
	if exact != nil {
		return exact
	}
	return alike
}

// Column returns the column of a table for a field without a tag. Others are the columns of the other fields. If the
// table has no such column, or several, it returns the name to ask for.
func Column(field string, columns, others []string) string {
	taken := func(column string) bool { return slices.Contains(others, column) }
	found := Match(DefaultColumn(field), columns, taken)
	if len(found) == 1 {
		return columns[found[0]]
	}
	if taken(Snake(field)) {
		return DefaultColumn(field)
	}
	return Snake(field)
}
