package follow

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A server is what the source needs to know beside its tables.
type server struct {
	Version                   int
	Level, Role, System, Path string
	Synchronous               string // its standbys
	Standby, Replicates       bool
	End                       lsn
	Publication               uint32 // 0: there is none
	Publishes, ViaRoot, Room  bool
}

const serverQuery = `SELECT current_setting('server_version_num')::int AS version, current_setting('wal_level') AS level, current_setting('search_path') AS path, quote_ident(current_user) AS role,
	(SELECT system_identifier::text FROM pg_control_system()) AS system, pg_is_in_recovery() AS standby, current_setting('synchronous_standby_names') AS synchronous,
	(SELECT rolsuper OR rolreplication OR EXISTS (SELECT FROM pg_roles g WHERE g.rolname = 'rds_replication' AND pg_has_role(g.oid, 'member'))
		FROM pg_roles WHERE rolname = current_user) AS replicates,
	CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_flush_lsn() - '0/0' END AS end,
	p.oid::bigint AS publication, pubinsert AND pubupdate AND pubdelete AND pubtruncate AS publishes, pubviaroot AS viaroot,
	(SELECT count(*) FROM pg_replication_slots) < current_setting('max_replication_slots')::int AS room
FROM (SELECT) one LEFT JOIN pg_publication p ON pubname = $1`

// A relation is a table as the catalog has it.
type relation struct {
	OID, File             uint32
	Name, Schema          string // as SQL
	Kind, Identity        string
	Usable, Secured       bool
	Deferrable, Partition bool
	Unseen                string // a schema with the operators of its key that is not in the search_path
	Published, Filtered   bool
	Membership            string // differs when the table has left the publication and come back
	Listed                bool   // the publication names it
	Key                   []string
	Columns               []column
	Parts                 []part // the table, and all below it
	Types, TypeRelations  []uint32
}

type column struct {
	Name, Type, Version       string
	Inner                     string // the labels and attributes of its types
	Cast                      string // what it needs to be compared with a parameter
	Number                    int
	Base                      uint32 // below all domains; of an array that of its elements
	Array, Textual            bool
	Generated, Readable, Sent bool
}

type part struct {
	OID, File                    uint32
	Name, Kind, Identity, Attach string
	Logged                       bool
}

