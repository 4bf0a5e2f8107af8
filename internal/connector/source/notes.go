package source

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/stored"
)

// Notes are what an input stores beside its partitions, such as which ones it has forgotten. List finds them in its
// context, and may replace Own and Inherited. They change together with the partitions that this listing leaves out.
// Like that, the change is not recorded: a restored task has the notes of its snapshot.
type Notes struct {
	// Own is the task's note.
	Own string
	// Inherited has the notes of all tasks from before their number was changed.
	Inherited []string

	// Final is that of the last listing, also of one before a restore.
	Final bool
	// GivenUp has the partitions that have ended with a dead letter; see Unreadable.
	GivenUp map[string]bool
	// Lost is that of a Lasting error with which an earlier incarnation has failed. A listing that succeeds accepts
	// the loss, and clears it.
	Lost string

	untimed context.Context
	lifted  bool
}

type notesKey struct{}

// NotesOf returns the notes of a call of List.
func NotesOf(ctx context.Context) *Notes {
	if n, ok := ctx.Value(notesKey{}).(*Notes); ok {
		return n
	}
	return &Notes{untimed: ctx}
}

// notes returns those for the next call of List.
func (l *lister) notes(ctx context.Context, known Known) *Notes {
	n := &Notes{Own: l.last.notes.own, Inherited: l.last.notes.inherited, Final: l.last.final, untimed: ctx}
	n.Lost = l.last.notes.lost
	if len(known.givenUp) > 0 {
		n.GivenUp = map[string]bool{}
	}
	for _, name := range known.givenUp {
		n.GivenUp[name] = true
	}
	return n
}

// Untimed returns the context of List without its deadline. It is for an input that limits each request itself.
func (n *Notes) Untimed() context.Context {
	n.lifted = true
	return n.untimed
}

// kept are the notes that a position holds.
type kept struct {
	own       string
	inherited []string
	lost      string
}

func (k kept) equal(other kept) bool {
	return k.own == other.own && k.lost == other.lost && slices.Equal(k.inherited, other.inherited)
}

// appendNotes appends nothing if there is no note and no unit.
func (t *table) appendNotes(dst []byte) []byte {
	var units []byte
	if t.units != nil {
		units = t.units.Stored()
	}
	k := t.notes
	if k.equal(kept{}) && len(units) == 0 {
		return dst
	}
	dst = binary.AppendUvarint(dst, uint64(len(k.inherited)))
	for _, note := range k.inherited {
		dst = stored.AppendText(dst, note)
	}
	dst = stored.AppendText(dst, k.own)
	if len(units) > 0 || k.lost != "" {
		dst = stored.AppendText(dst, units)
	}
	if k.lost != "" {
		dst = stored.AppendText(dst, k.lost)
	}
	return dst
}

func (t *table) decodeNotes(r *position.Reader) {
	if len(r.B) == 0 {
		return
	}
	k := &t.notes
	for left := r.Uvarint(); left > 0 && !r.Bad; left-- {
		k.inherited = append(k.inherited, string(r.Text()))
	}
	k.own = string(r.Text())
	if len(r.B) == 0 {
		r.Bad = r.Bad || k.equal(kept{})
		return
	}
	units := r.Text()
	if len(r.B) > 0 {
		k.lost = string(r.Text())
		r.Bad = r.Bad || k.lost == ""
	}
	if len(units) > 0 || k.lost == "" {
		r.Bad = r.Bad || len(units) == 0 || !t.units.Add(units)
	}
}

// inherit adds the notes of a task from before a rescale.
func (k *kept) inherit(from kept) {
	k.lost = cmp.Or(k.lost, from.lost)
	for _, note := range append([]string{from.own}, from.inherited...) {
		if note != "" && !slices.Contains(k.inherited, note) {
			k.inherited = append(k.inherited, note)
		}
	}
}
