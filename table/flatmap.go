package table

import "github.com/askback/askback/internal/operator"

// FlatMap returns the table of the rows that f passes to out, any number for each row. Its duties are those of Map's
// function.
//
//	tags := table.FlatMap(products, "tags", func(p Product, out func(string)) {
//		for _, tag := range p.Tags {
//			out(tag)
//		}
//	})
func FlatMap[T, U any](in Table[T], name string, f func(row T, out func(U))) Table[U] {
	return Table[U]{handle: in.stateless(name, typesOf[U](), f != nil, func(next func(operator.Ref)) operator.Push {
		var from *change[T]
		result := new(change[U])
		out := func(row U) {
			result.Head, result.Row = from.Head, row
			next(operator.RefTo(result))
		}
		return operator.InPlace(func(c *change[T]) {
			from = c
			f(c.Row, out)
		})
	})}
}