// relationQuery describes table $1 in publication $2. An identity by the primary key's index counts as the default.
const relationQuery = `WITH RECURSIVE root AS (SELECT * FROM pg_class WHERE oid = to_regclass($1)),
tree (id, attach) AS (SELECT oid, '' FROM root UNION ALL SELECT inhrelid, i.xmin::text FROM tree JOIN pg_inherits i ON inhparent = id),
above (id) AS (SELECT oid FROM root UNION SELECT inhparent FROM above JOIN pg_inherits ON inhrelid = id),
parts AS (SELECT c.oid::bigint, relfilenode::bigint AS file, c.oid::regclass::text AS name, relkind AS kind, attach, relpersistence = 'p' AS logged,
	CASE WHEN relreplident = 'i' AND EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND indisreplident) THEN 'd' ELSE relreplident::text END AS identity
	FROM tree JOIN pg_class c ON c.oid = id),
attributes AS (SELECT a.xmin::text AS version, a.* FROM pg_attribute a JOIN root ON attrelid = root.oid WHERE attnum > 0 AND NOT attisdropped),
types (number, id, list, nested) AS (SELECT attnum, atttypid, false, false FROM attributes UNION
	SELECT number, below, list OR typcategory = 'A' AND typtype <> 'd', nested OR typtype = 'c' FROM types JOIN pg_type t ON t.oid = id,
	LATERAL (SELECT typbasetype WHERE typtype = 'd' UNION ALL SELECT typelem WHERE typtype <> 'd' AND typcategory = 'A'
		UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0) b (below)),
sent AS (SELECT t.* FROM pg_publication_tables t, root WHERE pubname = $2 AND tablename = relname AND schemaname = (SELECT nspname FROM pg_namespace WHERE oid = relnamespace)),
publication AS (SELECT oid, xmin FROM pg_publication WHERE pubname = $2)
SELECT root.oid::bigint, relfilenode::bigint AS file, root.oid::regclass::text AS name, relnamespace::regnamespace::text AS schema, relkind AS kind,
	(SELECT identity FROM parts WHERE oid = root.oid::bigint), has_schema_privilege(relnamespace, 'USAGE') AS usable, row_security_active(root.oid) AS secured,
	NOT indimmediate AS deferrable, EXISTS (SELECT FROM sent) AS published, EXISTS (SELECT FROM sent WHERE rowfilter IS NOT NULL) AS filtered,
	(SELECT concat_ws(' ', p.xmin, (SELECT sum(oid::bigint) FROM pg_publication_rel WHERE prpubid = p.oid AND prrelid IN (TABLE above)),
		(SELECT sum(xmin::text::bigint) FROM pg_inherits WHERE inhrelid IN (TABLE above)),
		(SELECT sum(n.oid::bigint + d.xmin::text::bigint) FROM pg_publication_namespace n JOIN pg_depend d ON refobjid = pnnspid
			WHERE pnpubid = p.oid AND classid = 'pg_class'::regclass AND objid IN (TABLE above))) FROM publication p) AS membership,
	relispartition AS partition, (SELECT min(opcnamespace::regnamespace::text) FROM pg_opclass WHERE oid = ANY (indclass) AND NOT pg_opclass_is_visible(oid)) AS unseen,
	EXISTS (SELECT FROM pg_publication_rel, publication p WHERE prpubid = p.oid AND prrelid = root.oid) AS listed,
	ARRAY(SELECT attname FROM unnest(indkey) WITH ORDINALITY k (number, place) JOIN attributes ON attnum = number WHERE place <= indnkeyatts ORDER BY place) AS key,
	(SELECT json_agg(c) FROM (SELECT attname AS name, concat_ws(' ', atttypid, atttypmod, attcollation) AS type, version, attnum AS number, id::bigint AS base, list AS array,
		typcategory = 'S' AS textual, attgenerated <> '' AS generated, has_column_privilege(root.oid, attnum, 'SELECT') AS readable,
		CASE WHEN NOT list AND (typtype = 'c' OR typtype = 'e' AND id <> atttypid) THEN '::' || id::regtype END AS cast,
		EXISTS (SELECT FROM sent WHERE attname = ANY (attnames)) AS sent,
		(SELECT string_agg(word, ' ' ORDER BY word) FROM types u JOIN pg_type y ON y.oid = u.id, LATERAL (SELECT concat(e.oid, enumlabel) FROM pg_enum e WHERE enumtypid = u.id
			UNION ALL SELECT concat(f.attnum, ':', f.atttypid) FROM pg_attribute f WHERE f.attrelid = y.typrelid) w (word) WHERE u.number = attributes.attnum) AS inner
		FROM attributes JOIN types ON number = attnum AND NOT nested JOIN pg_type t ON t.oid = id WHERE typtype <> 'd' AND (typcategory <> 'A' OR typelem = 0)) c) AS columns,
	(SELECT json_agg(parts ORDER BY oid) FROM parts) AS parts,
	ARRAY(SELECT id::bigint FROM types JOIN pg_type t ON t.oid = id WHERE typtype = 'e') AS types,
	ARRAY(SELECT typrelid::bigint FROM types JOIN pg_type t ON t.oid = id WHERE typtype = 'c') AS typerelations
FROM root LEFT JOIN pg_index ON indrelid = root.oid AND indisprimary`

// probeQuery has another result whenever relationQuery may have, and is cheap. Its lists are of
// tables with their partitions, of relations with columns that count, and of enums. Last come the tables that the names mean now.
const probeQuery = `SELECT concat_ws(' ', (SELECT sum(xmin::text::bigint) FROM pg_class WHERE oid = ANY ('%[1]s')),
	(SELECT sum(xmin::text::bigint) FROM pg_inherits WHERE inhparent = ANY ('%[1]s')),
	(SELECT sum(xmin::text::bigint) FROM pg_attribute WHERE attrelid = ANY ('%[2]s') AND attnum > 0),
	(SELECT sum(indexrelid::bigint) FROM pg_index WHERE indrelid = ANY ('%[2]s') AND indisprimary),
	(SELECT sum(xmin::text::bigint) FROM pg_enum WHERE enumtypid = ANY ('%[3]s')),
	(SELECT sum(xmin::text::bigint) FROM pg_publication), (SELECT sum(oid::bigint) FROM pg_publication_namespace),
	(SELECT sum(oid::bigint) FROM pg_publication_rel)%[4]s)`

