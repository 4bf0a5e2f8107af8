package codec

import (
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/askback/askback/tuple"
)

// The operator == and Go's maps compare the addresses of locations. So all times that are read in one zone get one
// location, and if possible the program's own: the one that it registered, or else the first one that it wrote.
var (
	fixedLocations locations // by the bytes of the zone
	namedLocations locations // by name
	standIns       locations // by the bytes of the zone
)

// A locations is a hash table without locks. Its size bounds what hostile bytes can make a process keep. A location
// that finds no room is made anew for each time.
type locations [4096]atomic.Pointer[location]

// probes is in how many places a location is looked for.
const probes = 32

// A location is an entry of the table. It does not change.
type location struct {
	key        string
	loc        *time.Location
	era        uint64 // in which it was last used
	registered bool
}

// era counts the calls of ReopenLocations.
var era atomic.Uint64

// ReopenLocations lets the next location that the program writes replace the one that readers give for its zone, unless
// a reader comes first. It is called for each new topology, which may have loaded its locations anew.
func ReopenLocations() { era.Add(1) }

// RegisterLocation makes readers give this location to the times of its zone.
func RegisterLocation(loc *time.Location) {
	t := time.Unix(0, 0).In(loc)
	if isUTC(t) {
		return
	}
	table, key := &fixedLocations, appendZone(nil, t)
	switch key[0] {
	case localZone:
		return
	case namedZone:
		table, key = &namedLocations, []byte(loc.String())
	}
	table.update(key, func(*location) *location { return &location{key: string(key), loc: loc, registered: true} })
}

// OfferLocation makes readers give this location to the times of its zone, unless they have one already.
func OfferLocation(loc *time.Location) {
	_, _ = writeZoned(nil, unsafe.Pointer(new(time.Unix(0, 0).In(loc))))
}

// find returns the place of a key and its entry, or a free place, or neither.
func (l *locations) find(key []byte) (*atomic.Pointer[location], *location) {
	hash := tuple.Hash(key) >> 32
	for i := range uint64(probes) {
		place := &l[(hash+i)%uint64(len(l))]
		if e := place.Load(); e == nil || e.key == string(key) {
			return place, e
		}
	}
	return nil, nil
}

// settled reports whether the program's locations leave the entry as it is.
func (e *location) settled() bool { return e != nil && (e.registered || e.era == era.Load()) }

// update replaces the entry of a key, which may be nil, by what next returns for it, and returns that; nil if there is no room.
func (l *locations) update(key []byte, next func(*location) *location) *location {
	for {
		place, was := l.find(key)
		if place == nil {
			return nil
		}
		if e := next(was); e == was || place.CompareAndSwap(was, e) {
			return e
		}
	}
}

// get returns the location of a key for a reader, nil if there is none.
func (l *locations) get(key []byte) *time.Location {
	switch _, e := l.find(key); {
	case e == nil:
		return nil
	case e.settled():
		return e.loc
	default:
		return l.add(key, e.loc)
	}
}

// add enters a location unless its key has a settled one. It returns the one that readers give.
func (l *locations) add(key []byte, loc *time.Location) *time.Location {
	e := l.update(key, func(was *location) *location {
		if was.settled() {
			return was
		}
		return &location{key: string(key), loc: loc, era: era.Load()}
	})
	if e == nil {
		return loc
	}
	return e.loc
}

// wants reports whether add would enter a location.
func (l *locations) wants(key []byte) bool {
	place, e := l.find(key)
	return place != nil && !e.settled()
}
