package table

import (
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
)

// FlatMap returns the table of the rows that f passes to out, any number for each row. Its duties are those of Map's
// function.
//
//	tags := table.FlatMap(products, "tags", func(p Product, out func(string)) {
//		for _, tag := range p.Tags {
//			out(tag)
//		}
//	})
func FlatMap[T, U any](in Table[T], name string, f func(row T, out func(U))) Table[U] {
	return Table[U]{handle: in.stateless(name, typesOf[U](), f != nil, func(g *relation.Guard) operator.Push {
		var from *change[T]
		result := new(change[U])
		// Results are passed on at once, since f may reuse their memory. The fused steps catch their own panics. If f
		// panics later, its results so far stay hidden behind the fault, and are taken back with it.
		out := func(row U) {
			result.Head, result.Row = from.Head, row
			g.Next(operator.RefTo(result))
		}
		compute := func(v operator.Ref) {
			from = operator.As[change[T]](v)
			f(from.Row, out)
		}
		return operator.Push{At: func(v operator.Ref) { g.Call(v, compute) }}
	})}
}
