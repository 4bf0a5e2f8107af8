package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"time"

	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/postgres/internal/follow"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/stream"
	tables "github.com/askback/askback/table"
)

// A FollowConfig describes a database that is read by logical replication. The manual is docs/connect/postgres.md.
type FollowConfig struct {
	// DSN returns the connection string, as a URL or as keywords. It is called for each connection, and
	// no error shows its result. A host beyond loopback needs sslmode=verify-full or verify-ca. Required.
	DSN func() (string, error)
	// Publication must have all tables that are read. Default "askback".
	Publication string
	// Slot names the replication slot, which the source creates. Default: "askback_", the name of the job,
	// "_" and that of the source. With another name the job begins another slot, and copies its tables again.
	// A source without Changes makes a lost slot anew by itself.
	Slot string
	// NoCopy has Changes begin with the log, without the rows that are there. It has no effect on Table.
	NoCopy bool
	// AcceptLoss goes on with a warning in two cases that otherwise fail the job. A stream of Changes gets nothing for
	// rows that change outside of the log: by a rewrite of a column, a renamed label of an enum, or a partition that
	// is attached, detached or truncated. And while a Table is copied again, table.Enrich joins the values of such a
	// stream to the table as it is after the copy.
	// With it, Enrich also joins values that were committed while their table had a bad row.
	AcceptLoss bool
	// Plaintext declares that rows and the password may cross the network unencrypted, or go to a server that is not verified.
	Plaintext bool
}

// A Database is a source that reads tables through one replication slot, in one task.
type Database struct {
	config follow.Config
	events stream.Stream[follow.Event]
	log    *tables.Log[follow.Event] // nil until there is a Table
	top    *stream.Topology
	names  []string // of the tables, as they were declared
}

// Follow adds a source that copies tables of a database, and then reads their changes from its log.
// Table and Changes declare the tables. If the database is not set up for that, the job fails with the
// SQL that is missing.
//
// The slot keeps the server's log while the job is stopped. Drop it when you give the job up.
func Follow(t *stream.Topology, name string, c FollowConfig) *Database {
	db := &Database{config: follow.Config{Name: name, DSN: c.DSN, Publication: cmp.Or(c.Publication, "askback"), Slot: c.Slot, NoCopy: c.NoCopy, Plaintext: c.Plaintext}}
	db.top, db.config.AcceptLoss = t, c.AcceptLoss
	source := followSource{connect.NewSource(db.config.Open), db}
	db.events = stream.From(t, name, source).Parallel(1).LogAhead(true)
	return db
}

// Table returns a table of the database, "orders" or "schema.orders", in exactly this spelling. It needs a
// primary key, or a unique index as its replica identity, which T need not have. Each exported field of T takes
// a column, named as for Sink. The step has the name of the table, with "-" for a dot. If an earlier Table of the
// topology has taken that name, the name of the source and "-" precede it.
//
// All tables of one Database change together, by whole transactions. A table is copied again when T
// has changed, or when its rows may have changed without the log; later steps get the differences.
// While a row has a value that does not fit its field, results stay as they are, and an alert names it.
func Table[T any](db *Database, name string) tables.Table[T] {
	target, step := db.add(name, reflect.TypeFor[T](), false)
	return tables.From(db.transactions(), step, func(all follow.Event, to *tables.Editor[[]byte, T]) error {
		switch e := all.For(target); {
		case e == nil:
		case e.Op == follow.Truncate:
			to.Clear()
		case e.Op == follow.Delete:
			to.Delete(bare(e.Key))
		default:
			if e.OldKey != nil {
				to.Delete(bare(e.OldKey))
			}
			to.Patch(bare(e.Key), *(*T)(e.Row), e.Missing)
			for f := e.Failed; f != nil; f = f.Next {
				to.Fail(bare(e.Key), f.Field, f.Why)
			}
		}
		return nil
	})
}

// bare leaves out the NUL that ends a key, so that "askback state" shows one of a single column as its text.
func bare(key []byte) []byte { return key[:len(key)-1] }

// A Change is one change of a table.
type Change[T any] struct {
	Op    Op
	Table string
	// Old is the row before an Update or a Delete. It has only the primary key, unless the table has REPLICA IDENTITY FULL.
	Old T
	// New is the row of an Insert, an Update or a Copy.
	New T
	// Missing names the fields of New that are zero because the log lacks them: large values that an
	// Update has not changed, unless the table has REPLICA IDENTITY FULL, and columns that were added later.
	Missing []string
	// At and LSN are the time, in UTC, and the place of the transaction's commit. They are zero in the copy.
	At  time.Time
	LSN uint64
}

