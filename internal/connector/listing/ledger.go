package listing

import (
	"encoding/binary"
	"slices"
	"strconv"
	"time"
)

// A Fate is what has become of an object in one task.
type Fate uint8

// The fates. Ledgers store these numbers.
const (
	Pending Fate = iota // the task has yet to deal with it
	Others              // another task reads it
	Read
	GivenUp // it has ended before its last record
)

// A ledger remembers each folded object by a hash of its key, and a file also by its identity, which a rename keeps.
type ledger struct {
	entries map[uint64]entry
	// stored has the entries as a note holds them; a later one replaces an earlier one. It only grows between two
	// sweeps, so the delta of a snapshot has just the new entries.
	stored  []byte
	sweptAt int64
}

type entry struct {
	version uint32 // a hash; see versionOf
	size    uint16 // a hash
	fate    Fate
	misses  uint8 // one more than the number of sweeps in a row before which no listing had it; 0 once one has
}

const (
	entryBytes = 16
	sweepEvery = 24 * time.Hour
	// An entry outlasts one sweep without its object. A volume may be unmounted, and a rename may hide a file from one
	// listing of all spans.
	mostMisses = 2
)

func keyHash(key string) uint64 { return scatter(hashText(fnvBasis, key)) }

func sizeHash(size int64) uint16 { return uint16(scatter(uint64(size))) }

// versionOf covers the time of an object that was given up, so that another upload of its content is tried.
func versionOf(o *Object, fate Fate) uint32 {
	sum := hashText(fnvBasis, o.Version)
	if fate == GivenUp {
		sum = hashText(sum, strconv.FormatInt(o.Time, 16))
	}
	return uint32(scatter(sum))
}

func (e entry) append(b []byte, hash uint64) []byte {
	b = binary.LittleEndian.AppendUint64(b, hash)
	b = binary.LittleEndian.AppendUint32(b, e.version)
	b = binary.LittleEndian.AppendUint16(b, e.size)
	return append(b, byte(e.fate), e.misses)
}

// load adds the entries of a note. Of an earlier task's note it takes only the objects that that task has read.
func (g *ledger) load(stored []byte, own bool) {
	if own {
		g.stored = stored
	}
	entries := make(map[uint64]entry, len(stored)/entryBytes)
	for b := range slices.Chunk(stored, entryBytes) {
		entries[binary.LittleEndian.Uint64(b)] = entry{
			version: binary.LittleEndian.Uint32(b[8:]), size: binary.LittleEndian.Uint16(b[12:]),
			fate: Fate(b[14]), misses: b[15],
		}
	}
	if own {
		g.entries = entries
		return
	}
	for hash, e := range entries {
		if e.fate == Read || e.fate == GivenUp {
			g.put(hash, e)
		}
	}
}

func (g *ledger) put(hash uint64, e entry) {
	was, has := g.entries[hash]
	g.entries[hash] = e
	was.misses = e.misses
	if !has || was != e {
		g.stored = e.append(g.stored, hash)
	}
}

// add remembers an object.
func (g *ledger) add(o *Object, fate Fate) {
	e := entry{version: versionOf(o, fate), size: sizeHash(o.Size), fate: fate}
	g.put(keyHash(o.Key), e)
	if o.Identity != 0 {
		g.put(o.Identity, e)
	}
}

// recall reports whether an object is folded, under this key or another one. It then keeps the object's entries alive.
func (g *ledger) recall(o *Object) bool {
	for _, hash := range [...]uint64{keyHash(o.Key), o.Identity} {
		if e := g.entries[hash]; e.fate != Pending && e.version == versionOf(o, e.fate) {
			g.add(o, e.fate)
			return true
		}
	}
	return false
}

// supersede voids the entry of a key, as when its next version is being read. The earlier one is new if it comes back.
func (g *ledger) supersede(o *Object) {
	if hash := keyHash(o.Key); g.entries[hash].fate != Pending {
		g.put(hash, entry{})
	}
}

// sweep forgets the objects that are gone. All spans must have been listed since the last sweep, and since the restore.
func (g *ledger) sweep(now int64) {
	kept := make(map[uint64]entry, len(g.entries))
	g.stored = make([]byte, 0, len(g.entries)*entryBytes)
	for hash, e := range g.entries {
		if e.fate != Pending && e.misses < mostMisses {
			e.misses++
			kept[hash] = e
			g.stored = e.append(g.stored, hash)
		}
	}
	g.entries, g.sweptAt = kept, now
}

// sweepDaily has all spans listed when a sweep is due, and then sweeps.
func (l *Lister) sweepDaily() {
	now := l.now().UnixNano()
	if l.ledger.sweptAt == 0 {
		l.ledger.sweptAt = now
	}
	since := max(l.ledger.sweptAt+1, l.restoredAt)
	if now-l.ledger.sweptAt > int64(sweepEvery) && l.ListedSince(time.Unix(0, since)) {
		l.ledger.sweep(now)
	}
}

// Rewritten reports whether the task has read and folded another version of this very file. It cannot tell then
// whether the file was touched, has grown or was overwritten.
func (l *Lister) Rewritten(o *Object) bool {
	e := l.ledger.entries[o.Identity]
	return e.fate == Read && e.version != versionOf(o, Read)
}

// ReadAtThatSize reports whether the task has read and folded a version of an object's key that had the same size.
func (l *Lister) ReadAtThatSize(o *Object) bool {
	e := l.ledger.entries[keyHash(o.Key)]
	return e.fate == Read && e.size == sizeHash(o.Size)
}
