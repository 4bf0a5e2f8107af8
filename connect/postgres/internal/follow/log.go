package follow

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
)

// A log is the part of a reader that reads the slot. It begins anew with each connection.
type log struct {
	wire      *wire
	block     []byte // what is left of it
	bindings  map[uint32][]binding
	described uint32   // the table that the server has described since the last change; 0: none
	identity  []string // of that table

	// The running transaction.
	commit commit // zero: there is none
	xid    uint32
	seen   int64 // its messages
	noted  bool  // see noteCommit

	behind  bool // the last transaction was sent long after its commit
	overdue bool // the next commit ends the round

	old, new tuple
}

// A binding tells where the rows of the log have the columns of a target.
type binding struct {
	*source
	fields   []int  // -1: they lack it
	identity []bool // by field: the old row of a change has it
	key      []int
	labelled []labelled
	premises []premise
	whole    bool // they have all, and the key identifies them
	keyed    bool // it does
}

// A labelled is a column of an enum, and its place in the rows of the log.
type labelled struct {
	name string
	at   int
}

// A tuple has the texts of a row's columns: nil for NULL, or unchanged.
type tuple [][]byte

// unchanged stands for a large value that an update has left as it was. No text has a zero.
var unchanged = []byte{0}

func isUnchanged(text []byte) bool { return len(text) == 1 && text[0] == 0 }

var errMessage = errors.New("the server has sent a message that is not one of pgoutput")

// dial begins to stream. The server would silently skip to where the slot is, so that is checked
// again when no one else can move it.
func (r *reader) dial(ctx context.Context) error {
	p := r.at.Plan
	conn, err := r.stream(ctx, r.at.LSN)
	if err != nil {
		return err
	}
	s, err := r.db.slot(ctx, p.Slot)
	if err == nil && s.Confirmed > r.at.LSN {
		err = fmt.Errorf("another reader has moved slot %s", p.Slot)
	}
	if err != nil {
		conn.close()
		return err
	}
	r.log = log{bindings: map[uint32][]binding{}, wire: newWire(conn, func() lsn {
		if at := r.released.Load(); at != nil && at.Plan.sameEra(p) && at.LSN >= s.Confirmed {
			return at.LSN
		}
		return 0
	})}
	return nil
}

// stream returns a connection that sends the slot's transactions from a place on.
func (r *reader) stream(ctx context.Context, from lsn, options ...string) (session, error) {
	s, err := r.freeSlot(ctx)
	if err != nil {
		return session{}, err
	}
	conn, err := r.connectAs(ctx, true)
	if err != nil {
		return conn, err
	}
	r.cutting(r.db, conn)
	commands := []string{"SET lc_monetary = " + literal(r.server.Monetary)} // as in the copy
	if s.Unsynced {
		commands = append(commands, "ALTER_REPLICATION_SLOT "+quote(r.at.Plan.Slot)+" (FAILOVER true)")
	}
	for _, command := range commands {
		if err := conn.Exec(ctx, command).Close(); err != nil {
			conn.close()
			return conn, err
		}
	}
	options = append(options, "proto_version '1'", "publication_names "+literal(quote(r.Publication)))
	if err = pglogrepl.StartReplication(ctx, conn.PgConn, quote(r.at.Plan.Slot), from, pglogrepl.StartReplicationOptions{Mode: pglogrepl.LogicalReplication, PluginArgs: options}); err != nil {
		conn.close()
	}
	return conn, err
}

func (r *reader) hangUp() {
	if r.wire != nil {
		r.wire.close()
	}
	r.log = log{}
}

