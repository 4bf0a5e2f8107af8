package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"

	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	meta "github.com/parquet-go/parquet-go/format"
)

const (
	maxFooter = 128 << 20
	maxScale  = 1000
)

// readAt fills p. Its error is never io.EOF, which would pass for the end of the rows.
func readAt(file io.ReaderAt, p []byte, at int64) error {
	n, err := file.ReadAt(p, at)
	if n == len(p) {
		return nil
	} else if err == nil || err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// A footer has the fields of Parquet's FileMetaData that reading needs. The library's struct takes several times the
// memory, and refuses valid files, such as those with a key of metadata that has no value.
type footer struct {
	Schema     []meta.SchemaElement     `thrift:"2,required"`
	Rows       int64                    `thrift:"3,required"`
	Groups     []rowGroup               `thrift:"4,required"`
	Notes      []note                   `thrift:"5,optional"`
	Writer     string                   `thrift:"6,optional"`
	Encryption meta.EncryptionAlgorithm `thrift:"8,optional"`
}

type note struct {
	Key   string `thrift:"1,optional"`
	Value string `thrift:"2,optional"`
}

type rowGroup struct {
	Columns []struct {
		Path  string `thrift:"1,optional"`
		Chunk chunk  `thrift:"3,optional"`
	} `thrift:"1,required"`
	Rows int64 `thrift:"3,required"`
}

// A chunk is the pages of one column in one row group.
type chunk struct {
	Type         meta.Type             `thrift:"1,required"`
	Codec        meta.CompressionCodec `thrift:"4,required"`
	Entries      int64                 `thrift:"5,required"`
	PlainSize    int64                 `thrift:"6,required"`
	Size         int64                 `thrift:"7,required"`
	DataAt       int64                 `thrift:"9,required"`
	DictionaryAt int64                 `thrift:"11,optional"`
}

func (c *chunk) start() int64 {
	if c.DictionaryAt > 0 && (c.DictionaryAt < c.DataAt || c.DataAt == 0) {
		return c.DictionaryAt
	}
	return c.DataAt
}

// readFooter returns the footer of a file, and where it begins. It takes at most room bytes.
func readFooter(file io.ReaderAt, size int64, room int) (*footer, int64, error) {
	tail := make([]byte, min(size, 64<<10)) // most footers take one request
	if err := readAt(file, tail, size-int64(len(tail))); err != nil {
		return nil, 0, err
	}
	errEncrypted := errors.New("it is an encrypted Parquet file, which is not supported")
	if size >= 12 && string(tail[len(tail)-4:]) == "PARE" {
		return nil, 0, errEncrypted
	} else if size < 12 || string(tail[len(tail)-4:]) != "PAR1" {
		return nil, 0, errors.New("it does not end like a Parquet file: it is cut short, compressed as a whole, or of another format")
	}
	length := int64(binary.LittleEndian.Uint32(tail[len(tail)-8:]))
	if length > min(size-12, maxFooter) {
		return nil, 0, fmt.Errorf("its Parquet footer is damaged, or above the limit of %d bytes", maxFooter)
	}
	if tail = tail[:len(tail)-8]; length > int64(len(tail)) {
		tail = make([]byte, length)
		if err := readAt(file, tail, size-8-length); err != nil {
			return nil, 0, err
		}
	}
	var m footer
	_, err := decodeThrift(tail[len(tail)-int(length):], &m, (room-int(length))/entryBytes)
	if errors.Is(err, errEntries) {
		return nil, 0, errNoRoom("its Parquet footer takes", room)
	} else if err != nil {
		return nil, 0, fmt.Errorf("its Parquet footer is damaged: %.200v", err)
	} else if m.Encryption.Value != nil {
		return nil, 0, errEncrypted
	}
	return &m, size - 8 - length, nil
}

// decodeThrift returns how many bytes v has taken. V refers to them. All its lists may have so many structs.
func decodeThrift(b []byte, v any, structs int) (int, error) {
	r := &boundedThrift{thriftReader: new(thrift.CompactProtocol).NewReaderFromBytes(b), size: len(b), structs: structs}
	err := thrift.NewDecoder(r).Decode(v)
	if r.structs < 0 {
		err = errEntries
	}
	return r.BytesRead(), err
}

type thriftReader = thrift.Reader

// A boundedThrift keeps the library from allocating a list of any stated length, and from nesting until the stack ends.
type boundedThrift struct {
	thriftReader
	size, calls int
	structs     int // that lists may still have: each takes one byte in the file, and many in memory
}

var (
	errThrift  = errors.New("a list is too long, or the nesting too deep")
	errEntries = errors.New("the lists have too many entries")
)

// tooDeep looks at the stack now and then, since the decoder tells no depth.
func (r *boundedThrift) tooDeep() bool {
	r.calls++
	return r.calls%256 == 0 && runtime.Callers(500, make([]uintptr, 1)) > 0
}

func (r *boundedThrift) ReadField() (thrift.Field, error) {
	f, err := r.thriftReader.ReadField()
	if r.tooDeep() || f.Type == thrift.MAP || f.Type == thrift.SET { // Parquet uses neither
		return f, errThrift
	}
	return f, err
}

func (r *boundedThrift) ReadList() (thrift.List, error) {
	l, err := r.thriftReader.ReadList()
	if r.tooDeep() || l.Type == thrift.MAP || l.Type == thrift.SET || int(l.Size) > min(r.size-r.BytesRead(), 1<<17) {
		return l, errThrift
	}
	if l.Type == thrift.STRUCT {
		r.structs -= max(0, int(l.Size))
	}
	if r.structs < 0 {
		return l, errEntries
	}
	return l, err
}

// Discard is how the decoder passes over a text.
func (r *boundedThrift) Discard(n int) (int, error) {
	return r.thriftReader.(interface{ Discard(int) (int, error) }).Discard(n)
}

// An element is an entry of a file's schema, with those below it.
type element struct {
	*meta.SchemaElement
	children []element
}

// rootOf returns the node of a file's rows.
func rootOf(schema []meta.SchemaElement) (*node, error) {
	var err error
	var next func(depth int) element
	next = func(depth int) (e element) {
		if len(schema) == 0 || depth > maxDepth {
			err = fmt.Errorf("its Parquet schema is damaged, or nested more than %d deep", maxDepth)
			return element{SchemaElement: new(meta.SchemaElement)}
		}
		e.SchemaElement, schema = &schema[0], schema[1:]
		for i := int32(0); i < e.NumChildren.V && err == nil; i++ {
			e.children = append(e.children, next(depth+1))
		}
		if n := e.leaf(); e.isLeaf() && (uint32(e.Type.V) > uint32(physFixed) || n.physical == physFixed && n.size < 1 || n.scale < 0 || n.scale > maxScale) {
			err = fmt.Errorf("column %s has no valid Parquet type", e.Name)
		}
		return e
	}
	root := next(0)
	if err != nil {
		return nil, err
	}
	return root.group(), nil
}

func (e element) isLeaf() bool { return e.Type.Valid && len(e.children) == 0 }

func (e element) repeated() bool { return e.RepetitionType.V == meta.Repeated }

// hasColumns is false for a group without leaves, of which a file stores nothing.
func (e element) hasColumns() bool {
	return e.isLeaf() || slices.ContainsFunc(e.children, element.hasColumns)
}

func (e element) group() *node {
	n := &node{physical: physGroup}
	for _, child := range e.children {
		if child.hasColumns() {
			n.fields = append(n.fields, child.field())
		}
	}
	return n
}

// field returns the node of an element with its repetition. One that repeats outside a list or a map is a list itself.
func (e element) field() *node {
	n := e.value()
	if e.repeated() {
		n = &node{physical: physList, fields: []*node{n}}
	}
	n.name, n.optional = e.Name, e.RepetitionType.V == meta.Optional
	return n
}

// value returns the node of one value of an element, by the specification's rules for lists and maps of older writers.
func (e element) value() *node {
	if e.isLeaf() {
		return e.leaf()
	}
	converted := func(t deprecated.ConvertedType) bool { return e.ConvertedType.Valid && e.ConvertedType.V == t }
	_, list := e.LogicalType.Value.(*meta.ListType)
	_, mapping := e.LogicalType.Value.(*meta.MapType)
	list, mapping = list || converted(deprecated.List), mapping || converted(deprecated.Map) || converted(deprecated.MapKeyValue)
	if !list && !mapping || len(e.children) != 1 || !e.children[0].repeated() {
		return e.group()
	}
	inner := e.children[0]
	if len(inner.children) == 1 && !inner.children[0].repeated() && inner.Name != "array" && inner.Name != e.Name+"_tuple" {
		return &node{physical: physList, fields: []*node{inner.children[0].field()}}
	}
	n := &node{physical: physList, fields: []*node{inner.value()}}
	if mapping && len(n.fields[0].fields) == 2 {
		n.logical = asMap
	}
	return n
}

// convertedTypes are the annotations of older writers.
var convertedTypes = map[deprecated.ConvertedType]node{
	deprecated.UTF8: {logical: asText}, deprecated.Enum: {logical: asText}, deprecated.Json: {logical: asText},
	deprecated.Decimal: {logical: asDecimal}, deprecated.Date: {logical: asDate},
	deprecated.TimeMillis: {logical: asTimeOfDay, scale: 3}, deprecated.TimeMicros: {logical: asTimeOfDay, scale: 6},
	deprecated.TimestampMillis: {logical: asTimestamp, scale: 3}, deprecated.TimestampMicros: {logical: asTimestamp, scale: 6},
	deprecated.Uint8: {logical: asUnsigned}, deprecated.Uint16: {logical: asUnsigned},
	deprecated.Uint32: {logical: asUnsigned}, deprecated.Uint64: {logical: asUnsigned},
}

// leaf returns the node of a column. An annotation that we do not know leaves it bare.
func (e element) leaf() *node {
	var n node
	if e.ConvertedType.Valid {
		if n = convertedTypes[e.ConvertedType.V]; n.logical == asDecimal {
			n.precision, n.scale = int(e.Precision.V), int(e.Scale.V)
		}
	}
	switch t := e.LogicalType.Value.(type) {
	case *meta.StringType, *meta.EnumType, *meta.JsonType:
		n = node{logical: asText}
	case *meta.DecimalType:
		n = node{logical: asDecimal, precision: int(t.Precision), scale: int(t.Scale)}
	case *meta.DateType:
		n = node{logical: asDate}
	case *meta.TimeType:
		n = node{logical: asTimeOfDay, scale: scaleOf(t.Unit)}
	case *meta.TimestampType:
		n = node{logical: asTimestamp, scale: scaleOf(t.Unit), zoneless: !t.IsAdjustedToUTC}
	case *meta.IntType:
		if n = (node{}); !t.IsSigned {
			n.logical = asUnsigned
		}
	case *meta.UUIDType:
		n = node{logical: asUUID}
	case *meta.Float16Type:
		n = node{logical: asFloat16}
	case *meta.NullType:
		n = node{logical: asNull}
	}
	if n.physical = physical(e.Type.V); n.physical == physFixed {
		n.size = int(e.TypeLength.V)
	}
	return &n
}

func scaleOf(unit meta.TimeUnit) int {
	switch unit.Value.(type) {
	case *meta.MilliSeconds:
		return 3
	case *meta.MicroSeconds:
		return 6
	case *meta.NanoSeconds:
		return 9
	}
	return -1
}
