package bench

import (
	"encoding/binary"
	"fmt"
	"time"
)

// A phase is the input from one record on, until the next phase.
type phase struct {
	from    int64
	pattern pattern
}

// A stateOracle is the oracle of the job state.
type stateOracle struct {
	rollsBack bool // the system repeats results after a failure
	phases    []phase
	offered   int64

	arrivals []arrival // in this phase
	done     int64     // the records of the last result
	digest   uint32    // and its digest

	// What a job without faults has, as far as check has come.
	versions []uint32 // by key
	want     checksum
}

// An arrival is the moment when results came, and the number of records that they account for.
type arrival struct {
	at   time.Time
	done int64
}

// begin starts a phase, and returns the number of its first record.
func (s *stateOracle) begin(p pattern) int64 {
	s.phases, s.arrivals = append(s.phases, phase{s.offered, p}), nil
	return s.offered
}

func (s *stateOracle) input() (int64, func(int64) uint32) {
	phases := s.phases
	return s.offered, func(record int64) uint32 {
		i := len(phases) - 1
		for phases[i].from > record {
			i--
		}
		return phases[i].pattern(record - phases[i].from)
	}
}

func (s *stateOracle) take(now time.Time, results []byte) error {
	before := s.done
	for ; len(results) >= tripleSize; results = results[tripleSize:] {
		switch n := int64(binary.BigEndian.Uint64(results)); {
		case n > s.offered:
			return fmt.Errorf("wrong result: the job has counted %d records of %d", n, s.offered)
		case n > s.done:
			s.done, s.digest = n, binary.BigEndian.Uint32(results[8:])
		case !s.rollsBack:
			return fmt.Errorf("wrong result: the count of records went from %d to %d", s.done, n)
		}
	}
	if s.done > before {
		s.arrivals = append(s.arrivals, arrival{now, s.done})
	}
	return nil
}

func (s *stateOracle) answered() int64 { return s.done }

// check fails unless each record so far has found the value that the last one of its key had left.
func (s *stateOracle) check(keys int) error {
	s.versions = append(s.versions, make([]uint32, keys-len(s.versions))...)
	for offered, record := s.input(); s.want.Records < offered; {
		// A loop that only fetches versions has its cache misses overlap.
		var room [256]struct{ key, version uint32 }
		batch := room[:min(int64(len(room)), offered-s.want.Records)]
		for i := range batch {
			batch[i].key = record(s.want.Records+int64(i)) & keyMask
		}
		for i, r := range batch {
			batch[i].version = s.versions[r.key]
			s.versions[r.key]++
		}
		for _, r := range batch {
			var read uint64
			for i := 0; i < words && r.version > 0; i++ {
				read += word(r.key, r.version, i)
			}
			s.want.add(read)
		}
	}
	if s.done != s.want.Records || s.digest != uint32(s.want.Digest) {
		return fmt.Errorf("wrong result: the job has read other values than it had written: the digest of %d records is %08x, want %08x of %d",
			s.done, s.digest, uint32(s.want.Digest), s.want.Records)
	}
	return nil
}
