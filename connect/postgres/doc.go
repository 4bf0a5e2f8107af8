// Package postgres is a sink that writes tuples or values as rows of a PostgreSQL table, each exactly once, through
// database/sql.
//
// # The nouns
//
// A position is the last row of each input of a task that the table has, as text ("split.0>out.1#1-4711"). It stands in a
// table of its own, one row for each task, and is moved in the transaction that inserts the rows. So the database itself
// knows which tuples it has: a restored task, which gets those again that came after its snapshot, skips the ones at or below
// the position.
//
// A batch is the tuples of one transaction. It is written when it is full, at each tick of the operator, and
// before each snapshot: with a tick of a second a row is visible a second after its tuple, without waiting for the snapshot.
// A typed sink is ticked every second by default, and a bolt as its topology declares.
//
// With Config.Hold a batch is the tuples between two snapshots. It is held in a table beside the target, and moved when
// its snapshot counts; the position is the number of the last batch that was moved, and goes up in the same transaction.
//
//	Execute   "words_held": rows of batch 8, a transaction for each Config.Batch of them
//	Snapshot  the rest of batch 8; the rows from now on are of batch 9
//	Commit    one transaction: position 7 becomes 8, batch 8 goes from "words_held" to "words"
//
// Bolt makes the sink for a topology of rows, Sink the typed one for package stream. Both write alike.
//
// # A complete example
//
//	open := func() (*sql.DB, error) { return sql.Open("pgx", os.Getenv("DSN")) }
//	b.Bolt("out", postgres.Bolt(postgres.Config{
//		Open:    open,
//		Table:   "words",
//		Columns: postgres.Columns("word", "n"),
//		Key:     []string{"word"}, // a word that is there is updated
//	})).GroupBy("count", "word").Tick(100 * time.Millisecond)
//
// The same with types, where the columns follow from the struct:
//
//	stream.To(totals, "out", postgres.Sink[Total](postgres.Config{Open: open, Table: "words", Key: []string{"word"}, Hold: true}))
//
// The driver is the caller's. Take pgx: another one must pass on SQLSTATE by a method SQLState, and without the details
// of pgx's errors the sink takes each error with a code of the list below for the row's.
//
// The sink leaves neither a setting nor a prepared statement in its session. So it works through PgBouncer in
// transaction mode, with the driver's defaults.
//
// # Values
//
// The type of the column, as it is when the task begins, decides how a value is written.
//
//	nil; a nil pointer, slice or map   NULL; where that is not allowed, a field that is written as JSON is its null
//	string, []byte                     to bytea byte for byte; to other types as their text, to json as a document
//	integers, floats, booleans         as they are; a column of integers cuts a fraction off, as with pgx
//	time.Duration, integers            to interval as nanoseconds, cut to microseconds
//	time.Time                          to date, timestamp and time as its zone has it, or Config.Location
//	slices, arrays                     to an array, with each element by these rules; [16]byte to uuid
//	driver.Valuer, TextMarshaler       what the method returns
//	all others                         as pgx writes them to that type, such as a range; else as JSON
//
// A field is refused if it would be written by a method of a type that it embeds, such as a time, without its other fields.
//
// A typed sink gets each time in the zone in which a step made it, and tells an empty []byte from nil. Bolt reads times in
// UTC. Set Config.Location if all rows are to have the dates of one zone.
//
// Of rows with the same Key the last one stays. The server decides which keys are the same.
//
// # What is guaranteed
//
// Every tuple is one row (or one update), whatever process is killed when, the database's included. The right way of
// the two depends on what a restored task gets again:
//
//   - The same tuples in the same order with the same message ids: no Hold. The strategy backtrack gives these, and a
//     row is visible at once.
//   - Perhaps others, or in another order, because all tasks go back together and merge their inputs anew: Hold. The
//     strategy barrier gives these. A row is visible when the checkpoint is committed, all rows of a task in an
//     interval together. Hold is right under backtrack too, and only later.
//
// A topology whose strategy does not fit is refused when it is built. So is one whose strategy takes no snapshots of bolts
// (none, acker).
//
// A commit must be durable when it is answered: the sink turns synchronous_commit on for its transactions where it is off.
// If the database is put back to an older state, the restored task fails with ErrLost.
//
// Only the newest incarnation of a task writes. An earlier one, paused and back, finds that the position is not its own
// any more and gets ErrFenced; its transaction is rolled back. With Hold that goes for the rows that it holds, too.
//
// # Failures
//
// A connection that is lost, a server that restarts, a deadlock or a serialization failure: the transaction is tried
// again, with growing pauses, for as long as Config.Timeout. Then the error is an outage (bolt.Outage): the task is restarted
// until the outage is over, and no tuple is given up. So is each error of the server that is not a row's: a missing
// permission, a missing partition, a broken trigger or default, a sequence that is used up.
//
// A table, a column or a key's index that does not exist fails the topology when the task begins.
//
// A tuple that has no such field, or a value that cannot be read, fails by itself: the operator's retries and its error
// policy decide.
//
// # Rows that are refused
//
// These errors are a row's, and no others:
//
//   - a value that its column cannot take (class 22), or that is too large for an index;
//   - a constraint, deferred or not, on a column that the sink writes (class 23);
//   - row security, if the role has a policy for inserts at all; the check option of a view;
//   - RAISE EXCEPTION in a trigger, with ERRCODE 'check_violation' or another of these. Without a code it is the row's only
//     if the triggers let another row pass. Any other error within a trigger is an outage.
//
// To tell such cases apart the sink may try a row of NULLs and rows that the table has taken. It takes them back.
//
// The error is a RejectedError, which names the table, the tuple and the row. By default it fails the topology, and nothing is
// skipped. The operator's retries, Drop and dead letters hold at any Config.Batch, and each tuple is a row or is given up,
// once, whatever is killed. For that an operator that declares any of them writes before it takes the next frame, so
// its transactions are as large as its frames at the most, and each refused row costs a few more. At the end of a
// bolt.Chain each tuple is a transaction. Until a snapshot covers a tuple that was given up, the position has a gap there.
//
// With Hold, the table of held rows refuses by the types, NOT NULL and CHECK that the target had when it was made. An
// operator with retries or a policy also tries each row on the target and takes it back, so triggers run twice, and
// sequences skip numbers. What the target refuses later comes from Commit: without such a trial any refusal of its own (a
// unique index that is not Key, a foreign key, a trigger), with it a conflict with another task's held row or with a
// later change. Then the checkpoint counts already, and the topology fails until the row in the way is corrected by hand;
// the error names the place of the rows. So group the input by a column that is unique.
//
// # The caller's duties
//
// Make the table. Give each topology that writes to one database a name of its own. A run that begins afresh, without the
// log of the last, finds the old positions and is refused with bolt.ErrOutputExists, however often it is started: delete them,
// together with the rows (DELETE FROM askback_positions WHERE topology = '…'). Rows that are held need no care.
//
// When the columns of a table with Hold are changed, drop the table of held rows between two runs that have ended: it
// is made again.
//
// # Caveats
//
// A run that is still going on when another begins under its name goes on.
//
// With Hold, all rows between two snapshots are moved by one transaction, and Config.Timeout must be longer than that takes.
//
// A change of parallelism is a new run.
package postgres
