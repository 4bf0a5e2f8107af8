package disk

import (
	"slices"
	"sync"
)

// Reads of many keys are shared among goroutines: each may wait for the disk, and takes far longer
// than the tuple that needs it.
const (
	readers    = 4
	leastShare = 16 // keys that are worth a goroutine
)

// A share is what one goroutine has read.
type share struct {
	data []byte
	rows []foundRow
}

type foundRow struct {
	key, value []byte
	ok         bool
}

func (e *engine) GetAll(keys [][]byte, room int, yield func(key, value []byte, ok bool) bool) {
	shares := e.shares[:max(1, min(readers, len(keys)/leastShare))]
	n := len(shares)
	var others sync.WaitGroup
	for i := range shares {
		read := func() { e.readShare(&shares[i], keys[i*len(keys)/n:(i+1)*len(keys)/n], room/n) }
		if i < n-1 {
			others.Go(read)
		} else {
			read()
		}
	}
	others.Wait()
	for _, s := range shares {
		for _, r := range s.rows {
			if e.Err() != nil || !yield(r.key, r.value, r.ok) {
				return
			}
		}
	}
}

func (e *engine) readShare(s *share, keys [][]byte, room int) {
	s.data, s.rows = s.data[:0], s.rows[:0]
	it, err := e.db.NewIter(nil)
	if e.fs.check(err) != nil {
		return
	}
	for _, key := range slices.Backward(keys) { // forwards, pebble would step through the rows between
		value, ok := e.seek(it, key)
		s.data = append(s.data, value...) // if it moves, the rows before keep the old array
		if s.rows = append(s.rows, foundRow{key, s.data[len(s.data)-len(value):], ok}); len(s.data) > room {
			break
		}
	}
	e.fs.fail(it.Close())
}
