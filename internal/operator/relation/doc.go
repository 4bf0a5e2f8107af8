// Package relation executes the steps of package table (docs/design/tables.md).
//
// A table is a bag of rows. It travels as changes: a row, a weight and a round. A round is one or
// more whole transactions. Its stamp is a time, and a watermark of that time closes it.
//
//	source ─ feed ─► sequencer ─► base ─ map, key ─► join, group, top ─ key ─► output ─► sink
//	         Record            Record         Item                      Item
//
//	feed       turns the user's values into puts, deletes and commits                feed.go
//	sequencer  one task for all tables that meet; stamps changes, and closes rounds  sequencer.go
//	base       keeps the row of each key, and so knows what a put retracts           base.go
//	derived    holds its input until the round is closed, then applies the net       derived.go
//	output     keeps the rows that it has emitted, and emits differences             output.go
//
// Between fused steps a change is a Head and a typed row. Before a derived step it becomes an Item:
// a key and bytes. Rows are equal if their bytes are.
//
// # Faults
//
// A row that cannot be decoded or computed travels as a Fault with its weight (fault.go). Where a table
// ends, rounds are put off while it has any (stale.go).
//
// # Generations
//
// Only base tables and outputs hold state that must last. All other state follows from it by the
// user's functions, which may be others after each deploy. So the sequencer begins a generation
// whenever it finds itself in another deploy. The last three digits of a stamp are its generation.
//
//   - A base table emits all its rows at the first watermark of a generation.
//   - A derived step applies what it holds of earlier generations then, for a tied stream (tied.go),
//     and forgets its state.
//   - An output takes the first round of a generation for the whole table, and emits how that
//     differs from what it has.
//
// Invariant: a step passes a watermark on only when it has applied all rounds of that generation
// up to it. It passes none on while its inputs are in different generations: a sender that is in
// the later one may have failed at a round of the earlier one, whose functions were others.
//
// A savepoint holds no derived state and no Items in flight. The first round of a plan is the first
// of a generation.
package relation
