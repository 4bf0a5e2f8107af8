package sink

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/msgid"
)

// Sums has, for each channel, its running checksum at the last tuple that an output has.
type Sums map[msgid.Channel]gather.Check

// Note keeps a check, unless it is zero or its channel has a later one.
func (s *Sums) Note(k gather.Check) {
	if k.Last.Seq > (*s)[k.Last.Channel].Last.Seq {
		if *s == nil {
			*s = Sums{}
		}
		(*s)[k.Last.Channel] = k
	}
}

// MarshalJSON returns the checksums by message id. Equal Sums have equal texts.
func (s Sums) MarshalJSON() ([]byte, error) {
	byID := make(map[string]uint32, len(s))
	for _, k := range s {
		byID[k.Last.String()] = k.Sum
	}
	return []byte(plainJSON(byID)), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *Sums) UnmarshalJSON(text []byte) error {
	var byID map[string]uint32
	err := json.Unmarshal(text, &byID)
	for name, sum := range byID {
		id, bad := msgid.ParseID(name)
		err = cmp.Or(err, bad)
		s.Note(gather.Check{Last: id, Sum: sum})
	}
	return err
}

func plainJSON(v any) string {
	var text strings.Builder
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false) // a channel has a ">"
	_ = e.Encode(v)        // it has only numbers and strings
	return strings.TrimSpace(text.String())
}

// Here returns the check after the tuple that is being executed; the zero one if no task tells it.
func (r *Runtime) Here() gather.Check {
	if r.move.Here == nil {
		return gather.Check{}
	}
	return r.move.Here()
}

// Expect must precede the skipping of any tuple up to the sums. The task then fails if other tuples
// come in their place. Option names the sink's setting under which it skips nothing.
func (r *Runtime) Expect(sums Sums, option string) error {
	if r.move.Expect == nil {
		return nil
	}
	byID := func(a, b gather.Check) int { return strings.Compare(a.Last.String(), b.Last.String()) }
	for _, k := range slices.SortedFunc(maps.Values(sums), byID) { // a simulation must repeat
		if err := r.move.Expect(k, r.Diverged(k.Last, option)); err != nil {
			return err
		}
	}
	return nil
}

// errBlind refuses a sink that relies on message ids, and cannot reach the checksums of its task.
var errBlind = Blameless(bolt.Permanent(failure.New(failure.Setting,
	"the sink could not check that a replay has the values that it has written, because a writer that wraps it "+
		"gives Prepare another context: pass on the task's context")))

// Void is called in Prepare under that option; see gather.Move.Void.
func (r *Runtime) Void() {
	r.void, r.blind = true, false
	if r.move.Void != nil {
		r.move.Void()
	}
}

// Diverged is the error of a task whose tuples up to an id are not those that the output has.
func (r *Runtime) Diverged(last msgid.ID, option string) error {
	if r.can.Healer != nil {
		return bolt.Outage(straying{r})
	}
	remedy := cmp.Or(r.remedies.Diverged, "Otherwise resume with the sink declared "+option+
		", which keeps all state and may write values twice; then drain and remove the option")
	differs := failure.ReplayDiffers.Errorf("%w: sink %q has committed the values up to %v, "+
		"and now gets other ones in their place, which it would leave out. "+
		"The log has gone back, as after a power cut; or the program was changed without a drain, "+
		"or is not deterministic; or a second job runs from a copy of the log",
		bolt.ErrOutputExists, r.task.Alias.Operator, last)
	remedy = "Nothing is lost: stop any second job. If the program was changed, run the earlier one with --drain. " +
		remedy + ". If a step reads the machine's clock or random numbers, use Now and Rand of its context, " +
		"or each crash may end like this"
	return bolt.Permanent(failure.WithRemedy(differs, remedy))
}

// Recent remembers the checksums of the last few thousand tuples of each channel. It is for an output
// that cannot fence, where a task may find another writer's record after it has passed that tuple.
type Recent map[msgid.Channel]*recentSums

// recentSums has a tuple at its number modulo the length. Seq is the lower half of that number.
type recentSums [4096]struct{ seq, sum uint32 }

// Note remembers a check, unless it is zero.
func (r Recent) Note(k gather.Check) {
	if k.Last.Seq == 0 {
		return
	}
	ring := r[k.Last.Channel]
	if ring == nil {
		ring = new(recentSums)
		r[k.Last.Channel] = ring
	}
	at := &ring[k.Last.Seq%msgid.Seq(len(ring))]
	at.seq, at.sum = uint32(k.Last.Seq), k.Sum
}

// Contradicts reports whether the channel is known to have had another checksum there.
func (r Recent) Contradicts(k gather.Check) bool {
	ring := r[k.Last.Channel]
	if ring == nil {
		return false
	}
	at := ring[k.Last.Seq%msgid.Seq(len(ring))]
	return at.seq != 0 && at.seq == uint32(k.Last.Seq) && at.sum != k.Sum
}
