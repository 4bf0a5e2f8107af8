package kafka

import (
	"encoding/json"
	"fmt"
	"strings"
)

// copyMark precedes the ledger in the position of a mirror.
const copyMark = "\nmirror "

// noHolder is stored in the place of an empty Holder.
const noHolder = "-"

// A ledger is what a mirror stores with each position. Release 0.3 stored only Holder and Count.
type ledger struct {
	Holder string `json:"-"` // the name and the id of the topic that has had a Begin
	Count  int64  `json:"-"` // of the keys that the mirror has in that topic

	Step   string `json:"step"`
	Serial int64  `json:"serial,omitempty"` // of the last Write; 0 if it is unknown
	// Asks is not 0 while the mirror is in doubt. It then passes over all writes, and waits for the whole table.
	Asks uint64 `json:"asks,omitempty"`
	// Renews tells that it asks only since Form is not the program's. The rows are right, so it takes writes meanwhile.
	Renews bool `json:"renews,omitempty"`
	// Form stands for the type and the format in which the topic has all rows; 0 if they are unknown.
	Form uint32 `json:"form,omitempty"`
	// Sweeps tells that the open round is compared with keys that only the task's memory has.
	Sweeps bool `json:"sweeps,omitempty"`
	// Repeats tells that the open round is the whole table, which the topic has already.
	Repeats bool `json:"repeats,omitempty"`
}

// parseLedger divides what a mirror has stored. The ledger is zero if there is none.
func parseLedger(stored string) (position string, l ledger) {
	position, note, _ := strings.Cut(stored, copyMark)
	head, rest, has := strings.Cut(note, " {")
	_, err := fmt.Sscan(head, &l.Holder, &l.Count)
	if err == nil && has {
		err = json.Unmarshal([]byte("{"+rest), &l)
	}
	if err != nil {
		return position, ledger{}
	}
	return position, l
}

// after returns what is stored for a position.
func (l ledger) after(position string) string {
	if l.Holder == "" && l.Asks == 0 {
		return position
	}
	if l.Holder == "" {
		l.Holder = noHolder
	}
	rest, _ := json.Marshal(l) // it has only plain fields
	return fmt.Sprintf("%s%s%s %d %s", position, copyMark, l.Holder, l.Count, rest)
}