// readLog reads the messages that have come, until it has a batch of events.
func (r *reader) readLog(ctx context.Context) error {
	began, size := time.Now(), 0
	r.overdue = began.Sub(r.endedAt) >= max(behindPace, r.pace())
	for r.busy = true; r.wire != nil && len(r.queue) < 1024 && size < chunkBytes; {
		m, err := r.next()
		switch size += len(m); {
		case err != nil:
			return err
		case m == nil:
			if r.busy = false; r.mayEnd() && time.Since(r.endedAt) >= r.pace() {
				return r.end(ctx)
			}
			return nil
		case m[0] == 'w':
			if err := r.apply(ctx, m[25], m[26:], int64(binary.BigEndian.Uint64(m[17:]))+epoch); err != nil {
				return err
			}
		case r.commit.LSN == 0:
			r.pass(lsn(binary.BigEndian.Uint64(m[1:])))
		}
	}
	return nil
}

// next returns a keepalive, 'k', or a message of pgoutput behind its header, 'w'; nil if none has come.
func (r *reader) next() ([]byte, error) {
	if len(r.block) == 0 {
		open := true
		select {
		case r.block, open = <-r.wire.blocks:
		default:
			return nil, nil
		}
		if !open && sqlState(r.wire.err) == "42704" { // the publication had another name then
			return nil, gapf("the slot cannot be read: %v", r.wire.err)
		} else if !open && untranslatable(r.wire.err) {
			return nil, gapf("the log has text that is no Unicode: %v: correct the value if a table still has it", r.wire.err)
		} else if !open {
			return nil, r.wire.err
		}
	}
	n := 4 + int(binary.BigEndian.Uint32(r.block))
	m := r.block[4:n]
	if r.block = r.block[n:]; len(m) == 18 && m[0] == 'k' || len(m) >= 30 && m[0] == 'w' {
		return m, nil
	}
	return nil, errMessage
}

// pass notes that all transactions which commit before a place have been read.
func (r *reader) pass(to lsn) {
	if r.at.LSN = max(r.at.LSN, to); to > r.at.In {
		r.at.In, r.at.Rows = 0, 0
	}
}

// apply takes one message. We parse rows ourselves, since pglogrepl allocates for each column.
func (r *reader) apply(ctx context.Context, kind byte, m []byte, sent int64) error {
	switch kind {
	case 'B':
		if len(m) < 20 {
			return errMessage
		}
		r.commit, r.xid = commitOf(m), binary.BigEndian.Uint32(m[16:])
		if r.seen, r.noted, r.behind = 0, false, sent-r.commit.Micros > behindPace.Microseconds(); r.at.In != r.commit.LSN {
			r.at.In, r.at.Rows = r.commit.LSN, 0
		}
	case 'C':
		if len(m) < 17 {
			return errMessage
		}
		r.commit = commit{}
		r.pass(lsn(binary.BigEndian.Uint64(m[9:])))
		if !r.endForValues() && r.mayEnd() && (r.overdue || r.pending >= roundRows) {
			return r.end(ctx)
		}
	case 'R':
		var rel pglogrepl.RelationMessage
		if err := decodeRelation(m, &rel); err != nil {
			return err
		}
		r.described, r.identity = rel.RelationID, identityOf(&rel)
		return r.bind(ctx, &rel)
	case 'I', 'U', 'D', 'T':
		described := r.described
		r.described = 0
		if r.seen++; r.seen <= r.at.Rows {
			return nil
		}
		if r.at.Last = r.commit; kind == 'T' {
			return r.truncate(ctx, m)
		}
		return r.change(ctx, kind, m, described)
	}
	return nil
}

// decodeRelation contains the panic of pglogrepl at a message that is cut short.
func decodeRelation(m []byte, into *pglogrepl.RelationMessage) (err error) {
	defer func() {
		if recover() != nil {
			err = errMessage
		}
	}()
	return into.Decode(m)
}

