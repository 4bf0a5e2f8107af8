package checkpoint

import "github.com/askback/askback/msgid"

// FloorPrefix is how many bytes of an entry Floor reads.
const FloorPrefix = overhead + commitSize

// Floor returns the position from which a restore needs all entries of alias, if the entry commits a
// full snapshot; else 0. No purge passes the highest floor in a log.
func Floor(alias msgid.Alias, entry []byte) Pos {
	if len(entry) != FloorPrefix {
		return 0
	}
	r, err := parseRecord(seedOf(alias), entry)
	if err != nil || r.kind != kindCommit {
		return 0
	}
	c, ok := parseCommit(r.body)
	if !ok || !c.full {
		return 0
	}
	return r.keep
}
