package gather

import (
	"iter"
	"slices"
	"sort"

	"github.com/askback/askback/msgid"
)

// A Fate is what an output has made of a tuple that a savepoint holds in flight.
type Fate uint8

// The fates.
const (
	Unwritten Fate = iota
	Doubted        // the output was down, and may have it
	Written
	Refused // and later tuples are written
)

// An Origin is how the sink of an earlier plan has known a tuple.
type Origin struct {
	Fate    Fate
	Cell    int // see package sink
	Channel string
	Seq     msgid.Seq
}

// Origins maps message ids to their origins. The zero value is empty.
type Origins map[channelText][]span

// A span is consecutive tuples with consecutive origins. It has that of the first.
type span struct {
	First, Last msgid.Seq
	Origin
}

func (s *span) at(seq msgid.Seq) Origin {
	o := s.Origin
	o.Seq += seq - s.First
	return o
}

// Add notes the origin of a tuple that follows the others of its channel, unless it is Unwritten.
func (all *Origins) Add(id msgid.ID, o Origin) {
	if o.Fate == Unwritten {
		return
	}
	if *all == nil {
		*all = Origins{}
	}
	spans := (*all)[channelText(id.Channel)]
	if n := len(spans) - 1; n >= 0 && spans[n].Last+1 == id.Seq && spans[n].at(id.Seq) == o {
		spans[n].Last++
		return
	}
	(*all)[channelText(id.Channel)] = append(spans, span{id.Seq, id.Seq, o})
}

// Of returns the origin of a tuple; the zero one if it has none.
func (all Origins) Of(id msgid.ID) Origin {
	spans := all[channelText(id.Channel)]
	if i := sort.Search(len(spans), func(i int) bool { return spans[i].Last >= id.Seq }); i < len(spans) && spans[i].First <= id.Seq {
		return spans[i].at(id.Seq)
	}
	return Origin{}
}

// All yields the tuples, those of a channel in their order.
func (all Origins) All() iter.Seq2[msgid.ID, Origin] {
	return func(yield func(msgid.ID, Origin) bool) {
		for ch, spans := range all {
			for _, s := range spans {
				for seq := s.First; seq <= s.Last; seq++ {
					if !yield(msgid.ID{Channel: msgid.Channel(ch), Seq: seq}, s.at(seq)) {
						return
					}
				}
			}
		}
	}
}

// Forget drops the spans of a channel that end by a tuple.
func (all Origins) Forget(upTo msgid.ID) {
	ch := channelText(upTo.Channel)
	if rest := slices.DeleteFunc(all[ch], func(s span) bool { return s.Last <= upTo.Seq }); len(rest) > 0 {
		all[ch] = rest
	} else {
		delete(all, ch)
	}
}

// A channelText is a key in JSON.
type channelText msgid.Channel

func (c channelText) MarshalText() ([]byte, error) { return []byte(msgid.Channel(c).String()), nil }

func (c *channelText) UnmarshalText(text []byte) error {
	parsed, err := msgid.ParseChannel(string(text))
	*c = channelText(parsed)
	return err
}