// bind takes the columns that the next rows of a table have. They may follow a change of the schema.
func (r *reader) bind(ctx context.Context, rel *pglogrepl.RelationMessage) error {
	if !slices.ContainsFunc(r.tables, func(t *source) bool { return t.OID == rel.RelationID }) {
		return nil
	}
	if err := r.awaitCommit(ctx); err != nil {
		return err
	}
	if err := r.review(ctx); err != nil || r.wire == nil {
		return err
	}
	find := func(name string) (at int, identifies bool) {
		at = slices.IndexFunc(rel.Columns, func(c *pglogrepl.RelationMessageColumn) bool { return c.Name == name })
		return at, at >= 0 && rel.Columns[at].Flags&1 != 0
	}
	var all []binding
	for _, t := range r.tables {
		if t.OID != rel.RelationID {
			continue
		}
		b := binding{source: t, whole: true, keyed: true, premises: t.premises(rel, r.server.major())}
		for _, f := range t.Fields {
			at, identifies := find(f.Column)
			b.fields, b.identity, b.whole = append(b.fields, at), append(b.identity, identifies), b.whole && at >= 0
		}
		for _, name := range t.Key {
			at, identifies := find(name)
			if b.whole, b.keyed = b.whole && identifies, b.keyed && identifies; at >= 0 {
				b.key = append(b.key, at)
			}
		}
		for name := range t.enums {
			at, _ := find(name)
			b.labelled = append(b.labelled, labelled{name, at})
		}
		all = append(all, b)
	}
	r.bindings[rel.RelationID] = all
	return nil
}

// wants reports whether the running transaction is news to a target.
func (r *reader) wants(t *source) bool { return r.commit.LSN >= r.at.Plan.Marks[t.index].From }

// add puts a change before the others of its message.
func (r *reader) add(all *Event, e Event, t *source) {
	if !t.Stream {
		r.noteCommit()
	}
	if e.Row != nil {
		r.fill(t)
	}
	if e.target, e.LSN, e.micros = int32(t.index), uint64(r.commit.LSN), r.commit.Micros; all.Op != 0 {
		e.next = new(*all)
	}
	*all = e
}

// done follows a message that changes rows.
func (r *reader) done(all *Event) {
	if r.at.Rows = r.seen; all.Op != 0 {
		r.emit(*all)
	}
}

func (r *reader) truncate(ctx context.Context, m []byte) error {
	var all Event
	for m = m[min(5, len(m)):]; len(m) >= 4; m = m[4:] {
		for _, t := range r.tables {
			if t.OID != binary.BigEndian.Uint32(m) || !r.wants(t) {
				continue
			}
			if t.Stream && t.silentParts() != nil {
				if err := r.explainTruncation(ctx, t.index); err != nil || r.wire == nil {
					return err
				}
			}
			r.add(&all, Event{Op: Truncate}, t)
		}
	}
	r.done(&all)
	return nil
}

// change takes an insert, an update or a delete. Described is the table that the server has described for it.
func (r *reader) change(ctx context.Context, kind byte, m []byte, described uint32) error {
	var all Event
	bindings := r.bindings[binary.BigEndian.Uint32(m)]
	r.old, r.new = r.old[:0], r.new[:0]
	for m = m[4:]; len(m) > 0 && len(bindings) > 0; {
		into := &r.old
		if m[0] == 'N' {
			into = &r.new
		}
		if m = into.parse(m[1:]); m == nil {
			return errMessage
		}
	}
	for i := range min(len(r.old), len(r.new)) {
		if isUnchanged(r.new[i]) && r.old[i] != nil {
			r.new[i] = r.old[i]
		}
	}
	for i := range bindings {
		b := &bindings[i]
		if !r.wants(b.source) {
			continue
		}
		if !b.Stream {
			err := r.vet(ctx, b, described)
			if err != nil || r.wire == nil {
				return err
			}
		}
		if !b.keyed && kind != 'I' {
			return gapf("a change of table %s does not have its primary key: the table had another key or replica identity then", b.Name)
		}
		e, err := r.event(b, kind)
		if err == nil && !b.Stream && e.Missing != nil && (e.OldKey != nil || r.commit.LSN < r.fuzzy) {
			err = r.fetch(ctx, b.source, &e)
		}
		if err != nil {
			return err
		}
		r.add(&all, e, b.source)
	}
	r.done(&all)
	return nil
}

