package relation

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/tuple"
)

// roundRows is how many edits without transactions close a round before the next tick.
const roundRows = 8192

// A sequencer stamps the edits of all tables that meet, and closes a round when no feed is within a transaction.
type sequencer struct {
	x      operator.Host
	feeds  []operator.Feed
	tables []map[uint32]target // by feed
	sequence
	shown *eventtime.Assigned
}

type target struct {
	next  func(operator.Ref)
	tasks int
}

// A sequence is the state of a sequencer. It is stored as JSON.
type sequence struct {
	Last   int64  // the stamp of the last round that was closed
	Open   int64  // that of the open one; 0: there is none
	Rows   int    // in it
	Deploy uint64 // under which the generation began
	Stale  bool   // the next round begins a generation
	Within []bool // by feed: it is within a transaction, or may be
	Ended  []int  // by feed: how many of its channels have ended

	OldKeys bool `json:",omitempty"` // the generation began under rules that give a Ruled mirror other keys
}

// Sequence makes the part of a sequencer. Each feed is a port, and each base table an output.
func Sequence(x operator.Host, name string, feeds []operator.Feed, bases []operator.Base) *operator.Part {
	s := &sequencer{x: x, feeds: feeds, sequence: sequence{Stale: true, Ended: make([]int, len(feeds))}}
	p := &operator.Part{Writer: s, Mark: s.mark, Busy: func() bool { return true }}
	for i, f := range feeds {
		s.Within, s.tables = append(s.Within, f.Transactions), append(s.tables, map[uint32]target{})
		p.Ports = append(p.Ports, operator.Push{At: func(v operator.Ref) { s.take(i, v) }})
	}
	for i, b := range bases {
		s.tables[b.Feed][b.ID] = target{x.Output(i).At, b.Tasks}
	}
	p.Tick = func(time.Time) { s.close(-1, nil) }
	p.Unclosed = s.unclosed
	p.Prepare = func(bolt.Context) error {
		x.Exports(operator.Number("clock", func() int64 { return s.Last }, func(last int64) { s.Last = last }), s.boundaries())
		return nil
	}
	p.Assigned = func() *eventtime.Assigned {
		now := eventtime.None
		if s.Last != 0 {
			now = eventtime.Moment(s.Last)
		}
		if open := slices.Contains(s.Within, true); s.shown == nil || s.shown.Now != now || s.shown.Open != open {
			s.shown = &eventtime.Assigned{Step: name, Now: now, Rounds: true, Open: open}
		}
		return s.shown
	}
	return p
}

// boundaries exports the feeds that are between transactions. The next plan waits for a commit of
// the others, and for one of each Complete feed, which may have to copy a table first.
func (s *sequencer) boundaries() operator.Table {
	return operator.Table{Name: "committed", Scope: operator.OfStep,
		Export: func(yield func([]byte, operator.Ref, ...int64)) {
			for i, f := range s.feeds {
				if !s.Within[i] && s.Ended[i] == 0 {
					yield([]byte(f.Name), nil)
				}
			}
		},
		Import: func(name []byte, _ operator.Ref, _ []int64) {
			for i, f := range s.feeds {
				s.Within[i] = s.Within[i] && (f.Name != string(name) || f.Complete)
			}
		},
	}
}

func (s *sequencer) take(feed int, v operator.Ref) {
	r := operator.As[Record](v)
	if r.Op == opCommit {
		s.Within[feed] = false
		if s.tied() && r.Round > max(s.Last, s.Open) { // a stream waits for it
			s.Open = s.stamp(r.Round, generation(s.Last))
		}
		s.close(feed, r.Key)
		return
	}
	to, known := s.tables[feed][r.Table]
	if !known { // it was in flight, and the program has that table no more
		return
	}
	if s.Open == 0 {
		s.Open = s.stamp(r.Round, generation(s.Last))
	}
	if r.Round, s.Within[feed] = s.Open, s.feeds[feed].Transactions; r.Op == opClear {
		s.clear(to)
	} else {
		to.next(v)
	}
	if s.Rows++; s.Rows%roundRows == 0 && !s.feeds[feed].Transactions {
		s.close(-1, nil)
	}
}

