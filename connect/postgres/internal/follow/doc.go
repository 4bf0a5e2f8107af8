// Package follow reads tables of PostgreSQL: a copy, and then the log of a replication slot.
//
//	input.go    the source: one partition, its lag, and what may be confirmed
//	slot.go     creates the slot, and takes it from earlier incarnations
//	renew.go    begins anew when the slot cannot give the changes since the position
//	upgrade.go  goes on with a slot that pg_upgrade has kept
//	catalog.go  what each table looks like
//	advice.go   what the database lacks, as SQL
//	mark.go     whether the rows that were copied are still those of the table
//	unsent.go   whether a stream's table has changed outside of the log
//	labels.go   whether a label of an enum in the log still has that name
//	reader.go   decides what is copied, and where rounds end
//	copy.go     reads rows by SQL
//	log.go      turns the messages of pgoutput into events
//	tie.go      rounds for a stream that meets the source's tables
//	visible.go  waits until SQL sees the transactions that were read
//	history.go  whether the server still has the log that was read
//	wire.go     the replication connection
//	decode.go   the text of a column as a Go value
//
// # Why the copy is right
//
//	──────── From ──── chunk ── chunk ── chunk ──── Until ────────►  the log
//	skipped       applied over the copy                   rounds end
//
// Each chunk has a snapshot of its own, so the copy is ahead of the log by different amounts. All
// transactions that commit after From are applied over it. At Until, the end of the log after the
// last chunk, each row has its last change, and the table is exact. No round ends before that.
//
// An update leaves out large values that it has not changed. Mostly the table has them. It may not
// if the key has changed, or if the row was deleted before the copy came to it. Then the values are
// read by SQL, which is one more chunk, and moves Until.
//
// Some changes of the schema change rows without a word in the log. So the catalog is compared
// with the position before each end of a round, and a table that differs is copied again.
//
// None of this can be repeated, so the source logs ahead (docs/design/sources.md).
//
// # Goroutines
//
// A reader runs on that of its partition. Its wire has one that receives and one that sends the status.
package follow
