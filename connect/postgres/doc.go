// Package postgres is a sink that writes tuples or values as rows of a PostgreSQL table, each
// exactly once, through database/sql. The manual is docs/connect/postgres.md.
//
// Mirror keeps a copy of a table of package table, and commits only whole rounds; see mirror.go.
// Together does so for several tables in one transaction.
//
// The package also has a source: Follow reads a database by logical replication, and Table makes
// one of its tables a table of package table.
//
// # The nouns
//
// Sink makes the typed sink, for package stream, and Bolt one of rows, for package topology.
//
// A position is the last row of each input of a task that the table has, as text
// ("split.0>out.1#1-4711"). It stands in a table of its own, one row for each task.
//
// A batch is the tuples of one transaction. It is written when it is full, at each tick of the
// operator, and before each snapshot. A typed sink is ticked every second by default, and a bolt as
// its topology declares. With Config.Hold a batch is the tuples between two snapshots, and the
// position is the number of the last batch in the target.
//
// # An example
//
//	stream.To(totals, "out", postgres.Sink[Total](postgres.Config{
//		Open:  func() (*sql.DB, error) { return sql.Open("pgx", os.Getenv("DSN")) },
//		Table: "words",
//		Key:   []string{"word"}, // a word that is there is updated
//	}))
//
// # The caller's duties
//
// Make the table, and give each topology that writes to one database a name of its own. Import the
// driver. Take pgx: another one must pass on SQLSTATE by a method SQLState, and without the details
// of pgx's errors the sink blames the row for each error whose code a row can cause.
//
// # Values
//
// The type of the column decides how a value is written. A task begins again if a type changes.
//
//	nil; a nil pointer, slice or map   NULL; under NOT NULL, a field written as JSON is its null
//	string, []byte                     to bytea byte for byte; to json as a document; else as text
//	integers, floats, booleans         as they are
//	time.Duration, integers            to interval as nanoseconds
//	time.Time                          to date, timestamp and time in its zone, or Config.Location
//	slices, arrays                     to an array, each element by these rules; [16]byte to uuid
//	driver.Valuer, TextMarshaler       what the method returns
//	all others                         as pgx writes them to that type, such as a range; else JSON
//
// A value is written only if its column keeps all of it. Otherwise it is a bad record: 19.99 for an
// integer, 19.999 for numeric(10,2), 0.123456789 for real, a duration with nanoseconds for interval.
// A float64 counts with 15 digits, so 0.1 + 0.2 fits numeric(10,2) as 0.30. A time takes the unit of
// its column, such as the microsecond or the day.
//
// A field is refused if it would be written by a method of a type that it embeds, such as a time,
// without its other fields.
//
// A typed sink gets each time in the zone in which a step made it, and tells an empty []byte from
// nil. Bolt reads times in UTC. The server decides which values of Key are the same.
//
// # How a row is written once
//
// The position moves in the transaction that inserts the rows. So the database itself knows which
// tuples it has, and a restored task skips them, if their checksum is the same. That needs a
// strategy under which a message id means the same tuple after a failure. Hold does not:
//
//	Execute   "words_held": rows of batch 8, a transaction for each Config.Batch of them
//	Snapshot  the rest of batch 8; the rows from now on are of batch 9
//	Commit    one transaction: position 7 becomes 8, batch 8 goes from "words_held" to "words"
//
// Only the newest incarnation of a task writes. An earlier one, paused and back, finds that the
// position is not its own any more and gets ErrFenced; its transaction is rolled back.
//
// After a move of the state, a position begins with the run that owns it ("@6b30f1a2c4d5e6f7 "); see positions.go.
//
// The sink leaves neither a setting nor a prepared statement in its session, for poolers' sake.
//
// # How a refused row is found
//
// An operator with retries or an error policy writes before it takes the next frame. A transaction
// that is refused is repeated in parts, until one row is to blame: a RejectedError. At the end of a
// bolt.Chain each tuple is a transaction. Until a snapshot covers a tuple that was given up, the
// position has a gap there, so a restored task gives it up again.
//
// To tell a bad row from a broken trigger or default, the sink may try a row of NULLs and rows that
// the table has taken. It takes them back.
//
// With Hold, a task begins only if the table of held rows has the target's types. That table refuses
// by them, and by the NOT NULL and CHECK that the target had when it was made. An operator with
// retries or a policy also tries each row on the target. What the target refuses later fails Commit:
// without such a trial any refusal of its own (a unique index that is not Key, a foreign key, a
// trigger), with it a conflict with another task's held row or with a later change.
//
// # Caveats
//
// A run that is still going on when another begins under its name goes on.
package postgres