// tied reports whether a stream meets the tables in commit order. Then there is one feed.
func (s *sequencer) tied() bool { return s.feeds[0].Tied && s.x.Rules().EnrichWaits() }

// stamp returns one after all earlier ones: that of a time, or of the present if it is 0.
func (s *sequencer) stamp(at, gen int64) int64 {
	if at == 0 {
		at = s.x.Now()
	}
	return max(at/generations, max(s.Last, s.Open)/generations+1)*generations + gen
}

// clear sends each task of a table a record. It takes the channels of the puts, to keep its place among them.
func (s *sequencer) clear(to target) {
	reached := make([]bool, to.tasks)
	for n := uint64(0); slices.Contains(reached, false); n++ {
		key := binary.AppendUvarint(nil, n)
		if task, _ := bits.Mul64(tuple.Hash(key), uint64(to.tasks)); !reached[task] {
			reached[task] = true
			to.next(operator.RefTo(&Record{Key: key, Op: opClear, Round: s.Open, Tasks: int64(to.tasks)}))
		}
	}
}

// mark takes the end of a feed for its last commit.
func (s *sequencer) mark(feed, _ int, at int64) {
	if at != timeline.End {
		return
	}
	if s.Ended[feed]++; s.Ended[feed] == s.x.Channels(feed) {
		s.Within[feed] = false
		s.close(feed, nil)
	}
}

// close closes the open round if it can. By is the feed that has just committed, or -1, and signed
// the deploy that has made the commit, if it is known.
func (s *sequencer) close(by int, signed []byte) {
	deploy := s.x.Deploy()
	made, size := binary.Uvarint(signed)
	earlier := size > 0 && made != deploy
	switch {
	case s.tied() && !s.Stale && (earlier || by < 0): // the values in flight need their rounds one by one
		deploy = s.Deploy
	case earlier:
		s.Within[by] = true
	}
	if deploy != s.Deploy {
		for i, f := range s.feeds {
			s.Within[i] = s.Within[i] || f.Complete && i != by && s.Ended[i] == 0
		}
		s.Deploy, s.Stale = deploy, true
	}
	s.Stale = s.Stale || s.keysHaveChanged()
	if slices.Contains(s.Within, true) || s.Open == 0 && !s.Stale {
		return
	}
	if s.Stale {
		s.Open = s.stamp(s.Open, (generation(s.Last)+1)%generations)
		s.OldKeys = s.x.Rules().AvroBytesHaveLength()
		noteOrigin(s.x, origin{s.Open, deploy})
	}
	s.Last, s.Open, s.Rows, s.Stale = s.Open, 0, 0, false
	s.x.Advance(s.Last)
}

// keysHaveChanged reports whether the generation has outlasted its rules. They change without a deploy.
func (s *sequencer) keysHaveChanged() bool { return s.OldKeys && !s.x.Rules().AvroBytesHaveLength() }

// unclosed implements operator.Part.Unclosed. The number changes when a round is closed.
func (s *sequencer) unclosed() int64 {
	if s.Open == 0 && !s.Stale && s.x.Deploy() == s.Deploy && !s.keysHaveChanged() {
		return 0
	}
	return s.Last + 1
}

// Verify implements bolt.Verifier.
func (*sequencer) Verify(s bolt.Strategy) error {
	if s.Name != "" && !s.ExactlyOnce {
		return fmt.Errorf("under strategy %q a change may be lost or repeated, and a table would stay wrong: take backtrack or barrier", s.Name)
	}
	return nil
}

// Snapshot implements bolt.Snapshotter.
func (s *sequencer) Snapshot() ([]byte, error) { return json.Marshal(s.sequence) }

// Restore implements bolt.Snapshotter.
func (s *sequencer) Restore(b []byte) error {
	if err := json.Unmarshal(b, &s.sequence); err != nil || len(s.Within) != len(s.feeds) || len(s.Ended) != len(s.feeds) {
		return operator.ErrSnapshot
	}
	return nil
}
