// Package delta encodes a text by an earlier one from which it differs in a few places.
//
// A delta is a sequence of steps: new bytes after their length, and then the offset and the length
// of a piece of the earlier text. The numbers are varints.
//
// General libraries index the earlier text first. Here the texts are megabytes, a delta is made each
// second, and unchanged parts keep their order, so comparing them in step is enough.
package delta

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// probe is how many bytes must agree for the comparison to go on behind a difference. It is more
// than a row of a table has in common with its neighbours. A short text has few rows, and needs less.
const (
	probe      = 512
	shortProbe = 16
	shortText  = 16 * probe
)

// Append appends the delta that turns was into now.
func Append(dst, was, now []byte) []byte {
	agree := probe
	if len(now) <= shortText {
		agree = shortProbe
	}
	for from := 0; len(now) > 0; {
		fresh, at := resync(was, from, now, agree)
		same := common(was[at:], now[fresh:])
		dst = append(binary.AppendUvarint(dst, uint64(fresh)), now[:fresh]...)
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(at)), uint64(same))
		now, from = now[fresh+same:], at+same
	}
	return dst
}

// resync returns how many bytes of now come before a piece that was has too, and where that is. It
// looks ever further from the offset up to which the texts have agreed.
func resync(was []byte, from int, now []byte, probe int) (fresh, at int) {
	for skip := 16; skip+probe <= len(now); skip *= 2 {
		low, high := max(0, from-4*skip), min(len(was), from+16*skip+probe)
		if i := bytes.Index(was[low:high], now[skip:skip+probe]); i >= 0 {
			for fresh, at = skip, low+i; fresh > 0 && at > 0 && now[fresh-1] == was[at-1]; {
				fresh, at = fresh-1, at-1
			}
			return fresh, at
		}
	}
	return len(now), from
}

// common returns the length of the common beginning.
func common(a, b []byte) (n int) {
	most := min(len(a), len(b))
	for n+probe <= most && string(a[n:n+probe]) == string(b[n:n+probe]) {
		n += probe
	}
	for n < most && a[n] == b[n] {
		n++
	}
	return n
}

// ErrInvalid occurs when a delta is cut short, or refers to more than the earlier text has.
var ErrInvalid = errors.New("the delta does not fit the text before it")

// Apply appends the text that a delta makes of was.
func Apply(dst, was, delta []byte) ([]byte, error) {
	ok := true
	number := func(most int) int {
		n, width := binary.Uvarint(delta)
		if ok = ok && width > 0 && n <= uint64(max(0, most)); !ok {
			return 0
		}
		delta = delta[width:]
		return int(n)
	}
	for len(delta) > 0 {
		fresh := number(len(delta))
		if !ok || fresh > len(delta) {
			return nil, ErrInvalid
		}
		dst, delta = append(dst, delta[:fresh]...), delta[fresh:]
		at := number(len(was))
		same := number(len(was) - at)
		if !ok {
			return nil, ErrInvalid
		}
		dst = append(dst, was[at:at+same]...)
	}
	return dst, nil
}
