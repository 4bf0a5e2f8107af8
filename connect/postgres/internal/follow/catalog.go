package follow

import (
	"cmp"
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
	Monetary                  string // lc_monetary
	Standby, Replicates       bool
	End                       lsn
	Next                      uint64 // see nextID
	Publication               uint32 // 0: there is none
	Publishes, ViaRoot, Room  bool
	Database                  uint32
	Generated                 bool     // the publication has generated columns
	Wide                      bool     // it has all tables, or those of a schema
	Tables                    []uint32 // those that it names
}

func (s *server) major() int { return s.Version / 10000 }

// logEnd is the place up to which the server can send its log.
const logEnd = "CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END"

// nextID is an id, with its epoch, from which on no transaction has ended.
const nextID = "pg_snapshot_xmax(pg_current_snapshot())::text::bigint"

const serverQuery = `SELECT current_setting('server_version_num')::int AS version, current_setting('wal_level') AS level, current_setting('search_path') AS path, quote_ident(current_user) AS role,
	(SELECT system_identifier::text FROM pg_control_system()) AS system, pg_is_in_recovery() AS standby, current_setting('synchronous_standby_names') AS synchronous,
	(SELECT rolsuper OR rolreplication OR EXISTS (SELECT FROM pg_roles g WHERE g.rolname = 'rds_replication' AND pg_has_role(g.oid, 'member'))
		FROM pg_roles WHERE rolname = current_user) AS replicates,
	` + logEnd + ` - '0/0' AS end, ` + nextID + ` AS next,
	set_config('lc_monetary', current_setting('lc_monetary'), false) AS monetary, -- it stays so in this session
	p.oid::bigint AS publication, pubinsert AND pubupdate AND pubdelete AND pubtruncate AS publishes, pubviaroot AS viaroot,
	(SELECT oid::bigint FROM pg_database WHERE datname = current_database()) AS database,
	to_jsonb(p) ->> 'pubgencols' = 's' AS generated,
	puballtables OR EXISTS (SELECT FROM pg_publication_namespace WHERE pnpubid = p.oid) AS wide,
	ARRAY(SELECT prrelid::bigint FROM pg_publication_rel WHERE prpubid = p.oid) AS tables,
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
	Membership            string   // differs when the table has left the publication and come back
	Listed                bool     // the publication names it
	Covered               bool     // the publication has all tables, or its schema
	Shared                bool     // some publication filters rows or columns of it, or of a table above or below
	Key                   []string // the columns of the index that is its replica identity, or else of its primary key
	Primary               bool     // they are those of the primary key
	KeyOrigin             origin   // of that index
	Columns               []column
	Parts                 []part // the table, and all below it
	Types, TypeRelations  []uint32
}

type column struct {
	Name, Type, Version string
	Inner               string // the labels and attributes of its types
	Monetary            string // lc_monetary, if its text depends on that
	Cast                string // what it needs to be compared with a parameter
	Number, Modifier    int
	Base                uint32 // below all domains; of an array that of its elements
	Array, Textual      bool
	Readable, Sent      bool
	Generated           string  // "s": stored, "v": virtual
	Declared, Collation uint32  // Declared is its own type
	Labels              []label // if Base is an enum
	origin

	lenient bool // its documents are not checked; see rules.Rules.RefusesRisks
}

type part struct {
	OID, File                    uint32
	Name, Kind, Identity, Attach string
	Logged                       bool
	Key                          []string // the columns of the index that identifies its rows in the log, by their names
	Stored, Virtual              bool     // it has such generated columns
	Age                          int32    // of Attach
	Written                      origin   // of its row in pg_class
	// It has never been truncated or rewritten, and is empty or has been a partition from its creation on.
	Harmless bool
}

// relationQuery describes table $1 in publication $2.
//
// A partition has been one from its creation on if it inherits a column whose row in the catalog was written
// by the same command as that of its ctid. Attaching and detaching write the rows of all columns anew.
//
// REINDEX CONCURRENTLY writes the rows of a key's index and constraint anew, but not that by which the constraint
// depends on the table.
const relationQuery = `WITH RECURSIVE root AS (SELECT * FROM pg_class WHERE oid = to_regclass($1)),
tree (id, attach, age) AS (SELECT oid, '', 0 FROM root
	UNION ALL SELECT inhrelid, i.xmin::text, age(i.xmin) FROM tree JOIN pg_inherits i ON inhparent = id),
