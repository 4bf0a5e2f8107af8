package postgres

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"

	tables "github.com/askback/askback/table"
)

// A ledger is what the table of positions has for a mirror, as JSON after ledgerPrefix.
type ledger struct {
	Position string `json:"position"`       // the runtime's
	Owns     string `json:"owns,omitempty"` // the tables to which a round was last applied, one a line
	Rows     *int64 `json:"rows,omitempty"` // in them then
	layout          // at the last Begin; zero in doubt
	Serial   int64  `json:"serial,omitempty"`

	// Files tells where the server kept the tables when they were last compared; see mirror.files.
	Files string `json:"files,omitempty"`

	// Sum is the checksum that the tables should have; nil if that is unknown. See mirror_checksum.go.
	Sum *checksum `json:"sum,omitempty,string"`

	Backlog backlog `json:"backlog,omitzero"`
	Staged  counts  `json:"staged"`           // of the round that has not ended
	Begins  bool    `json:"begins,omitempty"` // that round is the whole table
	Flawed  bool    `json:"flawed,omitempty"` // it has a value that could not be encoded

	// Asks is 0 unless the mirror is in doubt, and waits for a Begin. Each doubt has another number.
	Asks uint64 `json:"asks,omitempty,string"`
	Step string `json:"step,omitempty"` // the present name of the sink that asks

	// Suspects is like Asks, for a mirror that goes on applying rounds while it waits.
	Suspects uint64 `json:"suspects,omitempty,string"`
}

// request returns the number by which the mirror asks for the whole table; 0 if it does not.
func (l ledger) request() uint64 { return cmp.Or(l.Asks, l.Suspects) }

// ledgerPrefix makes a Sink take the position for that of an earlier run.
const ledgerPrefix = "mirror|"

// A layout is what the rows of a target depend on, besides the job's.
type layout struct {
	Shape string `json:"shape,omitempty"` // the table, key and columns
	Types string `json:"types,omitempty"` // of the columns; release 0.3 stored none
	Forms string `json:"forms,omitempty"` // as much of these as decides how values are encoded
	// Fields stands for the types of the program that decide how values are encoded; see mirrorRow.encoding.
	Fields string `json:"fields,omitempty"`
}

// A backlog is the rounds that have ended, and are staged but not applied.
type backlog struct {
	UpTo   int64 `json:"upTo"`            // the serial of the last Commit; 0: there is no backlog
	Writes int64 `json:"writes"`          // in the stage
	Rows   int64 `json:"rows"`            // in the table after them
	Whole  bool  `json:"whole,omitempty"` // the first round is the whole table
	Net    bool  `json:"net,omitempty"`   // no key has two writes
	// Flawed tells that a value could not be encoded. Another type of its column may take it.
	Flawed bool `json:"flawed,omitempty"`
}

// counts are numbers of writes, by op from Insert on.
type counts [3]int64

func (c counts) all() int64 { return c[0] + c[1] + c[2] }

func (l ledger) owns(table string) bool { return strings.Contains("\n"+l.Owns+"\n", "\n"+table+"\n") }

// doubted returns the ledger of a mirror that trusts neither its target nor its stage.
func (l ledger) doubted() ledger {
	return ledger{Position: l.Position, Owns: l.Owns, Asks: rand.Uint64() | 1}
}

// A plan is the work of one transaction, in this order.
type plan struct {
	discards bool    // staged rows are void
	spared   int64   // but for those up to this serial
	staged   counts  // of the round that ends, with head; none if it is all in whole
	from     int64   // the serial of its first write
	head     []write // its end
	whole    []write // rounds
	rows     int64   // in the target after them; -1 if no round is applied
	tail     []write // is staged
	extends  bool    // rounds are added to the backlog
	next     ledger
	doubt    string // why next is in doubt, if that is new
}

// plan divides a batch. If it defers, all rounds go to the backlog.
func (l ledger) plan(batch []write, now layout, defers bool) plan {
	p, open := plan{rows: -1}, 0 // the round that has not ended begins at batch[open]
	for i, w := range batch {
		switch {
		case w.op == tables.Begin:
			p, open = plan{discards: true, rows: -1}, i+1
			l = ledger{Position: l.Position, Owns: l.Owns, layout: now, Begins: true}
		case l.Asks != 0:
		case w.foreign:
			p = plan{rows: -1, doubt: "the job has sent rows of an earlier program"}
			l = l.doubted()
		case l.Shape == "":
			p = plan{rows: -1, doubt: "the database has no record of the rows that the job has written"}
			l = l.doubted()
		case i == 0 && w.serial != l.Serial+1 && w.serial == l.Serial+1-l.Staged.all():
			// The job has gone back to the round's beginning.
			p.discards, p.spared, l.Staged = true, l.Backlog.UpTo, counts{}
		case w.serial != l.Serial+1:
			const gap = "it has the writes up to number %d, and the job goes on with number %d"
			p = plan{rows: -1, doubt: fmt.Sprintf(gap, l.Serial, w.serial)}
			l = l.doubted()
		}
		if l.Asks != 0 {
			open = i + 1
			continue
		}
		l.Serial = w.serial
		if w.changes() {
			l.Staged[w.op-tables.Insert]++
			l.Flawed = l.Flawed || w.flaw != ""
		}
		if w.op == tables.Commit {
			p.end(&l, batch[open:i], w, defers)
			open = i + 1
		}
	}
	p.tail, p.next = append(p.tail, batch[open:]...), l
	return p
}

// end adds a round, of which the batch has the last writes.
func (p *plan) end(l *ledger, last []write, commit write, defers bool) {
	n, was := l.Staged.all(), l.Backlog
	switch {
	case defers || was.UpTo != 0 || l.Begins || l.Flawed:
		p.tail, p.extends = append(p.tail, last...), true
		l.Backlog = backlog{
			UpTo: commit.serial, Writes: was.Writes + n, Rows: commit.rows,
			Whole: was.Whole || l.Begins, Net: was.Writes == 0 || was.Net && n == 0, Flawed: was.Flawed || l.Flawed,
		}
	case n > int64(len(last)):
		p.staged, p.from, p.head, p.rows = l.Staged, commit.serial-n, last, commit.rows
	default:
		p.whole, p.rows = append(p.whole, last...), commit.rows
	}
	l.Staged, l.Begins, l.Flawed = counts{}, false, false
}

// fold returns the net writes of several rounds to one target, by op from Insert on.
func fold(writes []write) (net [3][]write) {
	type history struct{ first, last int }
	keys := make(map[string]history, len(writes))
	for i, w := range writes {
		h, known := keys[w.key]
		if !known {
			h.first = i
		}
		keys[w.key] = history{h.first, i}
	}
	for i, w := range writes {
		h := keys[w.key]
		switch was, is := writes[h.first].op != tables.Insert, w.op != tables.Delete; {
		case h.last != i, !was && !is:
			continue
		case !was:
			w.op = tables.Insert
		case is:
			w.op = tables.Update
		}
		net[w.op-tables.Insert] = append(net[w.op-tables.Insert], w)
	}
	return net
}
