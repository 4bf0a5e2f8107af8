package follow

import (
	"fmt"
	"slices"
	"strings"
)

// PostgreSQL refuses UPDATE and DELETE on a published table whose rows lack an identity, or whose identity has a
// column that is not published. No line of SQL that is printed here may lead to that, even if a script goes on
// after a line that has failed. What is not known to be safe is printed as a comment.

// lacks are lines of SQL.
type lacks []string

func (l *lacks) need(has bool, format string, args ...any) bool {
	if line := fmt.Sprintf(format, args...); !has && !slices.Contains(*l, line) {
		*l = append(*l, line)
	}
	return has
}

// An advice collects what a database lacks.
type advice struct {
	lacks
	*Config
	server      *server
	unpublished []string // the tables that may be added to the publication
	own         []uint32 // the tables and partitions that may have their updates published
	generated   bool     // the publication must have generated columns
	identifies  bool     // a line sets a replica identity
}

// script returns the lines. Those from a number on are about tables. Setting an identity takes a stronger lock than
// publishing does, and may fail alone, so these lines are then one transaction.
func (a *advice) script(tables int) string {
	lines := a.lacks
	if a.identifies {
		lines = slices.Concat(lines[:tables], lacks{"BEGIN;"}, lines[tables:], lacks{"COMMIT;"})
	}
	return strings.Join(lines, "\n")
}

// check notes what a table lacks.
func (a *advice) check(t *source) {
	s, publication := a.server, quote(a.Publication)
	copies := !t.Stream || !a.NoCopy
	keyed := a.checkKey(t, copies)
	a.need(t.Usable || !copies, "GRANT USAGE ON SCHEMA %s TO %s;", t.Schema, s.Role)
	a.need(!t.Secured || !copies,
		"ALTER ROLE %s BYPASSRLS; -- row-level security would hide rows of %s from the copy", s.Role, t.Name)
	// Else the copy would sort a citext by its own order, and go on from a chunk by that of text.
	a.need(t.Unseen == "" || !copies, "GRANT USAGE ON SCHEMA %[1]s TO %[2]s; ALTER ROLE %[2]s SET search_path = "+
		"%[3]s, %[1]s; -- to compare keys; also in the connection string, if it has a search_path",
		t.Unseen, s.Role, s.Path)
	a.need(t.Published || !t.Partition || !s.ViaRoot,
		"-- %s is a partition. If the publication has a table above it, follow that one instead.", t.Name)
	a.need(t.Kind == "r" || s.ViaRoot || s.Publication == 0,
		"ALTER PUBLICATION %s SET (publish_via_partition_root = true);", publication)
	keyed = keyed && a.checkIdentities(t)
	for _, p := range t.Parts {
		a.need(p.Kind != "f", "-- Partition %s is a foreign table, whose changes are in no log: detach it.", p.Name)
		a.need(p.Logged || !keyed, "ALTER TABLE %s SET LOGGED;", p.Name)
	}
	whole := a.checkColumns(t, copies) && !t.Filtered
	if !keyed {
		return
	}
	stored := slices.ContainsFunc(t.readColumns(), func(c column) bool { return c.Generated == "s" })
	if stored && !whole && s.major() >= 18 { // the list of columns that goes may be all that publishes it
		a.needGenerated()
	}
	a.need(whole || !t.Published, "ALTER PUBLICATION %[1]s DROP TABLE %[2]s; ALTER PUBLICATION %[1]s ADD TABLE "+
		"%[2]s; -- without a row filter or a list of columns", publication, t.Name)
	in := t.Published || t.Listed || t.Covered
	if t.Kind == "p" && !t.Primary {
		a.need(in, "-- A new partition of %s does not inherit its replica identity, and could not be updated. If you "+
			"set that for each one, add the table to publication %s, with publish_via_partition_root.",
			t.Name, publication)
		return
	}
	for _, p := range t.Parts {
		listedInPart := whole && t.Shared && p.Identity == "f" // a list of columns is less than that identity
		if !listedInPart {
			a.own = append(a.own, p.OID)
		}
	}
	if !in && !slices.Contains(a.unpublished, t.Name) {
		a.unpublished = append(a.unpublished, t.Name)
	}
}

