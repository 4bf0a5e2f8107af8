package protobuf

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format/internal/registry"
)

// An outline is the messages of a .proto file or of a message, in their order. A record names its
// message by indexes into it. Fields need no resolution: they are matched by their numbers.
type outline struct {
	name   string // such as Order.Item; "" for the file
	nested []*outline
}

// tokens matches comments, strings, words and the signs that matter.
var tokens = regexp.MustCompile(`//.*|/\*(?s:.*?)\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[\w.]+|[{};=:]`)

// outlineOf scans the text of a schema. The registry has checked its grammar.
func outlineOf(s sr.Schema) (*outline, error) {
	if s.Type != sr.TypeProtobuf {
		return nil, fmt.Errorf("it is of type %v, and not Protobuf", s.Type)
	}
	file := &outline{}
	open := []*outline{file} // nil for a block that is no message
	var keyword, name string // the two tokens before
	for _, token := range tokens.FindAllString(s.Schema, -1) {
		switch parent := open[len(open)-1]; {
		case token[0] == '/':
			continue
		case len(open) > maxDepth:
			return nil, fmt.Errorf("it is nested more than %d deep", maxDepth)
		case token == "{" && keyword == "message" && parent != nil:
			if parent != file {
				name = parent.name + "." + name
			}
			m := &outline{name: name}
			parent.nested, open = append(parent.nested, m), append(open, m)
		case token == "{":
			open = append(open, nil)
		case token == "}" && len(open) > 1:
			open = open[:len(open)-1]
		}
		keyword, name = name, token
	}
	return file, nil
}

// expect checks that the indexes at the beginning of a record lead to the message of a name, and
// returns what follows them. They are zigzag varints behind their count; none stands for the index 0.
func (o *outline) expect(name string, record []byte) ([]byte, error) {
	count, size := binary.Varint(record)
	if size <= 0 || count < 0 {
		return nil, errIndexes
	}
	record = record[size:]
	for range max(count, 1) {
		var index int64
		if count > 0 {
			if index, size = binary.Varint(record); size <= 0 {
				return nil, errIndexes
			}
			record = record[size:]
		}
		if index < 0 || index >= int64(len(o.nested)) {
			return nil, errIndexes
		}
		o = o.nested[index]
	}
	if o.name != name {
		return nil, fmt.Errorf("the record is a message %.200s, and the source reads %s", o.name, name)
	}
	return record, nil
}

var errIndexes = errors.New("byte 6: the message indexes behind the schema id name no message of that schema")

// indexes returns the way to the message of a name, or nil.
func (o *outline) indexes(name string) []int {
	for i, m := range o.nested {
		if rest := m.indexes(name); rest != nil || m.name == name {
			return append([]int{i}, rest...)
		}
	}
	return nil
}

// prefixOf returns what the records of a message begin with, by the newest schema of the subject.
func prefixOf(ctx context.Context, c registry.Client, name string) ([]byte, error) {
	latest, err := c.Latest(ctx)
	if err != nil {
		return nil, err
	}
	var indexes []int
	file, err := outlineOf(latest.Schema)
	if err == nil {
		if indexes = file.indexes(name); indexes == nil {
			err = fmt.Errorf("it has no message %s", name)
		}
	}
	if err != nil {
		return nil, bolt.Permanent(fmt.Errorf("schema registry %s: version %d of subject %q: %w: "+
			"register the sink's .proto file, or name another subject", c.URL, latest.Version, c.Subject, err))
	}
	return new(sr.ConfluentHeader).AppendEncode(nil, latest.ID, indexes)
}
