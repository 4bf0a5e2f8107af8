// Package debezium is the format of Debezium's change events in JSON; avro.Debezium is that in Avro.
// kafka.Debezium makes a table of them. The manual is docs/connect/kafka.md.
//
// A row is a struct. A field has the column of its tag `db:"name"`, or else that which is spelled like it, as
// user_id for UserID; `db:"-"` leaves it out. A pointer, a slice, a map or a sql.Scanner can hold NULL.
// The tag `debezium:"…"` declares what an event cannot tell, with commas between its words:
//
//	MicroTimestamp, Date, Decimal=2, …  the column's type, for events without a schema
//	optional                            the field is zero in events from before the column was added
//	omitzero                            NULL is read as zero
//	default                             the column's default stands for itself, and not for NULL
//	short                               the array is never stored apart (TOAST), so NULL stands for itself
//
// A value that may stand for another is a bad record until a word settles it. Events without a schema do not show the
// defaults, so they fail the job unless some field has the word default. In such events, give each string field the
// word String, since text such as "blue" may be a decimal in base64.
package debezium

import (
	"reflect"

	"github.com/askback/askback/format"
	"github.com/askback/askback/format/internal/cdc"
)

// A Change is one change event.
type Change[T any] struct {
	Op Op
	// Unchanged names the fields whose large values the event lacks, since they have not changed. They are zero in Row.
	Unchanged []string
	// Row is the row after the change, and zero for Delete and Truncate. The row before is left out:
	// by default Debezium has none, or invents its values.
	Row T
}

// An Op is a kind of change.
type Op string

// The kinds of change, as events name them.
const (
	Read     Op = "r" // a row of a snapshot
	Create   Op = "c"
	Update   Op = "u"
	Delete   Op = "d"
	Truncate Op = "t"
)

// JSON is the format of Kafka Connect's JsonConverter, with or without schemas. It only decodes.
func JSON[T any]() format.Format[Change[T]] {
	return cdc.Format[Change[T]](reflect.TypeFor[T](), cdc.NewJSON)
}