// vet has a table copied again, and hangs up, if a change is not one of the table as the catalog has it.
func (r *reader) vet(ctx context.Context, b *binding, described uint32) error {
	// Before the first change of a partition the server describes the root, at which bind reads the catalog,
	// and then the partition.
	if described != 0 && b.Kind == "p" && !r.tables[b.index].hasPart(described) {
		return r.copyAgain(ctx, b.source, "its log has rows of a partition that is gone")
	}
	if !b.whole || described != 0 && b.missesKey(r.identity) {
		return r.copyAgain(ctx, b.source, "for a time its log has lacked a column or the key")
	}
	for _, p := range b.premises {
		if !p.precedes(r.xid) {
			r.probed = "" // its age may be out of date
			return r.copyAgain(ctx, b.source, p.otherwise)
		}
	}
	if r.knowsLabels(b) {
		return nil
	}
	if err := r.awaitCommit(ctx); err != nil {
		return err
	}
	r.probed = "" // the ages of the labels may be out of date too
	if err := r.review(ctx); err != nil || r.wire == nil {
		return err
	}
	if !r.knowsLabels(b) {
		return r.copyAgain(ctx, b.source, "its log has a label of an enum that was renamed since")
	}
	return nil
}

// knowsLabels reports whether the enums of the new row mean what they meant when it was written.
func (r *reader) knowsLabels(b *binding) bool {
	if len(r.new) == 0 {
		return true
	}
	for _, c := range b.labelled {
		text := r.new[c.at]
		if text != nil && !isUnchanged(text) && !r.tables[b.index].enums[c.name].has(text, r.xid) {
			return false
		}
	}
	return true
}

// event decodes the tuples of a message for a target.
func (r *reader) event(b *binding, kind byte) (e Event, err error) {
	switch kind {
	case 'D':
		e.Op, e.Key = Delete, r.keyArena.key(r.old, b.key)
	case 'I':
		e.Op, e.Key, e.Row = Insert, r.keyArena.key(r.new, b.key), b.rows.new()
	default:
		e.Op, e.Key, e.Row = Update, r.keyArena.key(r.new, b.key), b.rows.new()
		if len(r.old) > 0 && slices.ContainsFunc(b.key, func(c int) bool { return !bytes.Equal(r.old[c], r.new[c]) }) {
			e.OldKey = r.keyArena.key(r.old, b.key)
		}
	}
	old := r.old
	if b.Stream && e.Op != Insert {
		if e.Old = b.rows.new(); len(old) == 0 { // the key is as it was
			old = r.new
		}
	}
	for i, c := range b.fields {
		switch {
		case e.Row == nil:
		case c < 0 || isUnchanged(r.new[c]):
			e.Missing = append(e.Missing, b.Fields[i].Name)
		default:
			err = b.decode(&e, e.Row, i, r.new[c])
		}
		if err == nil && e.Old != nil && b.identity[i] && !isUnchanged(old[c]) {
			err = b.decode(&e, e.Old, i, old[c])
		}
		if err != nil {
			break
		}
	}
	return e, err
}

// parse reads the columns of a row, and returns what follows them; nil if they are cut short.
func (t *tuple) parse(m []byte) []byte {
	if len(m) < 2 {
		return nil
	}
	n := binary.BigEndian.Uint16(m)
	for m = m[2:]; n > 0; n-- {
		switch {
		case len(m) > 0 && m[0] == 'n':
			*t, m = append(*t, nil), m[1:]
		case len(m) > 0 && m[0] == 'u':
			*t, m = append(*t, unchanged), m[1:]
		case len(m) >= 5 && m[0] == 't' && int(binary.BigEndian.Uint32(m[1:])) <= len(m)-5:
			end := 5 + int(binary.BigEndian.Uint32(m[1:]))
			*t, m = append(*t, m[5:end]), m[end:]
		default:
			return nil
		}
	}
	return m
}
