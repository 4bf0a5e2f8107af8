package parquet

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/stored"
)

// The row form is stored data: sinks stage it, and the positions of sources count its bytes. It is a header, and then
// each row behind its length as a varint.
//
//	header           mark, version, and behind their length: the options of Pack, and the root node
//	NULL or not      of an optional node: 0, or 1 and the value
//	group            its fields in their order
//	list, map        1 before each element, and 0 at the end; the element of a map is a group of key and value
//	int32, int64     a zigzag varint
//	byte array       its length as a varint, and its bytes
//	any other value  its bytes as in Parquet's plain encoding; a boolean takes one
//
// Invariant: no length depends on a logical type, so a release that knows more of these finds the same positions.
const (
	mark    = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xffparquet" // no length, so no row begins like it
	version = stored.ParquetRows

	maxDepth = 100 // of nodes. Each adds up to two levels, and a level is a byte
)

// A physical type says how values are stored. The first eight have Parquet's numbers.
type physical byte

const (
	physBool physical = iota
	physInt32
	physInt64
	physInt96
	physFloat
	physDouble
	physBytes
	physFixed
	physGroup
	physList // has one field, the element
)

// A logical type says what values mean. The numbers are stored.
type logical byte

const (
	asBare logical = iota
	asText
	asSigned
	asUnsigned
	asDecimal
	asDate
	asTimestamp
	asTimeOfDay
	asUUID
	asFloat16
	asNull
	asMap
)

// A node is a column, a group of columns, or a list.
type node struct {
	name      string
	physical  physical
	logical   logical
	optional  bool
	calendar  calendar
	count     count
	size      int // of a physFixed, in bytes
	precision int // the digits of a decimal; the bits of an integer
	scale     int // the digits behind the point, of a decimal or of a time's seconds
	fields    []*node

	// Set by planReader.
	field string // the name of the struct's field that takes it, if any
	bare  bool   // a number gets its values as they are

	// Set by number.
	path     string
	def, rep int // the levels of a value that is there; the elements of a list have one more of each
	from, to int // its leaves

	zoneless bool // a timestamp, in a footer
	doubtful bool // see rebased

	allowance *sizes.Allowance // of the row that is being decoded; all nodes of a decoder share it
}

// width returns the bytes of each value in the plain encoding; 0 if they differ.
func (n *node) width() int { return [physList + 1]int{1, 4, 8, 12, 4, 8, 0, n.size}[n.physical] }

// number sets the paths, levels and leaves of n and all below it, and appends these leaves.
func (n *node) number(leaves []*node, path string, def, rep int) []*node {
	if n.optional {
		def++
	}
	n.path, n.def, n.rep, n.from = path, def, rep, len(leaves)
	switch n.physical {
	case physList:
		leaves = n.fields[0].number(leaves, path, def+1, rep+1)
	case physGroup:
		for _, f := range n.fields {
			leaves = f.number(leaves, joinPath(path, f.name), def, rep)
		}
	default:
		leaves = append(leaves, n)
	}
	n.to = len(leaves)
	return leaves
}

func joinPath(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

type header struct {
	options
	root *node
}

func (h header) append(dst []byte) []byte {
	body := binary.AppendUvarint(stored.AppendText(nil, h.compression), uint64(h.groupBytes))
	return stored.AppendText(append(append(dst, mark...), version), h.root.append(body))
}

func (n *node) append(dst []byte) []byte {
	dst = appendBool(append(stored.AppendText(dst, n.name), byte(n.physical), byte(n.logical)), n.optional)
	dst[len(dst)-1] |= byte(n.calendar)<<1 | byte(n.count.measure)<<3 | byte(n.count.digits/3)<<5
	dst = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(dst, uint16(n.precision)), uint16(n.scale))
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(n.size)), uint64(len(n.fields)))
	for _, f := range n.fields {
		dst = f.append(dst)
	}
	return dst
}

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}

var (
	errNoHeader = errors.New("parquet: the rows lack their header, or it is damaged")
	errRow      = errors.New("parquet: a row does not fit its header")
)

// parseHeader returns the header that text begins with, and its size: -1 if it needs more text.
func parseHeader(text []byte, atEnd bool) (h header, size int, err error) {
	if !bytes.HasPrefix([]byte(mark), text[:min(len(text), len(mark))]) {
		return h, 0, errNoHeader
	}
	if len(text) > len(mark) && text[len(mark)] > version {
		return h, 0, &stored.NewerError{What: "a Parquet file that is not complete yet"}
	}
	body, rest, whole := stored.CutText(text[min(len(text), len(mark)+1):])
	if !whole && !atEnd {
		return h, -1, nil
	}
	r := stored.Reader{B: body}
	h.options = options{compression: string(r.Text()), groupBytes: int(r.Uvarint())}
	if h.root = parseNode(&r, 0); !r.Done() || h.root.physical != physGroup {
		return h, 0, errNoHeader
	}
	return h, len(text) - len(rest), nil
}

func parseNode(r *stored.Reader, depth int) *node {
	n, flags := &node{name: string(r.Text()), physical: physical(r.Byte()), logical: logical(r.Byte())}, r.Byte()
	n.optional, n.calendar = flags&1 != 0, calendar(flags>>1&3)
	n.precision, n.scale, n.size = int(r.BigEndian(2)), int(r.BigEndian(2)), int(r.Uvarint())
	n.count = count{measure(flags >> 3 & 3), 3 * int(flags>>5&3)}
	for left := r.Uvarint(); left > 0 && !r.Bad && depth <= 2*maxDepth; left-- {
		n.fields = append(n.fields, parseNode(r, depth+1))
	}
	if n.physical > physList || n.physical == physList && len(n.fields) != 1 {
		r.Fail()
	}
	return n
}
