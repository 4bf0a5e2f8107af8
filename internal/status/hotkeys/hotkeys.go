// Package hotkeys finds the keys that many tuples of a task have, from a sample of them. It takes little memory, however many keys there are.
package hotkeys

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"slices"
	"sync"
	"unicode/utf8"
)

// Bounds of a Sample.
const (
	slots   = 128
	longest = 64   // bytes of a key's text that are kept
	ageAt   = 4096 // tuples after which older ones begin to count less
	rare    = 100  // a key with less than one in so many tuples is not reported
	fewest  = 4    // nor one with fewer tuples than that
)

// A Sample counts keys by the algorithm Space-Saving (Metwally, Agrawal, El Abbadi, 2005): a new key takes the place of the rarest one, and
// its count, which is then how far the new key may be overestimated. The zero value is ready for use. Any goroutine may call its methods.
type Sample struct {
	mu     sync.Mutex
	seed   maphash.Seed
	counts []count
	of     uint64
}

type count struct {
	hash    uint64
	n, over uint64 // the key was seen n-over to n times
	text    string
}

// A Key is one that many tuples have.
type Key struct {
	Text   string // its first 64 bytes, with the length behind them if there are more
	Tuples uint64 // of the sample that have it, at least
}

// Add counts a tuple with a key.
func (s *Sample) Add(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.counts == nil {
		s.seed, s.counts = maphash.MakeSeed(), make([]count, 0, slots)
	}
	if s.of == ageAt {
		s.age()
	}
	s.of++
	hash, rarest := maphash.String(s.seed, key), 0
	for i := range s.counts {
		if s.counts[i].hash == hash {
			s.counts[i].n++
			return
		}
		if s.counts[i].n < s.counts[rarest].n {
			rarest = i
		}
	}
	if len(s.counts) < slots {
		s.counts = append(s.counts, count{hash, 1, 0, shortened(key)})
		return
	}
	was := s.counts[rarest].n
	s.counts[rarest] = count{hash, was + 1, was, shortened(key)}
}

// age halves all counts, so that the newest tuples count most.
func (s *Sample) age() {
	s.of /= 2
	for i := range s.counts {
		c := &s.counts[i]
		c.n, c.over = c.n/2, (c.over+1)/2
	}
}

// shortened returns a copy of a key's beginning.
func shortened(key string) string {
	if len(key) <= longest {
		return string([]byte(key))
	}
	end := longest
	for end > longest-utf8.UTFMax && !utf8.RuneStart(key[end]) {
		end--
	}
	return fmt.Sprintf("%s… (%d bytes)", key[:end], len(key))
}

// Top returns the most frequent keys, at most that many, and the number of tuples in the sample. Rare keys are left out: the sample says
// little about them.
func (s *Sample) Top(most int) (keys []Key, of uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.counts {
		c := &s.counts[i]
		if least := c.n - min(c.n, c.over); least >= fewest && least*rare >= s.of {
			keys = append(keys, Key{c.text, least})
		}
	}
	slices.SortFunc(keys, func(a, b Key) int { return cmp.Or(cmp.Compare(b.Tuples, a.Tuples), cmp.Compare(a.Text, b.Text)) })
	return keys[:min(len(keys), most)], s.of
}
