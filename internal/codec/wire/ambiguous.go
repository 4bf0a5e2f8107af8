package wire

import "encoding/binary"

// Ambiguous returns what makes Grouped differ for two values that are one key in Go and in typed steps, if the value
// that v begins with has such a part; else "". The structure of v has been checked.
func Ambiguous(v []byte) (part string) {
	for p, left := 0, uint64(1); left > 0; left-- {
		switch first := v[p]; {
		case first == Float64 && binary.BigEndian.Uint64(v[p+1:]) == 1<<63,
			first == Float32 && binary.BigEndian.Uint32(v[p+1:]) == 1<<31:
			return NegativeZero
		case Width[first] != 0 && first <= Int64:
			p += int(Width[first])
			continue
		}
		if _, _, zoned := Zoned(v[p:]); zoned && p > 0 {
			return NestedZone
		}
		if size := int(Width[v[p]]); size != 0 {
			p += size
			continue
		}
		head, size, count := Measure(v[p:])
		p, left = p+head+int(size), left+count
	}
	return ""
}

// The results of Ambiguous, each with its remedy.
const (
	NegativeZero = "the float -0 (negative zero), which would go to another task than 0: " +
		"emit 0 if x == 0, or group by an integer or a string"
	NestedZone = "a time with a zone inside another value, which would go to another task than the same instant in " +
		"another zone: convert it with UTC, or make it a field of its own"
)
