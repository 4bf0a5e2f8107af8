package avro

import (
	"encoding/json"
	"strings"

	"github.com/twmb/avro"
)

// oddDecimal stands for a decimal whose precision or scale the specification forbids, such as Oracle's NUMBER(5,-2).
const oddDecimal = "odd decimal"

// A draft is a schema as JSON, without its defaults. Java refuses neither an odd decimal nor a default that does not
// fit its field, so registries and files hold schemas that the library takes only when they are mended.
type draft struct {
	tree     any
	defaults []removed
	odd      []map[string]any // the odd decimals
	longest  int              // name or namespace, in bytes
}

// A removed is a default, and the object that had it.
type removed struct {
	from  map[string]any
	value any
}

// draftOf returns nil for a text that is no JSON.
func draftOf(text string) *draft {
	var d draft
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if !json.Valid([]byte(text)) || decoder.Decode(&d.tree) != nil {
		return nil
	}
	d.strip(d.tree)
	return &d
}

func (d *draft) strip(tree any) {
	switch tree := tree.(type) {
	case []any:
		for _, item := range tree {
			d.strip(item)
		}
	case map[string]any:
		if value, ok := tree["default"]; ok {
			d.defaults = append(d.defaults, removed{tree, value})
			delete(tree, "default")
		}
		if tree["logicalType"] == "decimal" {
			if scale := integer(tree["scale"]); scale < 0 || max(scale, 1) > integer(tree["precision"]) {
				d.odd = append(d.odd, tree)
			}
		}
		name, _ := tree["name"].(string)
		space, _ := tree["namespace"].(string)
		d.longest = max(d.longest, len(name), len(space))
		for _, key := range []string{"type", "fields", "items", "values"} {
			d.strip(tree[key])
		}
	}
}

func (d *draft) hideOddDecimals() {
	for _, object := range d.odd {
		object["logicalType"] = oddDecimal
	}
}

func (d *draft) String() string {
	text, _ := json.Marshal(d.tree) // it was JSON
	return string(text)
}

// restore puts back those defaults that fit. Each try parses the whole schema, so it tries many at once.
func (d *draft) restore(defaults []removed) {
	for _, r := range defaults {
		r.from["default"] = r.value
	}
	if len(defaults) == 0 || isValid(d.String()) {
		return
	}
	for _, r := range defaults {
		delete(r.from, "default")
	}
	if half := len(defaults) / 2; half > 0 {
		d.restore(defaults[:half])
		d.restore(defaults[half:])
	}
}

func isValid(text string) bool {
	_, err := avro.Parse(text, laxNames)
	return err == nil
}

// mended returns a schema without the defaults that do not fit their fields, and with odd decimals hidden.
func mended(text string) string {
	if isValid(text) {
		return text
	}
	d := draftOf(text)
	if d == nil {
		return text
	}
	d.hideOddDecimals()
	if isValid(d.String()) { // one with references is not. It is a writer's, whose defaults play no part
		d.restore(d.defaults)
	}
	return d.String()
}