// An Op is a kind of Change.
type Op uint8

// The kinds of Change.
const (
	Insert   = Op(follow.Insert)
	Update   = Op(follow.Update)
	Delete   = Op(follow.Delete)
	Truncate = Op(follow.Truncate) // all rows are gone; the copy begins with one too
	Copy     = Op(follow.Copy)     // a row of the copy
)

// String returns the name in lower case.
func (o Op) String() string {
	if o < Insert || o > Copy {
		return fmt.Sprintf("Op(%d)", uint8(o))
	}
	return [...]string{"insert", "update", "delete", "truncate", "copy"}[o-Insert]
}

// Changes returns the rows of a table and then its changes, each once, in the order of their commits.
// It keeps no rows. The copy may already show the changes that were made while it ran, so apply them
// by key. Names are as for Table, and that of the step ends in "-changes".
func Changes[T any](db *Database, name string) stream.Stream[Change[T]] {
	target, step := db.add(name, reflect.TypeFor[T](), true)
	return stream.FlatMap(db.events, step, func(all follow.Event, out func(Change[T])) {
		e := all.For(target)
		if e == nil {
			return
		}
		c := Change[T]{Op: Op(e.Op), Table: name, Missing: e.Missing, At: e.Time(), LSN: e.LSN}
		if e.Old != nil {
			c.Old = *(*T)(e.Old)
		}
		if e.Row != nil {
			c.New = *(*T)(e.Row)
		}
		out(c)
	})
}

func (db *Database) transactions() tables.Log[follow.Event] {
	if db.log == nil {
		ends := func(e follow.Event) bool { return e.Op == follow.End }
		at := func(e follow.Event) time.Time {
			if db.config.Tie != nil {
				return e.RoundTime()
			}
			return e.Time()
		}
		db.log = new(tables.Transactions(db.events, db.config.Name+"-edits", ends).TimeBy(at).Complete("start with --drop-state and its name"))
	}
	return *db.log
}

// Tie implements operator.Tier.
func (s followSource) Tie(present bool) { s.db.config.Tie = &follow.Tie{Present: present} }

// SortedBy implements operator.EnumSource.
func (s followSource) SortedBy(step string, fields []operator.RowField) {
	for _, t := range s.db.config.Targets {
		for i, f := range t.Fields {
			if !t.Stream && slices.Contains(fields, operator.RowField{Of: t.Type, Name: f.Name}) {
				t.Fields[i].SortedBy = step
			}
		}
	}
}

// AcceptsLoss implements operator.LooseTier.
func (s followSource) AcceptsLoss() bool { return s.db.config.AcceptLoss }

// EncodesKeys implements operator.KeyEncoder.
func (followSource) EncodesKeys() bool { return true }

// CopiesAgain implements operator.Copier.
func (followSource) CopiesAgain() {}

var notInStepName = regexp.MustCompile(`[^A-Za-z0-9_-]`)

// add declares a step that takes the rows of a table.
func (db *Database) add(name string, row reflect.Type, changes bool) (target int, step string) {
	if step = notInStepName.ReplaceAllString(name, "-"); changes {
		step += "-changes"
	}
	if !claimStep(db.top, step) {
		step = db.config.Name + "-" + step
	}
	t := follow.Target{Step: step, Table: table(name), Type: row, Stream: changes}
	err := errors.New("it is no struct")
	if row.Kind() == reflect.Struct {
		place := reflect.New(row).Elem()
		var columns []typedColumn
		if columns, err = columnsOf(place); err == nil && len(columns) == 0 {
			err = errors.New("it has no exported field")
		}
		for _, c := range columns {
			f := follow.Field{Column: c.name, Name: c.field, Type: c.place.Type(), Offset: c.place.UnsafeAddr() - place.UnsafeAddr()}
			if named := place.FieldByName(c.field); !named.IsValid() || named.UnsafeAddr() != c.place.UnsafeAddr() {
				err = fmt.Errorf("two of its fields are called %s: rename one", c.field)
			}
			t.Fields = append(t.Fields, f)
		}
	}
	if err != nil {
		db.config.Err = errors.Join(db.config.Err, fmt.Errorf("postgres: table %s: values of type %v cannot be rows: %w", name, row, err))
	}
	t.Unread = unmapped(row)
	db.names = append(db.names, name)
	db.config.Targets = append(db.config.Targets, t)
	return len(db.config.Targets) - 1, step
}
