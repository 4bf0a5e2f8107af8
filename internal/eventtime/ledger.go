package eventtime

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"
	"time"

	"github.com/askback/askback/internal/stored"
)

// Step is the progress of event time at which a watermark is emitted. Watermarks are multiples of it.
const Step = 100 * time.Millisecond

// A Ledger counts the values that came behind their own watermark, by how much: in steps up to 8, and from there in four buckets for
// each doubling. Its size is fixed. The zero Ledger is empty.
type Ledger struct {
	counts [buckets]uint64
	behind uint64
	most   int64 // in steps
	ahead  uint64
}

const buckets = 144 // for all of int64

// Note counts a value that came that many nanoseconds behind the watermark.
func (l *Ledger) Note(behind int64) {
	if behind <= 0 { // so far that the difference of the two times overflows
		behind = math.MaxInt64
	}
	n := (behind-1)/int64(Step) + 1
	l.counts[bucket(n)]++
	l.behind++
	l.most = max(l.most, n)
}

// NoteAhead counts a value that was too far ahead of the clock, or of all others, to move event time.
func (l *Ledger) NoteAhead() { l.ahead++ }

// Behind returns how many values the ledger has.
func (l *Ledger) Behind() uint64 { return l.behind }

// Ahead returns how many values were too far ahead.
func (l *Ledger) Ahead() uint64 { return l.ahead }

// bucket returns the bucket for a number of steps, 1 or more.
func bucket(steps int64) int {
	n := uint64(steps - 1)
	if n < 8 {
		return int(n)
	}
	shift := bits.Len64(n) - 3
	return 4*shift + int(n>>shift)
}

// upper returns the highest number of steps in a bucket.
func upper(bucket int) int64 {
	if bucket < 8 {
		return int64(bucket) + 1
	}
	shift := bucket/4 - 1
	return int64(4+bucket%4+1) << shift
}

// Lateness sums up the ledger of values that may come late by a bound.
func (l *Ledger) Lateness(bound time.Duration) Lateness {
	if l.behind == 0 {
		return Lateness{Ahead: l.ahead}
	}
	return Lateness{Ahead: l.ahead, Behind: l.behind, Catch99: bound + l.catch(10), Catch999: bound + l.catch(1), CatchAll: bound + l.catch(0)}
}

// catch returns the least excess, at the precision of the buckets, that at most so many of a thousand values exceed.
func (l *Ledger) catch(missed uint64) time.Duration {
	const longest = math.MaxInt64 / 2 // so that a bound can be added
	left, most := l.behind, l.behind/1000*missed+l.behind%1000*missed/1000
	for i, n := range l.counts {
		if left -= n; left <= most {
			return time.Duration(min(upper(i), l.most, int64(longest/Step))) * Step
		}
	}
	return longest
}

// Append appends the encoded ledger: two bytes if it is empty.
func (l *Ledger) Append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, l.ahead), uint64(l.most))
	if l.behind == 0 {
		return b
	}
	for i, n := range l.counts {
		if n > 0 {
			b = binary.AppendUvarint(append(b, byte(i)), n)
		}
	}
	return b
}

var errLedger = errors.New("the ledger of late values is damaged")

// Decode reads a ledger that takes all of b.
func (l *Ledger) Decode(b []byte) error {
	r := stored.Reader{B: b}
	*l = Ledger{ahead: r.Uvarint(), most: int64(r.Uvarint())}
	for last := -1; !r.Done(); {
		i, n := int(r.Byte()), r.Uvarint()
		if r.Bad || i >= buckets || i <= last {
			return errLedger
		}
		last = i
		l.counts[i] = n
		l.behind += n
	}
	return nil
}
