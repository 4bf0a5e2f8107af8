package keyed

import (
	"reflect"
	"strings"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// A Home tells which tuples use an entry.
type Home struct {
	Hash  uint64 // by which they are routed; that of the entry's own key if they are Unknown
	Claim Claim
}

// A Claim is what is known of the tuples that use an entry. The numbers are stored.
type Claim uint8

// The claims.
const (
	Unknown Claim = iota // an earlier release has stored it, or no tuple has made it
	Known                // all have one hash
	Shared               // they have several; the hash is that of the first
	Copied               // a broadcast has made it, so every task has a copy
)

// A Use is the set of ways in which a map has been used. The bits are stored.
type Use uint16

// The uses.
const (
	Tracked    Use = 1 << iota // the others are known
	Keyed                      // other calls than those of a broadcast have written it
	Broadcast                  // those have made entries
	Subkeys                    // a tuple has used an entry of another key than its own
	Unkeyed                    // a tuple has used it that could have gone to any task
	Numbered                   // user code has asked for the numbers of entries
	Guessed                    // a rescale has moved Unknown or Batched entries by their own keys
	HasShared                  // an entry is Shared now
	HasUnknown                 // an entry is Unknown now
	Batched                    // a call for many tuples has used entries, and has not told for which
)

// Has reports whether all of some uses are in the set.
func (u Use) Has(all Use) bool { return u&all == all }

// Pinned reports whether the whole map must stay with its task, whatever entries it has.
func (u Use) Pinned() bool { return u&(Unkeyed|Numbered) != 0 || u.Has(Keyed|Broadcast) }

// Homes are those of the entries of one map. An entry under the key of its tuples needs no record.
// The others have one in a hidden map of the same store, so that snapshots, files, the disk and
// standbys need not know of homes.
type Homes struct {
	caller *Caller
	plain  bool // a call under its own key changes nothing here
	ledger

	m       *Map
	records *Map // of Home, by the keys of m; nil: the task's log is of a release that has none
	ledgers *Map // by the names of all such maps in the store
	raw     bool // user code has m itself
	alike   bool // its keys have the type of the grouping keys

	// The entry that was deleted last. If the same call makes it again it keeps its home, as a timer
	// must that is set anew.
	gone struct {
		Home
		hash, call uint64
	}
	made   bool // the last write has made its entry
	digits [9]byte
}

// A ledger is what is stored of a map as a whole.
type ledger struct {
	Use    Use
	Since  uint64   // entries with lower numbers, and no record, are Unknown
	Claims [3]int64 // how many records have each
}

// hiddenName ends the names of the maps that hold homes.
const hiddenName = "askback-homes"

func hidden(name string) bool { return strings.HasSuffix(name, hiddenName) }

// Track has a caller track a map that has just been opened in the store. Alike tells that its keys
// have the type of those by which all tuples are routed.
func (s *Store) Track(m *Map, c *Caller, alike bool) (err error) {
	if s.of != nil {
		s = s.of
	}
	h := &Homes{caller: c, m: m, alike: alike}
	key := reflect.TypeFor[string]()
	if h.ledgers = s.opened(hiddenName); h.ledgers == nil {
		if h.ledgers, err = s.open(hiddenName, key, reflect.TypeFor[ledger]()); err != nil {
			return err
		}
	}
	if !m.kind.text {
		key = reflect.TypeFor[uint64]()
	}
	if h.records, err = s.open(m.name+"."+hiddenName, key, reflect.TypeFor[Home]()); err != nil {
		return err
	}
	if m.homes, c.maps = h, append(c.maps, h); c.restored {
		h.load()
	}
	return nil
}

// Homes returns those of the map's entries; nil if no caller tracks it.
func (m *Map) Homes() *Homes { return m.homes }

func (h *Homes) load() {
	h.ledger, h.m.tracker = ledger{}, h
	if stored := h.ledgers.Peek(bytesOf(h.m.name)); stored != nil {
		h.ledger = *(*ledger)(stored)
	} else if h.m.len > 0 {
		h.Since = h.m.nextSeq
	}
	h.review()
}

func (h *Homes) review() { h.plain = h.Use&(Keyed|Broadcast) == Keyed && h.Claims == [3]int64{} }

func (h *Homes) save() {
	h.review()
	*(*ledger)(h.ledgers.At(bytesOf(h.m.name))) = h.ledger
}

// Note adds to the uses of the map.
func (h *Homes) Note(u Use) {
	if !h.Use.Has(u) {
		h.Use |= u
		h.save()
	}
}

// Forget makes all entries Unknown, except those of a broadcast: the tuples are routed by other keys.
func (h *Homes) Forget() {
	if h.Use.Has(Broadcast) {
		return
	}
	(&Raw{Map: h.records}).Clear()
	h.Since, h.Claims = h.m.nextSeq, [3]int64{}
	h.save()
}

// Uses returns how the map has been used.
func (h *Homes) Uses() Use {
	h.caller.Restored()
	u := h.Use | Tracked
	if h.Claims[Shared] > 0 {
		u |= HasShared
	}
	if h.Claims[Unknown] > 0 || h.Since > 0 && h.m.len > 0 && h.m.From(0).Number < h.Since {
		u |= HasUnknown
	}
	return u
}

// Caller returns the map's.
func (h *Homes) Caller() *Caller { return h.caller }

// Alike is that of Track.
func (h *Homes) Alike() bool { return h.alike }

// Made reports whether the last write of an import has made its entry.
func (h *Homes) Made() bool { return h.made }

// Of returns the home of a row in a map: the tracked one, or one that has notes under the same keys.
func (h *Homes) Of(in *Map, r Row) Home {
	q := h.m.probeAs(probe{head: r.ID, text: r.Text})
	if in != h.m && (h.Since > 0 || h.gone.hash == q.hash) {
		if r = h.m.rowOf(q); r.Value == nil && h.gone.hash == q.hash {
			return h.gone.Home
		}
	}
	return h.homeOf(q, r.Number)
}

// CallFor begins a call on behalf of an entry, such as a timer.
func (h *Homes) CallFor(number uint64, key []byte) {
	// An entry that was moved by its own key counts as of that key, so that Missed hears of the call.
	if h.plain && number >= h.Since && !h.Use.Pinned() || number < h.Since && h.Use.Has(Guessed) {
		h.caller.ForKey(key)
		return
	}
	h.caller.ForHome(h.Of(h.m, Row{Number: number, Text: unsafe.String(unsafe.SliceData(key), len(key))}))
}

func (h *Homes) homeOf(q probe, number uint64) Home {
	if record := h.record(q); record != nil {
		return *record
	}
	home := Home{Hash: tuple.Hash(h.text(q))}
	switch {
	case number < h.Since || h.Use.Pinned():
	case h.Use.Has(Broadcast):
		home.Claim = Copied
	default:
		home.Claim = Known
	}
	return home
}

// lookUp is homeOf for an entry whose number is not at hand.
func (h *Homes) lookUp(q probe) Home {
	if h.Since == 0 {
		return h.homeOf(q, 0)
	}
	return h.homeOf(q, h.m.rowOf(q).Number)
}

func (h *Homes) record(q probe) *Home {
	if h.records.len == 0 {
		return nil
	}
	return (*Home)(h.records.Get(h.records.probeAs(q)))
}

func (h *Homes) putRecord(q probe, home Home) {
	h.dropRecord(q)
	*(*Home)(h.records.Entry(h.records.probeAs(q))) = home
	h.Claims[home.Claim]++
	h.save()
}

func (h *Homes) dropRecord(q probe) {
	if record := h.record(q); record != nil {
		h.Claims[record.Claim]--
		h.records.Delete(h.records.probeAs(q))
		h.save()
	}
}

// text returns a key as a grouping hashes it. It is valid until the next call.
func (h *Homes) text(q probe) []byte {
	switch {
	case h.m.kind.text:
		return unsafe.Slice(unsafe.StringData(q.text), len(q.text))
	case h.m.kind.signed:
		return wire.AppendInt(h.digits[:0], int64(q.head))
	}
	return wire.AppendUint(h.digits[:0], q.head)
}

// probeAs returns the probe of a key of another map, whose seed may be that of a standby.
func (m *Map) probeAs(q probe) probe {
	if m.kind.text {
		return probeText(&m.kind, q.text)
	}
	return probe{hash: hashNumber(&m.kind, q.head), head: q.head}
}
