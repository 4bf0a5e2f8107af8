package natslog

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/askback/askback/msgid"
)

// restedKey has, in the stream's metadata, the incarnations that the last drain has ended. Nobody takes the
// note back: it says nothing about a task that has begun a later incarnation.
const restedKey = "askback.rested"

// Rested returns what NoteRested had noted of a task when the log was opened; 0: nothing.
func (l *Log) Rested(task msgid.Alias) msgid.Incarnation { return l.rested[task.String()] }

// NoteRested notes incarnations, by the alias of their task, that do nothing after their last snapshot.
func (l *Log) NoteRested(ctx context.Context, rested map[string]msgid.Incarnation) error {
	ctx, cancel := l.limit(ctx)
	defer cancel()
	s, err := l.js.Stream(ctx, l.name)
	if err == nil {
		text, _ := json.Marshal(rested)
		c := s.CachedInfo().Config
		was := c.Metadata
		c.Metadata = map[string]string{}
		maps.Copy(c.Metadata, was)
		c.Metadata[restedKey] = string(text)
		_, err = l.js.UpdateStream(ctx, c)
	}
	if err != nil {
		return fmt.Errorf("update the metadata of stream %s: %w", l.name, l.failure(err))
	}
	return nil
}

// restedOf reads the note. One that cannot be read is none.
func restedOf(metadata map[string]string) (rested map[string]msgid.Incarnation) {
	if json.Unmarshal([]byte(metadata[restedKey]), &rested) != nil {
		return nil
	}
	return rested
}
