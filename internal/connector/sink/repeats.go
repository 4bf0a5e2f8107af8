package sink

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/msgid"
)

// This file keeps an Idempotent sink from sending a value again under the message ids of another plan, which would
// give it another key. Keys of Distinct records do not depend on those ids.

// judgeSavepoint refuses a start after which the receiver may get values that it has already.
func (s *Idempotent) judgeSavepoint(all []Saved) error {
	if !s.keyed || s.Muted() || s.Distinct != "" || s.RiskDuplicates || s.Pending.Again || !s.RefusesRisks() {
		return nil
	}
	step := s.task.Alias.Operator
	refuse := func(facts, remedy string) error {
		return bolt.Permanent(&failure.Error{
			Cause:  failure.OutputDiffers,
			Err:    fmt.Errorf("sink %q: %s, so the receiver may get values twice, under new keys", step, facts),
			Remedy: fmt.Sprintf("%s, give --write-again %s", remedy, step),
		})
	}
	if !s.move.Exact {
		return refuse("it cannot ask whether the job has gone beyond this savepoint, or has begun from it before",
			"With Config.Distinct no start changes the keys. If the job has stopped at the savepoint, "+
				"or to accept duplicates")
	}
	for _, saved := range all {
		var was farewell
		_ = json.Unmarshal(saved.More, &was) // an earlier release has left none
		if was.Behind {
			return refuse("the job has crashed, and has not reached the point of the crash again",
				"Let it run unchanged until it has caught up. To accept duplicates")
		}
	}
	return nil
}

// SentIDs is gather.Capabilities.WrittenIDs: a drain must not end before the values that were sent before a crash.
func (s *Idempotent) SentIDs(context.Context) (sent msgid.Set, err error) {
	for channel := range s.Consumed() {
		if d := s.sent.channels[channel.String()]; d != nil && d.inherited > 0 {
			sent.Advance(channel, d.inherited)
		}
	}
	return sent, nil
}
