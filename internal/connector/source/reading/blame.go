package reading

import (
	"encoding/binary"
	"errors"

	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/stored"
)

// A Blame links the failures of steps to the record that their source is emitting.
type Blame struct {
	// Record returns the place and the bytes of that record. The source sets it while it emits values.
	Record func() (where string, raw []byte)
	// Partition is that of the record, if the source has some. Places in a rotated file come again.
	Partition string
	// Fault tells why a value of the record has gone no further. The steps set it only if the source has
	// a policy. The source looks after each record, clears it, and rejects the record.
	Fault error
	// NeedsRaw reports that some policy may ask for the bytes.
	NeedsRaw bool

	// A step with a policy may judge a value otherwise the next time, or in other words. So the source
	// records with each turn which values its steps gave up, and the reason of its own dead letter.
	Turn     uint64 // counts the turns
	Verdicts []byte // of the running one
	recorded []byte // those that are left to repeat
}

// A source ends a turn that has TurnVerdicts bytes of verdicts. Beyond maxVerdicts, which only the
// values of one record reach, a replay relies on the step to fail alike.
const (
	TurnVerdicts = 16 << 10
	maxVerdicts  = 128 << 10
)

// Begin begins a turn. One that is repeated has the verdicts that were recorded with it.
func (b *Blame) Begin(recorded []byte) {
	b.Turn++
	b.Verdicts, b.recorded = b.Verdicts[:0], recorded
}

// Note adds the verdict on a step's nth value of the turn.
func (b *Blame) Note(step string, n uint64, reason string) {
	if len(b.Verdicts) < maxVerdicts {
		b.Verdicts = stored.AppendText(binary.AppendUvarint(stored.AppendText(b.Verdicts, step), n), reason)
	}
}

// Recalled returns why an earlier incarnation has given that value up, if it has.
func (b *Blame) Recalled(step string, n uint64) (reason string, ok bool) {
	if len(b.recorded) == 0 {
		return "", false
	}
	r := position.Reader{B: b.recorded}
	if string(r.Text()) != step || r.Uvarint() != n {
		return "", false
	}
	reason = string(r.Text())
	b.recorded = r.B
	return reason, true
}

// ofSource stands for the name of a step in the source's own verdict on a record.
const ofSource = ""

// Explain returns the cause for the dead letter of a record. In a replay that is the recorded reason, since another
// decoder, or another version of Go, may word its error differently. Otherwise it notes the reason as a verdict.
func (b *Blame) Explain(cause error) error {
	if reason, ok := b.Recalled(ofSource, 0); ok {
		return errors.New(reason)
	}
	b.Note(ofSource, 0, Reason(cause))
	return cause
}
