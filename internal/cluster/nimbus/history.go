package nimbus

import (
	"time"

	"github.com/askback/askback/internal/cluster/history"
)

// maxHistories bounds the topologies with a history, and so its memory to 40 MiB. Further ones get theirs when others
// are killed.
const maxHistories = 128

// sample adds a sample to the history of each topology, and forgets the histories of those that are gone.
func (t *term) sample(now time.Time) {
	topologies := t.Core.List(now).Topologies
	kept := map[string]*history.Recorder{}
	for i := range topologies {
		name := topologies[i].Name
		if t.histories[name] != nil {
			kept[name] = t.histories[name]
		}
	}
	t.histories = kept
	for i := range topologies {
		name := topologies[i].Name
		if kept[name] == nil && len(kept) < maxHistories {
			kept[name] = &history.Recorder{}
		}
		if kept[name] == nil {
			continue
		}
		d, err := t.Core.Describe(now, name)
		if err == nil {
			kept[name].Add(now, d)
		}
	}
}
