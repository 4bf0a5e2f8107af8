// Package table declares queries over rows that change, and keeps their results up to date. Each
// result that leaves a job equals the query over its input after one of the input's transactions.
// The manual is docs/guides/tables.md.
//
//	db := postgres.Follow(t, "shop", config)
//	orders := postgres.Table[Order](db, "orders")
//	shops := postgres.Table[Shop](db, "shops")
//	sales := table.Join(orders, shops, Order.Shop, Shop.Key).Inner("sales")
//	sums := table.Group(sales, "sums", region, table.Sum(cents))
//	table.To(sums, "out", postgres.Mirror[Total](target))
//
// # The nouns
//
//   - A Table is a bag of rows. Rows are equal if their encodings are; see stream.KeyBy.
//   - A base table has one row for each key, and is made from a stream: by Latest, by Load, or by
//     From a Log. A connector may do that.
//   - A derived table is computed from others: by Map, Filter, FlatMap, Join, Compare, Union,
//     Except, Distinct, Group, Aggregate, Total, Top, Bottom or Over.
//   - Constant and Clock make tables that no input changes.
//   - A round is one or more whole transactions. Each step applies the net changes of a round at once.
//   - A table leaves as a stream of Changes, or To a Mirror. Enrich joins a stream to it.
//
// # The caller's duties
//
// All functions are deterministic, and do not change what their arguments refer to. A row is taken
// away by computing it again, so a function that gives another result leaves a wrong row behind. A
// step fails when it is to take away a row that it does not have.
//
// A function that panics makes its row a bad one, and so does a sum that overflows. The job goes on,
// and the results that depend on the row stay at their last good round until it is corrected.
//
// Functions may change between deploys. Derived tables are then computed anew from the base tables,
// and outputs emit the differences.
package table
