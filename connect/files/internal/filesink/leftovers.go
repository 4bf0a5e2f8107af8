package filesink

import (
	"slices"
	"time"
)

// The sweep at the start of a task misses some staged files. A predecessor that was only paused makes one later. An
// earlier job, or a log that a restore has given up, may have had higher incarnations, whose files look like those of
// a successor. But a successor stages nothing before it has fenced this task. So a file that was listed before a
// snapshot is no successor's if that snapshot becomes durable, and its Commit removes the file.

// leftoversEvery spaces the listings, since the directory may have many parts.
const leftoversEvery = time.Minute

// findLeftovers notes the staged files of the task's cells that the snapshot which is being taken does not need.
func (o *output) findLeftovers() {
	if !o.ended && !o.Settling() && time.Since(o.listedAt) < leftoversEvery {
		return
	}
	entries, err := o.listBelow(func(string) bool { return false })
	if err != nil { // the next snapshot tries again
		return
	}
	o.leftovers, o.listedAt = nil, time.Now()
	needed := slices.Concat(o.earlier, o.segments(), o.state.Closed)
	for _, name := range entries {
		cell, ok := o.cellOf(name)
		if !ok || !o.Has(cell) || among(needed, name) || slices.Contains(o.state.Spared, name) {
			continue
		}
		part, _, staged := o.namesFor(cell).parseStaged(name)
		unpublished := part >= o.state.Part-len(o.state.Closed)
		if staged && !(o.isClaim(name, part) && unpublished) { // another job may be publishing that part
			o.leftovers = append(o.leftovers, name)
		}
	}
}