func probeFor(tables []*source) string {
	var lists [3][]string
	var names string
	add := func(list int, oids ...uint32) {
		for _, oid := range oids {
			lists[list] = append(lists[list], strconv.Itoa(int(oid)))
		}
	}
	for _, t := range tables {
		for _, p := range t.Parts {
			add(0, p.OID)
		}
		add(1, append(t.TypeRelations, t.OID)...)
		add(2, t.Types...)
		names += ", to_regclass(" + literal(t.Table) + ")::oid"
	}
	text := func(list int) string { return "{" + strings.Join(lists[list], ",") + "}" }
	return fmt.Sprintf(probeQuery, text(0), text(1), text(2), names)
}

// A source is a target together with its table.
type source struct {
	*Target
	relation
	index    int
	read     []string // the columns of its fields, and then the rest of the key
	keys     []int    // where read has the key
	decoders []decoder
	rows     slab
}

// describe reads the catalog. Its error lists all that the database lacks.
func (r *reader) describe(ctx context.Context) (tables []*source, err error) {
	r.server = server{}
	if err := r.db.get(ctx, &r.server, serverQuery, r.Publication); err != nil {
		return nil, err
	}
	s, l := &r.server, new(lacks)
	switch {
	case s.Version < 150000:
		return nil, refuse("the server has version %d: the source needs PostgreSQL 15 or later", s.Version/10000)
	case s.Standby:
		return nil, fmt.Errorf("the server is a standby: promote it, or connect to the primary")
	}
	l.need(s.Level == "logical", "ALTER SYSTEM SET wal_level = logical; -- and restart the server")
	l.need(s.Replicates, "ALTER ROLE %s REPLICATION;", s.Role)
	l.need(s.Room || r.at.Plan != nil, "-- All replication slots are taken: drop one, or raise max_replication_slots and restart the server.")
	var unpublished []string
	for i := range r.Targets {
		t := &source{Target: &r.Targets[i], index: i, rows: slab{of: r.Targets[i].Type}}
		if err := r.db.get(ctx, &t.relation, relationQuery, t.Table, r.Publication); sqlState(err) == "42501" {
			l.need(false, "GRANT USAGE ON SCHEMA %s TO %s;", t.Table[:max(0, strings.LastIndex(t.Table, `"."`)+1)], s.Role)
			continue
		} else if err != nil {
			return nil, err
		}
		t.respell()
		if !l.need(t.Kind == "r" || t.Kind == "p", "-- There is no table %s: create it, or correct its name.", t.Table) {
			continue
		}
		if keyed := t.check(l, r.Config, s); keyed && !t.Published && !slices.Contains(unpublished, t.Name) && (t.Kind == "r" || s.ViaRoot || !t.Listed) {
			unpublished = append(unpublished, t.Name)
		}
		tables = append(tables, t)
	}
	// These come last: to publish a table without a key breaks its updates.
	name, names := quote(r.Publication), strings.Join(unpublished, ", ")
	if s.Publication == 0 {
		l.need(names == "", "CREATE PUBLICATION %s FOR TABLE %s WITH (publish_via_partition_root = true);", name, names)
	} else {
		l.need(s.Publishes, "ALTER PUBLICATION %s SET (publish = 'insert, update, delete, truncate'); -- all its tables need a primary key then", name)
		l.need(names == "", "ALTER PUBLICATION %s ADD TABLE %s;", name, names)
	}
	if len(*l) > 0 {
		return nil, refuse("the database is not ready to be followed. Have an administrator do this, and start again:\n%s", strings.Join(*l, "\n"))
	}
	return tables, nil
}

// lacks are lines of SQL.
type lacks []string

func (l *lacks) need(has bool, format string, args ...any) bool {
	if line := fmt.Sprintf(format, args...); !has && !slices.Contains(*l, line) {
		*l = append(*l, line)
	}
	return has
}

