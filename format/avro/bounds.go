package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/askback/askback/internal/base/sizes"
)

// This file bounds what a schema from a file can cost. The comment of Container states the limits.

const (
	maxSchema  = 2 << 20 // bytes
	maxName    = 1 << 10 // bytes
	maxObjects = 100_000 // of JSON, each of which takes hundreds of bytes
	// maxWidth is the fields of a record, the symbols of an enum, or the branches of a union with their fields.
	// A plan compares each with each, so the squares of all types count together.
	maxWidth = 20_000
	maxPath  = 1 << 10 // bytes of planner.path, beyond which fields share theirs
)

// parseOfFile is parse for the schema of a container, which anybody may have written.
func parseOfFile(text string) (*node, error) {
	if len(text) > maxSchema {
		return nil, fmt.Errorf("the Avro schema has more than %d bytes", maxSchema)
	}
	if strings.Count(text, "{")+strings.Count(text, "[") > maxObjects {
		return nil, fmt.Errorf("the Avro schema has more than %d objects and arrays", maxObjects)
	}
	// A writer's defaults play no part. The library must not see them: it expands those of nested records.
	d := draftOf(text)
	switch {
	case d == nil:
		return nil, errors.New("the Avro schema is invalid: it is no JSON")
	case d.longest > maxName:
		return nil, fmt.Errorf("a name in the Avro schema has more than %d bytes", maxName)
	case len(d.odd) > 0 && !isValid(d.String()):
		d.hideOddDecimals()
	}
	root, err := parseAs(func(text string) string { return text }, d.String())
	if err != nil {
		return nil, err
	}
	w := weight{seen: map[*node]bool{}}
	w.add(root)
	switch {
	case w.squares > maxWidth*maxWidth:
		return nil, fmt.Errorf("the Avro schema is wider than a record of %d fields", maxWidth)
	case w.fixed > maxBlock:
		return nil, fmt.Errorf("the fixed types of the Avro schema have more than %d bytes together", maxBlock)
	}
	return root, nil
}

// A weight is what it takes to plan the types of a schema.
type weight struct {
	seen           map[*node]bool
	squares, fixed int64
}

func (w *weight) add(n *node) {
	if n == nil || w.seen[n] {
		return
	}
	w.seen[n] = true
	width := int64(len(n.fields) + len(n.symbols) + 5*len(n.branches)) // a branch costs more than a field
	if records := n.records(); len(records) > 1 {
		for _, b := range records {
			width += int64(len(b.fields))
		}
	}
	w.squares += width * width
	if n.kind == "fixed" {
		w.fixed += int64(n.size)
	}
	w.add(n.elem)
	for _, b := range n.branches {
		w.add(b)
	}
	for _, f := range n.fields {
		w.add(f.typ)
	}
}

// findSolid sets what skip needs to take time only for bytes. The fields of a record must be complete, but for those
// that contain it. A record of two records of two records and so on may take no byte at all.
func (n *node) findSolid() {
	for _, f := range n.fields {
		if !f.typ.void {
			n.solid = append(n.solid, f.typ)
		}
	}
	if len(n.solid) == 1 && len(n.solid[0].solid) > 0 {
		n.solid = n.solid[0].solid
	}
	n.void = n.kind == "null" || n.kind == "fixed" && n.size == 0 || n.kind == "record" && len(n.solid) == 0
}

// spending returns a reader that first takes some bytes from the record's allowance.
func spending(bytes int, read reader) reader {
	return func(in *input, v reflect.Value) error {
		if err := in.allowance.Take(bytes); err != nil {
			return err
		}
		return read(in, v)
	}
}

// spendingDigits is spending for a decimal. Its scale alone can give it thousands of digits.
func spendingDigits(n *node, read reader) reader {
	return func(in *input, v reflect.Value) error {
		scale := int64(n.scale)
		switch n.unit {
		case variableScale:
			scale, _ = binary.Varint(in.b)
		case "big-decimal":
			parts := input{b: in.b}
			parts.b = parts.bytes()
			parts.bytes()
			scale = parts.long()
		}
		digits := min(max(scale, -scale, 0), 1<<17) // the library refuses more
		if err := in.allowance.Take(int(digits)); err != nil {
			return err
		}
		return read(in, v)
	}
}

// spend takes bytes from the record's allowance, and reports whether the input is still sound.
func (in *input) spend(bytes int) bool {
	if err := in.allowance.Take(bytes); err != nil {
		in.fail(err)
	}
	return in.err == nil
}

// anyBytes is the size of an interface, or of a string.
const anyBytes = 16

// objectBytes estimates a map[string]any with n entries.
func objectBytes(n int) int { return sizes.MapBytes(n, 2*anyBytes) }
