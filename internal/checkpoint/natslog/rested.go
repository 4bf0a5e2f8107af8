package natslog

import (
	"context"
	"encoding/json"

	"github.com/askback/askback/msgid"
)

// restedKey has, in the stream's metadata, the incarnations that the last drain has ended. Nobody takes the
// note back: it says nothing about a task that has begun a later incarnation.
const restedKey = "askback.rested"

// Rested returns what NoteRested had noted of a task when the log was opened; 0: nothing.
func (l *Log) Rested(task msgid.Alias) msgid.Incarnation { return l.rested[task.String()] }

// NoteRested notes incarnations, by the alias of their task, that do nothing after their last snapshot.
func (l *Log) NoteRested(ctx context.Context, rested map[string]msgid.Incarnation) error {
	text, _ := json.Marshal(rested)
	return l.updateMetadata(ctx, func(m map[string]string, _ uint64) { m[restedKey] = string(text) })
}

// restedOf reads the note. One that cannot be read is none.
func restedOf(metadata map[string]string) (rested map[string]msgid.Incarnation) {
	if json.Unmarshal([]byte(metadata[restedKey]), &rested) != nil {
		return nil
	}
	return rested
}