above (id) AS (SELECT oid FROM root UNION SELECT inhparent FROM above JOIN pg_inherits ON inhrelid = id),
parts AS (SELECT c.oid::bigint, relfilenode::bigint AS file, c.oid::regclass::text AS name, relkind AS kind, attach, relpersistence = 'p' AS logged,
	relreplident AS identity, age, json_build_object('xid', c.xmin::text::bigint, 'age', age(c.xmin)) AS written,
	ARRAY(SELECT attname FROM pg_index, unnest(indkey) WITH ORDINALITY k (number, place), pg_attribute
		WHERE indrelid = c.oid AND (indisreplident OR indisprimary AND relreplident = 'd')
		AND attrelid = c.oid AND attnum = number AND place <= indnkeyatts ORDER BY attname) AS key,
	EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated = 's' AND NOT attisdropped) AS stored,
	EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated = 'v' AND NOT attisdropped) AS virtual,
	CASE WHEN attach = '' OR relfilenode NOT IN (0, c.oid) THEN false
		WHEN EXISTS (SELECT FROM pg_attribute a, pg_attribute ctid WHERE a.attrelid = c.oid AND ctid.attrelid = c.oid
			AND ctid.attnum = -1 AND NOT a.attislocal AND a.xmin = ctid.xmin AND a.cmin = ctid.cmin) THEN true
		ELSE relkind = 'r' AND pg_relation_size(c.oid) = 0 END AS harmless
	FROM tree JOIN pg_class c ON c.oid = id),
attributes AS (SELECT a.xmin::text AS version, age(a.xmin), a.*
	FROM pg_attribute a JOIN root ON attrelid = root.oid WHERE attnum > 0 AND NOT attisdropped),
types (number, id, list, nested) AS (SELECT attnum, atttypid, false, false FROM attributes UNION
	SELECT number, below, list OR typcategory = 'A' AND typtype <> 'd', nested OR typtype = 'c' FROM types JOIN pg_type t ON t.oid = id,
	LATERAL (SELECT typbasetype WHERE typtype = 'd' UNION ALL SELECT typelem WHERE typtype <> 'd' AND typcategory = 'A'
		UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0) b (below)),
