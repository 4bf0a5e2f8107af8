package follow

import (
	"slices"

	"github.com/jackc/pglogrepl"
)

// A migration may have been taken back before the source sees the catalog. The log still has the rows of its time.

// An origin is the transaction that has last written a row of the catalog.
type origin struct {
	XID uint32
	Age int32
}

// recentAge is an age below which the IDs of transactions can be compared, although they wrap around.
const recentAge = 1 << 30

// precedes reports whether the row is older than a transaction of the log.
func (o origin) precedes(xid uint32) bool {
	return uint32(o.Age) >= recentAge || o.XID-xid >= recentAge
}

// A premise is a row of the catalog that must be older than a change, if that is to mean what it seems to.
type premise struct {
	origin
	otherwise string
}

// premises returns those of the changes that follow a description of the table.
func (t *source) premises(rel *pglogrepl.RelationMessage, version int) (all []premise) {
	if rel.ReplicaIdentity == 'f' || len(identityOf(rel)) > len(t.Key) {
		all = append(all, premise{t.KeyOrigin, "its log is older than its key, so rows may have shared a key"})
	}
	for _, c := range t.readColumns() {
		place := t.placeOf(c, version)
		if place >= len(rel.Columns) || rel.Columns[place].Name != c.Name {
			all = append(all, premise{c.origin, "in its log the name " + quote(c.Name) + " may mean another column"})
		}
	}
	return all
}

// placeOf returns where the log has a column today, on a server of a major version.
func (t *source) placeOf(c column, version int) (place int) {
	for _, other := range t.Columns {
		sent := other.Sent && (other.Generated == "" || version >= 18)
		if sent && other.Number < c.Number {
			place++
		}
	}
	return place
}

// identityOf returns the columns that the old rows of a table's changes have.
func identityOf(rel *pglogrepl.RelationMessage) (names []string) {
	for _, c := range rel.Columns {
		if c.Flags&1 != 0 {
			names = append(names, c.Name)
		}
	}
	return names
}

// missesKey reports whether the identity of a partition leaves out a column of the key. Without any identity the
// server allows only inserts.
func (t *source) missesKey(identity []string) bool {
	lacks := func(name string) bool { return !slices.Contains(identity, name) }
	return len(identity) > 0 && slices.ContainsFunc(t.Key, lacks)
}
