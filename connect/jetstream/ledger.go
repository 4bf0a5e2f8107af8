package jetstream

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// An instant is a time by the server's clock, in nanoseconds since 1970; 0 is none.
type instant int64

// longAgo is before any duplicate window.
const longAgo instant = 1

func instantOf(t time.Time) instant {
	if t.IsZero() {
		return longAgo
	}
	return max(instant(t.UnixNano()), longAgo)
}

// A ledger is what a task knows about its messages in the stream. It asks nobody. Its exported
// fields are the task's snapshot.
//
// Invariant: if the message of a tuple that is yet to come is in the stream, the tuple is in Stored,
// or is doubted, or the message has a sequence number above Seen and was stored after Sure.
type ledger struct {
	Topology  string
	Run       uint64 // bolt.Task.Run before the first snapshot
	Snapshots uint64 // how many were taken

	Placed bool   // Start, Seen and Sure are known
	Start  uint64 // messages up to this one are older than the run
	Seen   uint64
	Sure   instant
	Server string // names the memory in which the stream keeps ids, as of Sure; see memoryOf

	Last    uint64  `json:",omitempty"` // the sequence number of its last message; see witness
	LastBy  instant `json:",omitempty"` // that message was stored then at the latest; 0: unknown
	Replays instant `json:",omitempty"` // Sure before a crash, while its replay may last; see pastIDs
	Relic   relic   `json:",omitzero"`  // under AtLeastOnce, in the place of Last

	Shared bool // others publish to the stream too
	Blind  bool `json:",omitempty"` // an earlier incarnation may have published anything above Seen

	Stored tuples
	Sums   sink.Sums `json:",omitempty"`
	// Unanswered are the tuples whose messages were sent, and neither acknowledged nor refused nor
	// found: at most SinkConfig.InFlight.
	Unanswered map[tupleID]unanswered `json:",omitempty"`
	Doubt      *suspicion             `json:",omitempty"`
	// Unmarked is set while messages of release 0.1 may follow the snapshot, and are yet to be searched for.
	Unmarked bool `json:",omitempty"`
	// Unswept are messages that are yet to be searched for those of another job.
	Unswept *unswept `json:",omitempty"`

	taken   msgid.Set    // on each channel, all up to the last tuple that has come
	covered msgid.Set    // what the last snapshot has taken out of Stored
	known   msgid.Ranges // sequence numbers above Seen that acknowledgements have named

	first bool // no incarnation before these has published
	twice bool // covered is known, so the snapshot before the last one can be gone back to
	stale bool // the stream must be read back before anything is sent
}

// An unanswered message may be in the stream, since some instant. It is hidden if it would not be found there.
type unanswered struct {
	Since  instant
	Hidden bool
}

// A suspicion is about messages that could not be read back, and may be an earlier incarnation's.
type suspicion struct {
	Holes  msgid.Ranges // their sequence numbers; the doubt ends when duplicates have explained them all
	Denied bool         // they may be there, and reading was not permitted
	// Since is when the first of them may have been stored. Channels has exceptions: a channel is
	// beyond doubt, 0, when the stream has taken one of its tuples for new.
	Since    instant
	Channels map[channelID]instant
}

// maxHoles bounds the ranges of a suspicion. More are taken for one, which no duplicates explain.
const maxHoles = 1000

// doubt notes holes that may hide tuples of one channel, or with nil of any.
func (l *ledger) doubt(holes msgid.Ranges, since instant, denied bool, only *msgid.Channel) {
	if holes.Empty() {
		return
	}
	if l.Doubt == nil {
		l.Doubt = &suspicion{Channels: map[channelID]instant{}}
	}
	d := l.Doubt
	if d.Holes, d.Denied = d.Holes.Union(holes), d.Denied || denied; len(d.Holes) > maxHoles {
		d.Holes = msgid.Ranges{{First: d.Holes.First(), Last: d.Holes.Last()}}
	}
	if only != nil {
		d.Channels[channelID(*only)] = earlier(d.of(*only), since)
		return
	}
	d.Since = earlier(d.Since, since)
	for c, t := range d.Channels {
		d.Channels[c] = earlier(t, since)
	}
}