sent AS (SELECT t.* FROM pg_publication_tables t, root WHERE pubname = $2 AND tablename = relname AND schemaname = (SELECT nspname FROM pg_namespace WHERE oid = relnamespace)),
publication AS (SELECT oid, xmin, puballtables FROM pg_publication WHERE pubname = $2)
SELECT root.oid::bigint, relfilenode::bigint AS file, root.oid::regclass::text AS name, relnamespace::regnamespace::text AS schema, relkind AS kind,
	(SELECT identity FROM parts WHERE oid = root.oid::bigint), has_schema_privilege(relnamespace, 'USAGE') AS usable, row_security_active(root.oid) AS secured,
	NOT indimmediate AS deferrable, EXISTS (SELECT FROM sent) AS published, EXISTS (SELECT FROM sent WHERE rowfilter IS NOT NULL) AS filtered,
	(SELECT concat_ws(' ', p.xmin, (SELECT sum(oid::bigint) FROM pg_publication_rel WHERE prpubid = p.oid AND prrelid IN (TABLE above)),
		(SELECT sum(xmin::text::bigint) FROM pg_inherits WHERE inhrelid IN (TABLE above)),
		(SELECT sum(n.oid::bigint + d.xmin::text::bigint) FROM pg_publication_namespace n JOIN pg_depend d ON refobjid = pnnspid
			WHERE pnpubid = p.oid AND classid = 'pg_class'::regclass AND objid IN (TABLE above))) FROM publication p) AS membership,
	relispartition AS partition, (SELECT min(opcnamespace::regnamespace::text) FROM pg_opclass WHERE oid = ANY (indclass) AND NOT pg_opclass_is_visible(oid)) AS unseen,
	EXISTS (SELECT FROM pg_publication_rel, publication p WHERE prpubid = p.oid AND prrelid = root.oid) AS listed,
	EXISTS (SELECT FROM publication p LEFT JOIN pg_publication_namespace ON pnpubid = p.oid
		WHERE puballtables OR pnnspid = relnamespace) AS covered, indisprimary AS primary,
	EXISTS (SELECT FROM pg_publication_rel WHERE prrelid IN (TABLE above UNION SELECT id FROM tree)
		AND (prqual IS NOT NULL OR prattrs IS NOT NULL)) AS shared,
	ARRAY(SELECT attname FROM unnest(indkey) WITH ORDINALITY k (number, place) JOIN attributes ON attnum = number WHERE place <= indnkeyatts ORDER BY place) AS key,
	(SELECT json_build_object('xid', x::text::bigint, 'age', age(x)) FROM coalesce((SELECT d.xmin FROM pg_constraint k
		JOIN pg_depend d ON classid = 'pg_constraint'::regclass AND objid = k.oid AND refobjid = root.oid
		WHERE conrelid = root.oid AND conindid = indexrelid AND contype IN ('p', 'u') LIMIT 1), pg_index.xmin) x)
		AS keyorigin,
	(SELECT json_agg(c) FROM (SELECT attname AS name, concat_ws(' ', atttypid, atttypmod, attcollation) AS type, version, attnum AS number, id::bigint AS base, list AS array,
		typcategory = 'S' AS textual, attgenerated AS generated, has_column_privilege(root.oid, attnum, 'SELECT') AS readable,
		atttypmod AS modifier, atttypid::bigint AS declared, attcollation::bigint AS collation, ` +
	`version::bigint AS xid, age,
		(SELECT json_agg(l) FROM (SELECT oid::bigint, enumlabel AS text, enumsortorder AS rank,
			xmin::text::bigint AS xid, age(xmin) FROM pg_enum WHERE enumtypid = id) l) AS labels,
		CASE WHEN NOT list AND (typtype = 'c' OR typtype = 'e' AND id <> atttypid) THEN '::' || id::regtype END AS cast,
		(SELECT current_setting('lc_monetary') FROM types u
			WHERE u.number = attributes.attnum AND u.id = 'money'::regtype LIMIT 1) AS monetary,
		EXISTS (SELECT FROM sent WHERE attname = ANY (attnames)) AS sent,
		(SELECT string_agg(word, ' ' ORDER BY word) FROM types u JOIN pg_type y ON y.oid = u.id, LATERAL (SELECT concat(e.oid, enumlabel) FROM pg_enum e WHERE enumtypid = u.id
			UNION ALL SELECT concat(f.attnum, ':', f.atttypid) FROM pg_attribute f WHERE f.attrelid = y.typrelid) w (word) WHERE u.number = attributes.attnum) AS inner
		FROM attributes JOIN types ON number = attnum AND NOT nested JOIN pg_type t ON t.oid = id WHERE typtype <> 'd' AND (typcategory <> 'A' OR typelem = 0)) c) AS columns,
	(SELECT json_agg(parts ORDER BY oid) FROM parts) AS parts,
	ARRAY(SELECT id::bigint FROM types JOIN pg_type t ON t.oid = id WHERE typtype = 'e') AS types,
	ARRAY(SELECT typrelid::bigint FROM types JOIN pg_type t ON t.oid = id WHERE typtype = 'c') AS typerelations
