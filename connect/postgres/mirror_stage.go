package postgres

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
)

// This file moves a mirror's writes to the server: into the stage, or into the parameters of a statement.

// stageColumns hold values as text, so the stage need not follow a change of the target. The key
// lets a scan pass over the dead rows of earlier rounds.
const stageColumns = "sink bigint, serial bigint, op smallint NOT NULL, vals text[] NOT NULL, " +
	"PRIMARY KEY (sink, serial)"

// The elements of vals that follow those of the columns. Rows that release 0.3 has staged have none.
const (
	keyHash = iota + 1
	flawColumn
	flawText
)

// appendElements appends those of vals, separated by NUL.
func (w write) appendElements(dst []byte) []byte {
	start := len(dst)
	dst = append(dst, w.key...)
	sum := sha256.Sum256(dst[start:])
	dst = append(dst[:start], w.values...)
	dst = append(hex.AppendEncode(dst, sum[:16]), 0)
	dst = append(dst, w.flaw...)
	return dst[:len(dst)-1]
}

// extra returns the expression for such an element.
func (t *target) extra(element int) string { return fmt.Sprintf("vals[%d]", len(t.types)+element) }

// serials returns the condition for the mirror's staged writes in a range.
func (t *target) serials(from, to int64) string {
	return fmt.Sprintf("sink = %d AND serial BETWEEN %d AND %d", t.id, from, to)
}

// staged returns the staged writes that meet a condition, as a relation like that of unnest.
func (t *target) staged(condition string) string {
	columns := make([]string, len(t.types))
	for i := range columns {
		columns[i] = fmt.Sprintf("vals[%d] AS c%d", i+1, i)
	}
	return fmt.Sprintf("(SELECT %s FROM %s WHERE %s) s", strings.Join(columns, ", "), t.stage, condition)
}

// copyEscapes has what COPY's text takes for a byte of the elements, if that is not the byte itself.
var copyEscapes = [256]string{'\\': `\\`, '\n': `\n`, '\r': `\r`, '\t': `\t`, 0: ","}

// A copyText reads writes as lines of COPY.
type copyText struct {
	id       int64
	writes   []write
	text     bytes.Buffer
	elements []byte
}

func (c *copyText) Read(p []byte) (int, error) {
	for ; len(c.writes) > 0 && c.text.Len() < len(p); c.writes = c.writes[1:] {
		c.text.Write(c.appendLine(c.text.AvailableBuffer(), c.writes[0]))
	}
	return c.text.Read(p)
}

func (c *copyText) appendLine(line []byte, w write) []byte {
	for _, n := range [...]int64{c.id, w.serial, int64(w.op)} {
		line = append(strconv.AppendInt(line, n, 10), '\t')
	}
	line = append(line, '{')
	c.elements = w.appendElements(c.elements[:0])
	for _, b := range c.elements {
		if escape := copyEscapes[b]; escape != "" {
			line = append(line, escape...)
		} else {
			line = append(line, b)
		}
	}
	return append(line, "}\n"...)
}

// copy stages writes: by COPY, unless the driver is not pgx or is wrapped.
func (t *target) copy(tx transaction, writes []write) error {
	if len(writes) == 0 {
		return nil
	}
	copied := false
	t.written = true
	t.db.doing("copy")
	err := t.db.conn.Raw(func(driver any) error {
		conn, is := driver.(interface{ Conn() *pgx.Conn })
		if copied = is; !is {
			return nil
		}
		text := &copyText{id: t.id, writes: writes}
		_, err := conn.Conn().PgConn().CopyFrom(tx.ctx, text, "COPY "+t.stage+" FROM STDIN")
		return err
	})
	if err != nil || copied {
		return err
	}
	writes = slices.Clone(writes)
	for i, w := range writes {
		vals := appendElement(nil, "{"+strings.ReplaceAll(string(w.appendElements(nil)), "\x00", ",")+"}")
		writes[i].values = fmt.Sprintf("%d\x00%d\x00%s", w.serial, w.op, vals)
	}
	rows, values := t.unnest(writes)
	const insert = "INSERT INTO %s SELECT %d, c0::bigint, c1::smallint, c2::text[] FROM %s"
	return tx.exec(fmt.Sprintf(insert, t.stage, t.id, rows), values...)
}

// unnest returns writes as a relation s of texts c0, c1 and so on, and its parameters.
func (*target) unnest(writes []write) (relation string, values []any) {
	columns := make([][]byte, strings.Count(writes[0].values, "\x00"))
	for _, w := range writes {
		for i := range columns {
			var element string
			element, w.values, _ = strings.Cut(w.values, "\x00")
			columns[i] = append(append(columns[i], ','), element...)
		}
	}
	var arrays, names []string
	for i, list := range columns {
		values = append(values, "{"+string(list[1:])+"}")
		arrays, names = append(arrays, fmt.Sprintf("$%d::text[]", i+1)), append(names, fmt.Sprint("c", i))
	}
	return fmt.Sprintf("unnest(%s) s (%s)", strings.Join(arrays, ", "), strings.Join(names, ", ")), values
}
