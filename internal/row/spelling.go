package row

import (
	"bytes"
	"math/bits"
	"unicode/utf8"
)

// A Spelling is the name of a field, prepared for Misspelt.
type Spelling struct {
	folded   []byte
	letters  Letters
	optional bool // only a name that is Alike counts
	number   bool // a missing letter counts too
}

// SpellingOf prepares the name of a field. Optional reports that the field's tag declares that it may be absent, and
// number that its type NeedsValue.
func SpellingOf(name string, optional, number bool) Spelling {
	return Spelling{appendFolded(nil, []byte(name)), LettersOf([]byte(name)), optional, number}
}

// Letters is the set of ASCII letters in a name. It lets Misspelt pass over most names without comparing them.
type Letters uint32

// LettersOf returns the letters of a name, without regard to case.
func LettersOf(name []byte) (set Letters) {
	for _, c := range name {
		if c = c | ' ' - 'a'; c < 26 {
			set |= 1 << c
		}
	}
	return set
}

// Misspelt reports whether a name that no field takes can only be meant for this field, if the record lacks that.
// It holds for a name that is Alike, or that has two letters swapped or one doubled. It does not hold for a changed
// letter or another ending, as in weight and height or tag and tags, nor for MongoDB's _id beside id.
func (s *Spelling) Misspelt(name []byte, letters Letters) bool {
	return bits.OnesCount32(uint32(s.letters^letters)) <= 1 && s.near(name)
}

func (s *Spelling) near(name []byte) bool {
	const shortest, shortestWithGap = 4, 6
	if len(name) == 0 || name[0] == '_' {
		return false
	}
	var room [64]byte
	long, short := appendFolded(room[:0], name), s.folded
	if bytes.Equal(long, short) {
		return true
	}
	if len(long) < len(short) {
		long, short = short, long
	}
	if s.optional || len(short) < shortest {
		return false
	}
	i := 0
	for i < len(short) && long[i] == short[i] {
		i++
	}
	isLetter := func(c byte) bool { return 'a' <= c && c <= 'z' }
	switch {
	case !isLetter(long[i]):
		return false
	case len(long) == len(short):
		swapped := i+1 < len(long) && long[i] == short[i+1] && long[i+1] == short[i] && isLetter(short[i])
		return swapped && bytes.Equal(long[i+2:], short[i+2:])
	case i == 0 || !bytes.Equal(long[i+1:], short[i:]):
		return false
	}
	// Among the names of texts, country and county differ by a letter. So do time_ms and time_s, near their end.
	return long[i] == long[i-1] || s.number && len(long) >= shortestWithGap && i+2 < len(long)
}

func appendFolded(dst, name []byte) []byte {
	for len(name) > 0 {
		c, size := utf8.DecodeRune(name)
		name = name[size:]
		if c = Fold(c); c >= 0 {
			dst = utf8.AppendRune(dst, c)
		}
	}
	return dst
}
