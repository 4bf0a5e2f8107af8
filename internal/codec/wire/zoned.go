package wire

import (
	"encoding/binary"
	"math"
)

// ExtZoned is the extension type of a time with a zone. Such a value begins with Ext8, and holds a timestamp and then
// the zone, whose bytes package codec defines.
const ExtZoned = 0x01

// MaxZone is how many bytes a zone may take beside the longest timestamp.
const MaxZone = math.MaxUint8 - 15

// Zoned returns the two parts of the time with a zone that v begins with; ok is false for another value.
func Zoned(v []byte) (timestamp, zone []byte, ok bool) {
	if v[0] != Ext8 || v[2] != ExtZoned {
		return nil, nil, false
	}
	content := v[3 : 3+int(v[1])]
	end, err := Skip(content, 0, 0)
	if err != nil {
		return nil, nil, false
	}
	_, ok = plainTimestamp(content)
	return content[:end:end], content[end:], ok
}

// Offset returns the seconds by which a zone is east of UTC. They follow its first byte.
func Offset(zone []byte) int {
	offset, _ := binary.Varint(zone[min(1, len(zone)):])
	return int(offset)
}

// Plain returns the value v with a plain timestamp in place of each time with a zone, and without the heads
// of ExtDynamic, for readers that know only msgpack. It returns v itself if it has neither. The result may nest to any depth.
func Plain(v []byte) []byte {
	var plain []byte
	done := 0 // v up to here is in plain
	for p := 0; p < len(v); {
		size := int(Width[v[p]])
		if size == 0 { // the elements of an array or a map follow its head
			head, content, _ := Measure(v[p:])
			size = head + int(content)
		}
		if timestamp, _, ok := Zoned(v[p:]); ok {
			plain, done = append(append(plain, v[done:p]...), timestamp...), p+size
		} else if _, _, ok := Dynamic(v[p:]); ok {
			plain, done, size = append(plain, v[done:p]...), p+dynamicHead, dynamicHead
		}
		p += size
	}
	if done == 0 {
		return v
	}
	return append(plain, v[done:]...)
}
