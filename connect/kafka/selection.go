package kafka

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"

	"github.com/askback/askback/internal/connector/source"
)

// A selection is the topics that a source reads. Each task stores that of its last listing. So it can tell a topic
// that a deploy has added, which begins at its earliest record, from a new partition that has lost its first records.
type selection struct {
	Topics  []string       `json:"topics,omitempty"`
	Except  []string       `json:"except,omitempty"`
	Pattern *regexp.Regexp `json:"pattern,omitempty"`
}

// selections has several after a rescaling, and none before the first listing.
type selections []selection

// selectionsOf returns those that precede a call of List.
func selectionsOf(ctx context.Context) (all selections) {
	notes := source.NotesOf(ctx)
	for _, note := range append([]string{notes.Own}, notes.Inherited...) {
		var s selection
		if json.Unmarshal([]byte(note), &s) == nil {
			all = append(all, s)
		}
	}
	return all
}

func (all selections) has(topic string) bool {
	return slices.ContainsFunc(all, func(s selection) bool {
		was := settings{topics: s.Topics, except: s.Except, pattern: s.Pattern}
		return was.wants(topic)
	})
}

// noteSelection stores the source's own selection with a listing.
func (c *consumer) noteSelection(ctx context.Context) {
	if c.lenient || c.bounded { // a bounded source finds no further partition
		return
	}
	text, _ := json.Marshal(selection{c.topics, c.except, c.pattern}) // it has no errors
	notes := source.NotesOf(ctx)
	notes.Own, notes.Inherited = string(text), nil
}
