package keyed

import (
	"unsafe"

	"github.com/askback/askback/tuple"
)

// A tracked map calls the methods of this file in place of its own, unless passes reports that they
// would do no more. They take the tracker out while they call the map.

// passes reports the common case: the call uses the key of its tuple, as all have done.
func (h *Homes) passes(q probe) bool {
	switch c := h.caller; {
	case !h.plain || c.kind != forKey:
		return false
	case h.m.kind.text:
		return q.text == string(c.key)
	default:
		return string(h.text(q)) == string(c.key)
	}
}

func (h *Homes) get(q probe) unsafe.Pointer {
	h.scan()
	h.m.tracker = nil
	v := h.m.Get(q)
	if h.m.tracker = h; v == nil {
		h.miss(q)
	} else if !h.Use.Has(Broadcast) {
		h.use(q)
	}
	return v
}

func (h *Homes) entry(q probe) unsafe.Pointer {
	h.scan()
	before := h.m.len
	h.m.tracker = nil
	v := h.m.Entry(q)
	h.m.tracker, h.made = h, h.m.len > before
	switch c := h.caller; {
	case c.kind == forImport:
		if h.made || c.home.Claim == Shared {
			h.settle(q, c.home)
		}
	case c.kind != forAll && h.Use.Has(Broadcast):
		h.Note(Keyed)
	case !h.made:
		h.use(q)
	case h.gone.call == c.calls && h.gone.hash == q.hash && h.gone.Claim != Unknown:
		h.settle(q, h.gone.Home)
		h.use(q)
	default:
		h.miss(q)
		h.settle(q, h.newHome(q))
	}
	return v
}

func (h *Homes) delete(q probe) bool {
	h.scan()
	r := h.m.rowOf(q)
	if r.Value == nil {
		h.miss(q)
		return false
	}
	h.gone.Home, h.gone.hash, h.gone.call = h.homeOf(q, r.Number), q.hash, h.caller.calls
	h.m.tracker = nil
	h.m.Delete(q) // a watch asks for the home
	h.m.tracker = h
	h.dropRecord(q)
	// A tick may remove old rules: the import checks that the copies have the same keys.
	if kind := h.caller.kind; h.Use.Has(Broadcast) && kind != forAll && kind != forNobody && kind != forImport {
		h.Note(Keyed)
	}
	return true
}

// scan takes note that the call looks into the map. After a broadcast has looked at entries that
// only this task has, what it writes may differ from task to task.
func (h *Homes) scan() {
	if c := h.caller; c.kind == forAll && (h.Use.Has(Keyed) || h.m.len > 0 && !h.Use.Has(Broadcast)) {
		c.kind = forNobody
	}
}

// newHome returns the home of an entry that the call has made.
func (h *Homes) newHome(q probe) Home {
	switch c := h.caller; c.kind {
	case forKey, forHash:
		return Home{c.hash(), Known}
	case forAll:
		return Home{Claim: Copied}
	case forAny:
		h.Note(Unkeyed)
	case forBatch:
		if own := tuple.Hash(h.text(q)); c.Among(own) {
			h.Note(Batched)
			return Home{own, Known}
		}
	}
	return Home{}
}

// settle gives an entry its home.
func (h *Homes) settle(q probe, home Home) {
	own := tuple.Hash(h.text(q))
	switch {
	case home.Claim == Copied:
		h.Note(Broadcast)
		return
	case home.Claim == Unknown:
		home.Hash = own
	case home == Home{own, Known}:
		h.Note(Keyed)
		return
	default:
		h.Note(Keyed | Subkeys)
	}
	switch {
	case h.Use.Pinned():
	case home.Claim == Unknown && (h.Use&(Keyed|Broadcast) == 0 || h.alike && h.Use&(Subkeys|Broadcast) == 0):
		h.Since = h.m.nextSeq // the entries before it are Unknown too, or move by their keys in either case
		h.save()
	default:
		h.putRecord(q, home)
	}
}

// use takes note that the call reads or changes an entry that was there.
func (h *Homes) use(q probe) {
	c := h.caller
	if c.kind == forAny {
		h.Note(Unkeyed)
	}
	if c.kind == forBatch {
		h.Note(Keyed | Batched)
	}
	if c.kind != forKey && c.kind != forHash || h.Use.Pinned() {
		return
	}
	home := h.lookUp(q)
	if h.Note(Keyed); home.Hash == c.hash() {
		return
	}
	if h.Note(Subkeys); home.Claim == Known {
		h.putRecord(q, Home{home.Hash, Shared})
		h.m.Revise(h.m.rowOf(q).Number)
	}
}

// miss takes note that the call has not found a key.
func (h *Homes) miss(q probe) {
	if c := h.caller; h.Use.Has(Guessed) && (c.kind == forKey || c.kind == forHash || c.kind == forBatch) {
		if own := tuple.Hash(h.text(q)); c.kind == forBatch || own != c.hash() {
			c.Missed(h.m.name, own)
		}
	}
}

// Counted is Len for user code.
func (m *Map) Counted() int {
	if m.tracker != nil {
		m.tracker.scan()
	}
	return m.len
}

// Numbers returns the map for user code that asks for the numbers of entries. It may store them, and
// they would change in another task.
func (m *Map) Numbers() *Map {
	if m.tracker != nil {
		m.tracker.number()
	}
	return m
}

//go:noinline
func (h *Homes) number() {
	if h.raw {
		h.Note(Numbered)
	}
}