// checkKey reports whether the table has a key that the source can use, or needs none.
func (a *advice) checkKey(t *source, copies bool) bool {
	keyed := a.need(len(t.Key) > 0 || !copies, "ALTER TABLE %s ADD PRIMARY KEY (...); -- name its columns", t.Name)
	immediate := a.need(!t.Deferrable,
		"-- The primary key of %s is deferrable, so two rows can have one key: replace it by one that is not.", t.Name)
	alone := a.need(t.Kind == "p" || len(t.Parts) == 1,
		"-- Other tables inherit from %s, which the source cannot follow: use partitions.", t.Name)
	return keyed && immediate && alone
}

// checkIdentities reports whether the SQL so far gives all rows of the table an identity that can be published.
func (a *advice) checkIdentities(t *source) bool {
	// The old rows of a stream are decoded by the identity of the root. A table needs only their keys.
	full := t.Stream && t.Identity == "f" || len(t.Key) == 0
	safe := true
	for _, p := range t.Parts {
		if p.Kind == "f" {
			continue
		}
		byKey := p.Identity != "f" && slices.Equal(p.Key, slices.Sorted(slices.Values(t.Key)))
		fits := p.Identity == "f" && (full || !t.Stream) || byKey && !full
		want := "DEFAULT"
		if full {
			want = "FULL"
		}
		isFull := p.Identity == "f" && fits || full
		switch {
		case a.server.major() >= 18 && isFull && p.Virtual:
			safe = a.need(false, "-- Table %s has a virtual column, so it cannot be published with REPLICA IDENTITY "+
				"FULL: give it a primary key, and REPLICA IDENTITY DEFAULT.", p.Name)
			continue
		case a.server.major() >= 18 && isFull && p.Stored:
			a.needGenerated()
		}
		switch {
		case fits:
		case t.Identity == "i" && !t.Primary:
			safe = a.need(false, "-- Give partition %s the replica identity of %s, by its own index.", p.Name, t.Name)
		case t.Shared || full && p.Stored && a.server.major() >= 18:
			safe = a.need(false, "-- Table %s needs REPLICA IDENTITY %s. Check first that the row filters, columns "+
				"and generated columns of all its publications allow that.", p.Name, want)
		default:
			a.need(false, "ALTER TABLE %s REPLICA IDENTITY %s;", p.Name, want)
			a.identifies = true
		}
	}
	return safe
}

func (a *advice) needGenerated() {
	a.generated = true
	a.need(a.server.Generated || a.server.Publication == 0,
		"ALTER PUBLICATION %s SET (publish_generated_columns = stored);", quote(a.Publication))
}

// checkColumns reports whether no list of the publication leaves out a column that is read.
func (a *advice) checkColumns(t *source, copies bool) (whole bool) {
	whole = true
	for i, name := range t.read {
		c := t.column(name)
		if c.Name == "" {
			a.need(false, "-- Table %s has no column %q for field %s of %v: add it, or give the field a tag "+
				"`db:\"name\"` or `db:\"-\"`.", t.Name, name, t.Fields[i].Name, t.Type)
			continue
		}
		a.need(c.Readable || !copies, "GRANT SELECT ON %s TO %s;", t.Name, a.server.Role)
		switch {
		case c.Generated == "v" || c.Generated == "s" && a.server.major() < 18:
			a.need(false, "-- Column %q of %s is generated, and the log does not have it: leave it out of %v and of "+
				"the primary key. PostgreSQL 18 can publish stored ones.", name, t.Name, t.Type)
		case c.Generated == "s" && !c.Sent && !a.server.Generated:
			a.needGenerated()
		default:
			whole = whole && c.Sent
		}
	}
	return whole
}

// checkPublication comes last, when the tables have their keys.
func (a *advice) checkPublication() {
	s, name, tables := a.server, quote(a.Publication), strings.Join(a.unpublished, ", ")
	if s.Publication == 0 {
		options := "publish_via_partition_root = true"
		if a.generated {
			options += ", publish_generated_columns = stored"
		}
		a.need(tables == "", "CREATE PUBLICATION %s FOR TABLE %s WITH (%s);", name, tables, options)
		return
	}
	others := s.Wide || slices.ContainsFunc(s.Tables, func(oid uint32) bool { return !slices.Contains(a.own, oid) })
	if others {
		a.need(s.Publishes, "-- Publication %s leaves out some kinds of changes, and may have tables that cannot "+
			"publish them: set FollowConfig.Publication to a new name.", name)
	} else {
		a.need(s.Publishes, "ALTER PUBLICATION %s SET (publish = 'insert, update, delete, truncate');", name)
	}
	a.need(tables == "", "ALTER PUBLICATION %s ADD TABLE %s;", name, tables)
}
