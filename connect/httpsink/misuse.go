package httpsink

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/msgid"
)

// This file refuses settings that break the guarantee while the server answers that all is well.

// misuse returns the error of such a setting. No value is to blame for it, so no policy applies.
func misuse(format string, args ...any) error {
	return sink.Blameless(bolt.Permanent(failure.Setting.Errorf(format, args...)))
}

// recentKeys has the keys that the server has accepted last, each at a place that follows from the key.
type recentKeys [1 << 14]struct {
	key   [16]byte
	track *track
	seq   msgid.Seq
}

// checkDistinct fails if an accepted value has the key of another one. A value that is sent again has its old id.
func (o *output) checkDistinct(v *value) error {
	at := &o.recent[int(binary.BigEndian.Uint16(v.key[:]))%len(o.recent)]
	if at.key != v.key || at.track == v.track && at.seq == v.seq {
		at.key, at.track, at.seq = v.key, v.track, v.seq
		return nil
	}
	return misuse("%s: the values %v and %v have equal records, which Config.Distinct rules out. "+
		"They have one idempotency key, so the receiver keeps only the first: give each value a field that tells it "+
		"from the others, such as the id of its event, or leave out Distinct; then resume with Config.RiskDuplicates",
		o.endpoint.who, msgid.ID{Channel: at.track.channel, Seq: at.seq}, v.id())
}

// checkKeysAreUsed fails if Config.Body makes the same of a task's first batch under other keys.
// We do not search the body for the keys, since it may have them in another form.
func (e *endpoint) checkKeysAreUsed(values []Value, body []byte) error {
	if e.Body == nil || e.AtLeastOnce || e.KeyField != "" || !e.refusesRisks {
		return nil
	}
	e.probe.Do(func() {
		others := slices.Clone(values)
		for i := range others {
			others[i].ID = bytes.Map(otherDigit, others[i].ID)
		}
		if bytes.Equal(e.Body(nil, others), body) {
			e.unusedKeys = misuse("%s: Config.Body does not use Value.ID, so the receiver cannot tell by it that a "+
				"value is repeated after a failure: send each Value.ID, or declare Config.AtLeastOnce", e.who)
		}
	})
	return e.unusedKeys
}

// otherDigit changes each digit of a UUID.
func otherDigit(r rune) rune {
	switch r {
	case '-':
		return r
	case '8':
		return '9'
	}
	return '8'
}