FROM root LEFT JOIN pg_index ON indexrelid = (SELECT indexrelid FROM pg_index
	WHERE indrelid = root.oid AND (indisprimary OR indisreplident) ORDER BY indisreplident DESC LIMIT 1)`

// probeQuery has another result whenever relationQuery may have, and is cheap. Its lists are of
// tables with their partitions, of relations with columns that count, and of enums. Last come the tables that the names mean now.
const probeQuery = `SELECT concat_ws(' ', (SELECT sum(xmin::text::bigint) FROM pg_class WHERE oid = ANY ('%[1]s')),
	(SELECT sum(xmin::text::bigint) FROM pg_inherits WHERE inhparent = ANY ('%[1]s')),
	(SELECT sum(xmin::text::bigint) FROM pg_attribute WHERE attrelid = ANY ('%[2]s') AND attnum > 0),
	(SELECT sum(indexrelid::bigint) FROM pg_index WHERE indrelid = ANY ('%[2]s') AND indisprimary),
	(SELECT sum(indexrelid::bigint) FROM pg_index WHERE indrelid = ANY ('%[1]s') AND indisreplident),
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
	enums    map[string]enum // by column; a stream has none
	rows     slab
}

// describe reads the catalog. Its error lists all that the database lacks.
func (r *reader) describe(ctx context.Context) (tables []*source, err error) {
	r.server = server{}
	if err := r.db.get(ctx, &r.server, serverQuery, r.Publication); err != nil {
		return nil, err
	}
	s := &r.server
	l := &advice{Config: r.Config, server: s}
	switch {
	case s.Version < 150000:
		return nil, refuse("the server has version %d: the source needs PostgreSQL 15 or later", s.Version/10000)
	case s.Standby && s.major() < 16:
		return nil, fmt.Errorf("the server is a standby: promote it, or connect to the primary")
	case s.Standby && r.followsPrimary(): // a failover may be under way
		return nil, fmt.Errorf("the server is a standby: promote it, or connect to the primary. " +
			"To read the standby instead, set FollowConfig.Slot to a new name")
	}
	l.need(s.Level == "logical", "ALTER SYSTEM SET wal_level = logical; -- and restart the server")
	l.need(s.Replicates, "ALTER ROLE %s REPLICATION;", s.Role)
	l.need(s.Room || r.at.Plan != nil, "-- All replication slots are taken: drop one, or raise max_replication_slots and restart the server.")
	ofServer := len(l.lacks)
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
		t.findColumns(!r.refusesRisks())
		if err := cmp.Or(t.checkFields(), t.checkOrder()); err != nil && r.refusesRisks() {
			return nil, err
		}
		l.check(t)
		tables = append(tables, t)
	}
	l.checkPublication()
	script := l.script(ofServer)
	switch {
	case script == "":
		r.wasReady = true
		return tables, nil
	case r.wasReady && !r.streams(): // a migration may be halfway
		return nil, fmt.Errorf("the database cannot be followed any more. The source waits for this:\n%s", script)
	}
	return nil, refuse("the database is not ready to be followed. Have an administrator do this, and start again:\n%s", script)
}

// findColumns finds those that the target reads, and their decoders.
func (t *source) findColumns(lenient bool) {
	for _, f := range t.Fields {
		t.read = append(t.read, f.Column)
		c := t.column(f.Column)
		c.lenient = lenient
		t.decoders = append(t.decoders, newDecoder(f.Type, c))
	}
	for _, key := range t.Key {
		if !slices.Contains(t.read, key) {
			t.read = append(t.read, key)
		}
		t.keys = append(t.keys, slices.Index(t.read, key))
	}
	t.enums = map[string]enum{}
	for _, c := range t.readColumns() {
		if c.Labels != nil && !t.Stream {
			t.enums[c.Name] = enumOf(c)
		}
	}
}

func (t *relation) column(name string) column {
	if i := slices.IndexFunc(t.Columns, func(c column) bool { return c.Name == name }); i >= 0 {
		return t.Columns[i]
	}
	return column{}
}

func (t *relation) hasPart(oid uint32) bool {
	return slices.ContainsFunc(t.Parts, func(p part) bool { return p.OID == oid })
}