func earlier(a, b instant) instant {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

func (d *suspicion) of(c msgid.Channel) instant {
	if d == nil {
		return 0
	}
	if since, ok := d.Channels[channelID(c)]; ok {
		return since
	}
	return d.Since
}

// doubted returns since when a tuple's message may be in the stream without being found; 0 if it is not.
func (l *ledger) doubted(id msgid.ID) instant {
	since := l.Doubt.of(id.Channel)
	if u := l.Unanswered[tupleID(id)]; u.Hidden {
		return earlier(since, u.Since)
	}
	return since
}

// explain takes sequence numbers out of the doubt.
func (l *ledger) explain(seqs ...msgid.Range) {
	if d := l.Doubt; d != nil {
		for _, r := range seqs {
			d.Holes.Remove(r)
		}
		if d.Holes.Empty() {
			l.Doubt = nil
		}
	}
}

// found notes that a tuple's message is in the stream.
func (l *ledger) found(id msgid.ID) {
	l.Stored.AddID(id)
	delete(l.Unanswered, tupleID(id))
}

// acknowledged notes the stream's answer to a message. If it is not prompt, the message may have
// been on its way for longer than the duplicate window.
func (l *ledger) acknowledged(m *outgoing, ack *jetstream.PubAck, prompt bool) {
	_, resent := l.Unanswered[tupleID(m.id)]
	l.found(m.id)
	l.Sums.Note(m.check)
	seq := msgid.Range{First: msgid.Seq(ack.Sequence), Last: msgid.Seq(ack.Sequence)}
	if ack.Duplicate {
		l.explain(seq)
		if ack.Sequence > l.Seen && resent {
			l.know(seq)
		} else if ack.Sequence > l.Seen && !m.given {
			l.stale = true // another incarnation is at work
		}
		return
	}
	l.absent(m.id)
	if ack.Sequence <= l.Start { // the stream was made anew
		l.Start = 0
	}
	// What lies between is other publishers': an incarnation that was ahead would have had this tuple.
	if ack.Sequence == l.Seen+1 || prompt && !l.stale && len(l.Unanswered) == 0 {
		l.Shared = l.Shared || ack.Sequence > l.Seen+1
		l.Seen, l.Sure = ack.Sequence, m.sent
	}
	if l.Seen != ack.Sequence || !l.known.Empty() {
		l.know(seq)
	}
}

// know notes a sequence number that is the task's own.
func (l *ledger) know(seq msgid.Range) {
	l.known.Add(seq)
	l.known.Remove(msgid.Range{First: 1, Last: msgid.Seq(l.Seen)})
	if uint64(l.known.First()) == l.Seen+1 {
		l.Seen, l.known = uint64(l.known[0].Last), l.known[1:]
	}
}

// lossy reports whether a stream may have removed messages that the ledger is not sure of.
func (l *ledger) lossy(state *jetstream.StreamState) bool {
	for _, u := range l.Unanswered {
		if u.Hidden && state.FirstSeq > 1 {
			return true
		}
	}
	return state.NumDeleted > 0 || state.FirstSeq > l.Seen+1 || l.Doubt != nil && msgid.Seq(state.FirstSeq) > l.Doubt.Holes.First()
}

// absent notes that the stream has taken a tuple's message for a new one. So are the next of its channel.
func (l *ledger) absent(id msgid.ID) {
	delete(l.Unanswered, tupleID(id))
	if l.Doubt.of(id.Channel) != 0 {
		l.Doubt.Channels[channelID(id.Channel)] = 0
	}
}

// unanswered notes a message of which it is unknown whether it was stored.
func (l *ledger) unanswered(m *outgoing) {
	if l.Unanswered == nil {
		l.Unanswered = map[tupleID]unanswered{}
	}
	if _, ok := l.Unanswered[tupleID(m.id)]; !ok {
		l.Unanswered[tupleID(m.id)] = unanswered{Since: m.sent}
	}
}

// read notes that the stream was read back up to a sequence number, but for holes. It reports
// whether they may hide anything.
func (l *ledger) read(to uint64, holes msgid.Ranges, denied bool) (hidden bool) {
	if holes = holes.Minus(l.known); !holes.Empty() {
		for id, u := range l.Unanswered {
			l.Unanswered[id] = unanswered{u.Since, true}
		}
		if l.Blind {
			l.doubt(holes, l.Sure, denied, nil)
		}
	}
	l.Seen = to
	return !holes.Empty()
}

// readAll notes that the stream was read back to the end that it had at some instant. Lossy reports
// whether messages have been removed from it: a server that starts learns the ids of those that are
// there, and of no others.
func (l *ledger) readAll(at instant, server string, lossy bool) {
	forgot := lossy && l.Server != "" && l.Server != server
	for id, u := range l.Unanswered {
		if !u.Hidden {
			l.Unanswered[id] = unanswered{Since: at}
		} else if forgot {
			l.Unanswered[id] = unanswered{longAgo, true}
		}
	}
	if d := l.Doubt; d != nil && forgot {
		d.Since = min(d.Since, longAgo)
		for c, since := range d.Channels {
			d.Channels[c] = min(since, longAgo)
		}
	}
	l.Sure, l.Server, l.known, l.stale, l.Blind = at, server, nil, false, false
}

// cover forgets the tuples that a snapshot covers: they do not come again.
func (l *ledger) cover() {
	l.Snapshots, l.twice = l.Snapshots+1, true
	l.covered, l.Stored.Set = l.Stored.Intersect(l.taken), l.Stored.Minus(l.taken)
	maps.DeleteFunc(l.Unanswered, func(id tupleID, _ unanswered) bool { return l.taken.Contains(msgid.ID(id)) })
}

// rewind goes back to one of the last two snapshots, and reports whether it was one of them.
func (l *ledger) rewind(snapshots uint64) bool {
	if snapshots != l.Snapshots && (snapshots+1 != l.Snapshots || !l.twice) {
		return false
	}
	if snapshots != l.Snapshots {
		l.Stored.Set = l.Stored.Union(l.covered)
	}
	l.Snapshots, l.taken, l.covered, l.twice = snapshots, msgid.Set{}, msgid.Set{}, false
	return true
}

func (l *ledger) encode() ([]byte, error) {
	text, err := json.Marshal(l)
	return append([]byte{stored.JetStreamSink}, text...), err
}

// decodeLedger reads a snapshot. Drained reports whether nothing was published after it.
func decodeLedger(data []byte, drained bool) (*ledger, error) {
	l := &ledger{stale: true}
	err := errors.New("unknown version")
	if data[0] == stored.JetStreamSink {
		err = json.Unmarshal(data[1:], l)
	}
	if err != nil {
		return nil, fmt.Errorf("the snapshot is not one of this sink: %w", err)
	}
	l.Blind = l.Blind || !drained
	if l.Doubt != nil && l.Doubt.Channels == nil {
		l.Doubt.Channels = map[channelID]instant{}
	}
	return l, nil
}

// Types of package msgid that are text in JSON.
type (
	tuples    struct{ msgid.Set }
	tupleID   msgid.ID
	channelID msgid.Channel
)

func (t tuples) MarshalText() ([]byte, error)    { return []byte(t.String()), nil }
func (id tupleID) MarshalText() ([]byte, error)  { return []byte(msgid.ID(id).String()), nil }
func (c channelID) MarshalText() ([]byte, error) { return []byte(msgid.Channel(c).String()), nil }

func (t *tuples) UnmarshalText(text []byte) (err error) {
	t.Set, err = msgid.ParseSet(string(text))
	return err
}

func (id *tupleID) UnmarshalText(text []byte) error {
	parsed, err := msgid.ParseID(string(text))
	*id = tupleID(parsed)
	return err
}

func (c *channelID) UnmarshalText(text []byte) error {
	parsed, err := msgid.ParseChannel(string(text))
	*c = channelID(parsed)
	return err
}
