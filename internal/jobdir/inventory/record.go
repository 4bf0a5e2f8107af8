package inventory

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
)

// A record is the content of the inventory's file: one line with the checksum, and then this as JSON.
type record struct {
	// Always is set if the server synced each message before it acknowledged it. Releases up to 0.4 write it.
	Always  bool               `json:"always,omitempty"`
	Streams map[string]*listed `json:"streams"`
}

// listed is what was synced of one stream.
type listed struct {
	Settings []byte `json:"settings"`
	// Last is the highest sequence number.
	Last   uint64          `json:"last"`
	Blocks map[int]extent  `json:"blocks,omitempty"`
	Tasks  map[string]need `json:"tasks,omitempty"` // of a log, by subject
}

// An extent is the part of a block that is listed.
type extent struct {
	Size int64  `json:"size"`
	End  []byte `json:"end"` // the checksum that it ends with; another shows that the server has compacted the block
}

// A need is what a restore of one task needs.
type need struct {
	Floor   uint64         `json:"floor,omitempty"` // see checkpoint.Floor
	Entries map[int]uint64 `json:"entries"`         // the last one in each block, from Floor on
}

func newListed(settings []byte) *listed {
	return &listed{Settings: settings, Blocks: map[int]extent{}, Tasks: map[string]need{}}
}

// clone returns a copy that shares no map.
func (l *listed) clone() *listed {
	c := newListed(l.Settings)
	c.Last = l.Last
	maps.Copy(c.Blocks, l.Blocks)
	for subject, n := range l.Tasks {
		c.Tasks[subject] = need{n.Floor, maps.Clone(n.Entries)}
	}
	return c
}

// add lists a message of a block.
func (l *listed) add(k Kind, block int, m message) {
	l.Last = max(l.Last, m.seq)
	if k != Log || m.removed {
		return
	}
	n, known := l.Tasks[string(m.subject)]
	if known && len(m.data) != checkpoint.FloorPrefix { // most messages; no text is built for them
		n.Entries[block] = m.seq
		return
	}
	task, _, isTask := natslog.TaskOf(string(m.subject))
	if !isTask {
		return
	}
	if !known {
		n.Entries = map[int]uint64{}
	}
	n.Entries[block] = m.seq
	n.Floor = max(n.Floor, uint64(checkpoint.Floor(task, m.data)))
	maps.DeleteFunc(n.Entries, func(_ int, seq uint64) bool { return seq < n.Floor })
	l.Tasks[string(m.subject)] = n
}

func (r record) encode() []byte {
	body, _ := json.Marshal(r) // it has no type that could fail
	return append(headerOf(body), body...)
}

// headerOf returns the first line of the file. A later version of the file begins with another, so
// this release takes it for none.
func headerOf(body []byte) []byte {
	return fmt.Appendf(nil, "askback inventory 1 %08x\n", crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
}

// readRecord returns the inventory of a directory. One that is missing or damaged lists nothing.
func readRecord(dir string) (record, error) {
	text, err := os.ReadFile(filepath.Join(dir, inventoryFile))
	if err != nil {
		return record{}, unlessMissing(err)
	}
	_, body, _ := bytes.Cut(text, []byte("\n"))
	var r record
	if !bytes.HasPrefix(text, headerOf(body)) || json.Unmarshal(body, &r) != nil {
		return record{}, nil
	}
	return r, nil
}
