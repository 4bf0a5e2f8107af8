package codec

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// A time outside of UTC is an extension: its timestamp, and then its zone.
//
//	kind    one byte
//	offset  at that time, in seconds, as a varint
//	abbr    what Time.Zone returns, after one byte of its length
//	name    of a named zone: the rest
//
// The rules of a zone do not travel, since they take kilobytes. The offset does, so a reader with other rules notices.
const (
	fixedZone = iota // one offset for ever; its name is its abbreviation
	localZone        // time.Local, whose name is left out: hosts with the same zone name it differently
	namedZone        // a zone with rules
)

const localName = "Local"

// isUTC reports whether a time has no location of its own.
func isUTC(t time.Time) bool { return t == t.UTC() }

func writeZoned(dst []byte, p unsafe.Pointer) ([]byte, error) {
	t := *(*time.Time)(p)
	if isUTC(t) {
		return wire.AppendTime(dst, t), nil
	}
	start := len(dst)
	dst = wire.AppendTime(append(dst, wire.Ext8, 0, wire.ExtZoned), t)
	at := len(dst)
	dst = appendZone(dst, t)
	zone := dst[at:]
	if len(zone) > wire.MaxZone {
		return dst[:start], fmt.Errorf("the name of the time zone %.40q is too long: take at most 200 bytes", t.Location())
	}
	dst[start+1] = byte(len(dst) - start - 3)
	switch loc := t.Location(); zone[0] {
	case fixedZone:
		fixedLocations.add(zone, loc)
	case namedZone:
		if name := zone[len(zone)-len(loc.String()):]; namedLocations.wants(name) && !isStandIn(t) {
			namedLocations.add(name, loc)
		}
	}
	return dst, nil
}

// appendZone appends the zone of a time.
func appendZone(dst []byte, t time.Time) []byte {
	loc := t.Location()
	abbr, offset := t.Zone()
	kind, name := byte(namedZone), loc.String()
	switch {
	case loc == time.Local:
		kind, name = localZone, ""
	case name == abbr && neverChanges(t):
		kind, name = fixedZone, ""
	case name == localName:
		kind, name = localZone, ""
	}
	dst = binary.AppendVarint(append(dst, kind), int64(offset))
	return append(append(append(dst, byte(len(abbr))), abbr...), name...)
}

func neverChanges(t time.Time) bool {
	start, end := t.ZoneBounds()
	return start.IsZero() && end.IsZero()
}

func readZoned(src []byte, p unsafe.Pointer) ([]byte, *tuple.FieldError) {
	if len(src) == 0 || src[0] != wire.Ext8 && src[0] != offsetHead {
		return readTime(src, p)
	}
	if when, offset, ok := withOffset(src); ok {
		var room [16]byte
		*(*time.Time)(p), _ = inZone(when, append(binary.AppendVarint(append(room[:0], fixedZone), int64(offset)), 0))
		return after(src), nil
	}
	timestamp, zone, ok := wire.Zoned(src)
	if !ok {
		return readTime(src, p)
	}
	when, _ := wire.Timestamp(timestamp)
	if *(*time.Time)(p), ok = inZone(when, zone); !ok {
		return nil, &tuple.FieldError{Want: "timestamp", Got: "one with a malformed zone"}
	}
	return src[3+int(src[1]):], nil
}

// inZone returns a time in a zone; ok is false if the bytes are no zone.
func inZone(t time.Time, zone []byte) (_ time.Time, ok bool) {
	if len(zone) == 0 || len(zone) > wire.MaxZone {
		return t, false
	}
	offset, n := binary.Varint(zone[1:])
	if n <= 0 || len(zone) < 2+n || len(zone) < 2+n+int(zone[1+n]) {
		return t, false
	}
	rest, length := zone[2+n:], zone[1+n]
	abbr, name := rest[:length], rest[length:]
	var there time.Time
	switch kind := zone[0]; {
	case kind == fixedZone && len(name) == 0:
		loc := fixedLocations.get(zone)
		if loc == nil {
			loc = fixedLocations.add(zone, time.FixedZone(string(abbr), int(offset)))
		}
		return t.In(loc), true
	case kind == localZone && len(name) == 0:
		there = time.Unix(t.Unix(), int64(t.Nanosecond())) // not In, which differs for == if time.Local is time.UTC
	case kind == namedZone:
		loc := namedLocation(name, zone)
		if loc == nil {
			return standIn(t, zone, name, abbr, offset)
		}
		there = t.In(loc)
	default:
		return t, false
	}
	if a, o := there.Zone(); int64(o) == offset && a == string(abbr) {
		return there, true
	}
	return standIn(t, zone, name, abbr, offset)
}

// namedLocation returns the location of a name, nil if this host has none.
func namedLocation(name, zone []byte) *time.Location {
	if loc := namedLocations.get(name); loc != nil {
		return loc
	}
	if standIns.get(zone) != nil { // it was looked for before
		return nil
	}
	loc, err := time.LoadLocation(string(name))
	if err != nil || loc == time.UTC || loc == time.Local {
		return nil
	}
	return namedLocations.add(name, loc)
}

// standIn returns a time in a location that stands for a zone which this host lacks, or knows with another offset. It
// has the writer's name, abbreviation and offset, so the wall clock stays and the time is written with the same bytes.
func standIn(t time.Time, zone, name, abbr []byte, offset int64) (_ time.Time, ok bool) {
	if loc := standIns.get(zone); loc != nil {
		return t.In(loc), true
	}
	if offset != int64(int32(offset)) || bytes.IndexByte(abbr, 0) >= 0 {
		return t, false
	}
	if zone[0] == localZone {
		name = []byte(localName)
	}
	// RFC 8536, version 1: the counts, one transition to type 0, that type, and its abbreviation.
	data := append([]byte("TZif"), make([]byte, 16+3*4)...)
	for _, n := range []int32{1, 1, int32(len(abbr) + 1), standInChange} {
		data = binary.BigEndian.AppendUint32(data, uint32(n))
	}
	data = append(binary.BigEndian.AppendUint32(append(data, 0), uint32(offset)), 0, 0)
	loc, err := time.LoadLocationFromTZData(string(name), append(append(data, abbr...), 0))
	if err != nil {
		return t, false
	}
	return t.In(standIns.add(zone, loc)), true
}

// standInChange is the Unix time of the one transition of a stand-in. It changes nothing, and marks the location.
const standInChange = math.MinInt32 + 12345

func isStandIn(t time.Time) bool {
	start, end := t.ZoneBounds()
	return start.Unix() == standInChange || end.Unix() == standInChange
}
