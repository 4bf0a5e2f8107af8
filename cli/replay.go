package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/askback/askback"
)

// A replayResult is what --replay prints with --json.
type replayResult struct {
	Task     string `json:"task"`
	From     uint64 `json:"from"`
	Recorded uint64 `json:"recorded"`
	To       uint64 `json:"to"`
}

// replay executes a task again.
func (p *Program) replay(ctx context.Context, l *line, out io.Writer) error {
	t, options, err := p.build(l, l.options())
	if err != nil {
		return err
	}
	r, err := askback.Replay(ctx, t, l.replay, options...)
	switch {
	case err != nil:
		return err
	case l.json:
		return json.NewEncoder(out).Encode(replayResult{l.replay, r.From, r.Recorded, r.To})
	}
	text := fmt.Sprintf("%s has repeated its work from item %d to item %d", l.replay, r.From+1, r.To)
	if r.Recorded < r.To {
		text += fmt.Sprintf("; the log does not have its order after item %d, so from there on it is only a possible one", r.Recorded)
	}
	_, err = fmt.Fprintln(out, text)
	return err
}