// check notes what the table lacks, and finds its columns and their decoders. It reports whether
// the SQL so far gives all its rows an identity.
func (t *source) check(l *lacks, c *Config, s *server) (keyed bool) {
	copies, publication := !t.Stream || !c.NoCopy, quote(c.Publication)
	keyed = l.need(len(t.Key) > 0 || !copies, "ALTER TABLE %s ADD PRIMARY KEY (...); -- name its columns", t.Name)
	keyed = l.need(!t.Deferrable, "-- The primary key of %s is deferrable, so two rows can have one key: replace it by one that is not.", t.Name) && keyed
	l.need(t.Usable || !copies, "GRANT USAGE ON SCHEMA %s TO %s;", t.Schema, s.Role)
	l.need(!t.Secured || !copies, "ALTER ROLE %s BYPASSRLS; -- row-level security would hide rows of %s from the copy", s.Role, t.Name)
	keyed = l.need(t.Kind == "p" || len(t.Parts) == 1, "-- Other tables inherit from %s, which the source cannot follow: use partitions.", t.Name) && keyed
	// Else the copy would sort a citext by its own order, and go on from a chunk by that of text.
	l.need(t.Unseen == "" || !copies, "GRANT USAGE ON SCHEMA %[1]s TO %[2]s; ALTER ROLE %[2]s SET search_path = %[3]s, %[1]s; -- to compare keys; also in the connection string, if it has a search_path",
		t.Unseen, s.Role, s.Path)
	l.need(t.Published || !t.Partition || !s.ViaRoot, "-- %s is a partition. If the publication has a table above it, follow that one instead.", t.Name)
	l.need(t.Kind == "r" || s.ViaRoot || s.Publication == 0, "ALTER PUBLICATION %s SET (publish_via_partition_root = true);", publication)
	identity := "DEFAULT"
	if t.Identity == "f" || len(t.Key) == 0 && !copies {
		identity = "FULL"
	}
	for _, p := range t.Parts {
		l.need(p.Kind != "f", "-- Partition %s is a foreign table, whose changes are in no log: detach it.", p.Name)
		l.need(p.Logged, "ALTER TABLE %s SET LOGGED;", p.Name)
		l.need(p.Identity == strings.ToLower(identity[:1]) || p.Kind == "f", "ALTER TABLE %s REPLICA IDENTITY %s;", p.Name, identity)
	}
	for _, f := range t.Fields {
		t.read = append(t.read, f.Column)
	}
	for _, key := range t.Key {
		if !slices.Contains(t.read, key) {
			t.read = append(t.read, key)
		}
		t.keys = append(t.keys, slices.Index(t.read, key))
	}
	whole := !t.Filtered
	for i, name := range t.read {
		col := t.column(name)
		if col.Name == "" {
			l.need(false, "-- Table %s has no column %q for field %s of %v: add it, or give the field a tag `db:\"name\"` or `db:\"-\"`.", t.Name, name, t.Fields[i].Name, t.Type)
			continue
		}
		l.need(!col.Generated, "-- Column %q of %s is generated, and the log does not have it: leave it out of %v and of the primary key.", name, t.Name, t.Type)
		l.need(col.Readable || !copies, "GRANT SELECT ON %s TO %s;", t.Name, s.Role)
		if whole = whole && (col.Sent || col.Generated); i < len(t.Fields) {
			t.decoders = append(t.decoders, newDecoder(t.Fields[i].Type, col))
		}
	}
	l.need(whole || !t.Published, "ALTER PUBLICATION %[1]s DROP TABLE %[2]s; ALTER PUBLICATION %[1]s ADD TABLE %[2]s; -- without a row filter or a list of columns", publication, t.Name)
	return keyed
}

func (t *relation) column(name string) column {
	if i := slices.IndexFunc(t.Columns, func(c column) bool { return c.Name == name }); i >= 0 {
		return t.Columns[i]
	}
	return column{}
}

// mark returns what the rows of the table depend on, beside its log. For a stream that is only whether the log has gaps.
func (t *source) mark() mark {
	shape, versions := []any{t.OID, t.Membership}, []any{}
	if t.Stream {
		for _, name := range t.Key {
			versions = append(versions, t.column(name).Number, t.column(name).Type)
		}
		return mark{Step: t.id(), Shape: checksum(shape...), Columns: checksum(versions...)}
	}
	shape = append(shape, t.Key)
	for _, name := range slices.Sorted(slices.Values(t.read)) {
		c := t.column(name)
		shape, versions = append(shape, name, c.Number, c.Type, c.Inner), append(versions, c.Version)
	}
	for _, f := range t.Fields {
		shape = append(shape, f.Column, f.Name, typeText(f.Type, 0))
	}
	// The log does not tell of a truncated partition, nor of a time in which a table was unlogged.
	// A table that its publication names cannot be that.
	if t.Kind == "p" || !t.Listed {
		for _, p := range t.Parts {
			shape = append(shape, p.OID, p.File, p.Attach)
		}
	}
	return mark{Step: t.id(), Shape: checksum(shape...), Columns: checksum(versions...), File: t.File}
}
