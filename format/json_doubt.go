package format

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/row"
)

// jsonDoubts warns of records that encoding/json accepts, though their values are hardly meant. It
// looks for each kind only until it has warned of it.
type jsonDoubts struct {
	names         []string          // of the fields of the struct
	aliases       map[string]string // the other key of a name, if it has one
	anys, unicode bool              // to look for rounded integers, and for bad text
	records       uint64
	spelling      *jsonSpelling // nil after the first records
}

func newJSONDoubts(t reflect.Type) jsonDoubts {
	d := jsonDoubts{aliases: map[string]string{}}
	if object := jsonPointee(t); object.Kind() == reflect.Struct && jsonObject(object) {
		for _, m := range row.JSONMembers(object) {
			d.names = append(d.names, m.Key)
			d.aliases[m.Key] = m.Alias
		}
	}
	structs := 0
	for _, p := range jsonReading.parts(nil, t, "") {
		d.anys = d.anys || p.t.Kind() == reflect.Interface
		d.unicode = d.unicode || jsonTakesText(p.t)
		if p.t.Kind() == reflect.Struct && jsonObject(p.t) {
			structs++
		}
	}
	if structs > 0 {
		d.spelling = &jsonSpelling{types: structs}
	}
	return d
}

// jsonTakesText reports whether a type may be given a string in which U+FFFD stands for invalid bytes.
func jsonTakesText(t reflect.Type) bool {
	if jsonReading.method(t) != "" {
		return t != row.TimeType && t != reflect.TypeFor[json.RawMessage]()
	}
	return t.Kind() == reflect.Interface || t.Kind() == reflect.String || t.Kind() == reflect.Map
}

// fills reports whether a key is read into the field of a name.
func (d *jsonDoubts) fills(name string, key []byte) bool {
	return strings.EqualFold(name, string(key)) || len(key) > 0 && d.aliases[name] == string(key)
}

// check follows the decoding of a text into v. Last reports that it ends its file.
func (d *jsonDoubts) check(ctx context.Context, text []byte, v reflect.Value, last bool) {
	// A record without a match is zero. Of the others, the 1st, 2nd, 4th and so on are looked at.
	if d.records++; d.names != nil {
		if v := reflect.Indirect(v); d.records&(d.records-1) == 0 || v.IsZero() {
			d.checkNames(ctx, text, v.Type())
		}
	}
	if d.spelling != nil {
		d.spelling.see(text, jsonSpace(text, 0), v.Type(), d.aliases != nil)
		if last || d.records == spellingRecords || d.spelling.settled() {
			d.spelling.warn(ctx)
			d.spelling = nil
		}
	}
	if d.unicode && (!utf8.Valid(text) || jsonHasHalfPair(text)) {
		d.unicode = false
		reading.WarnOnce(ctx, "a JSON record has text that is not Unicode", errors.New(
			"a string gets U+FFFD in its place: send UTF-8 and whole surrogate pairs, or read the field into a json.RawMessage"))
	}
	if d.anys && jsonRounds(text, v) {
		d.anys = false
		reading.WarnOnce(ctx, "a JSON integer above 2^53 loses its last digits", fmt.Errorf(
			"an any in %v holds it as a float64: read it into an int64, a json.Number or a json.RawMessage", v.Type()))
	}
}

// checkPlain is check for a text that a plainReader has taken. That has a match, is Unicode, and has no rounded number.
func (d *jsonDoubts) checkPlain(ctx context.Context, text []byte, v reflect.Value, last bool) {
	if d.records&(d.records+1) == 0 || d.spelling != nil {
		d.check(ctx, text, v, last)
	} else {
		d.records++
	}
}

func (d *jsonDoubts) checkNames(ctx context.Context, text []byte, t reflect.Type) {
	known := func(key []byte) bool {
		return slices.ContainsFunc(d.names, func(name string) bool { return d.fills(name, key) })
	}
	start := jsonSpace(text, 0)
	_, matches := jsonSeek(text, start, known)
	if matches && d.records&(d.records-1) != 0 {
		return
	}
	var keys []string
	jsonSeek(text, start, func(key []byte) bool { keys = append(keys, string(key)); return len(keys) > 1000 })
	if !matches && keys != nil {
		reading.WarnOnce(ctx, fmt.Sprintf("a JSON record matches no field of %v, and is read as the zero value", t), fmt.Errorf(
			"it has %s, and the type has %s: correct the json tags, or name the field that holds the records with "+
				"format.JSONRecords (an array) or format.JSONUnwrap (one value); format.JSONKnownFields makes this an error",
			jsonClip(fmt.Sprintf("%q", keys)), jsonClip(fmt.Sprintf("%q", d.names))))
		d.names, d.spelling = nil, nil
	}
	for _, name := range d.names {
		like := slices.IndexFunc(keys, func(key string) bool { return !known([]byte(key)) && jsonFold(key) == jsonFold(name) })
		if like >= 0 && !slices.ContainsFunc(keys, func(key string) bool { return d.fills(name, []byte(key)) }) {
			reading.WarnOnce(ctx, fmt.Sprintf("the JSON field %s of %v stays zero", name, t),
				fmt.Errorf("a record has %q: give the field the tag `json:%[1]q`", keys[like]))
		}
	}
}

// A jsonWatch finds the data that the values of one type lose when they are written.
type jsonWatch struct {
	codec.JSONWatch
	written reflect.Type // nil before the first value
}

// warn warns if the value at an address has been written without some of its data.
func (w *jsonWatch) warn(ctx context.Context, v any) {
	t := reflect.TypeOf(v).Elem()
	if w.written == nil {
		w.written = row.WrittenInJSON(t)
	}
	if w.written != t {
		v = jsonAs(v, w.written)
	}
	if lost := w.Lost(v, ""); lost != nil {
		reading.TaskOf(ctx).Warn(fmt.Sprintf("%v loses data when it is written as JSON", t), lost)
	}
}

// jsonCheckWritten warns of the escape that stands for an invalid byte. A valid U+FFFD has none.
func jsonCheckWritten(ctx context.Context, record []byte) {
	for {
		before, rest, found := bytes.Cut(record, []byte(`\ufffd`))
		if !found {
			return
		}
		backslashes := len(before) - len(bytes.TrimRight(before, `\`))
		if backslashes%2 == 0 { // else its own backslash is escaped
			reading.WarnOnce(ctx, "a string that is not UTF-8 is written as JSON", errJSONReplaced)
			return
		}
		record = rest
	}
}

var errJSONReplaced = errors.New(`it gets U+FFFD in place of those bytes: convert it, or make the field a []byte; no harm is done if the \ufffd comes from a json.RawMessage`)

// jsonHasHalfPair reports whether a valid text escapes one half of a surrogate pair.
func jsonHasHalfPair(text []byte) bool {
	for high := false; ; text = text[1:] {
		before, rest, found := bytes.Cut(text, []byte{'\\'})
		surrogate := found && rest[0] == 'u' && rest[1]|' ' == 'd' && rest[2] >= '8'
		low := surrogate && rest[2]|' ' >= 'c'
		if high != low || high && len(before) != len("d83d") {
			return true
		}
		if text, high = rest, surrogate && !low; !found {
			return false
		}
	}
}

// jsonRounds reports whether the text has a long integer, and v an any that cannot hold one.
func jsonRounds(text []byte, v reflect.Value) bool {
	digit := func(i int) bool { return 0 <= i && i < len(text) && text[i]-'0' < 10 }
	for i := 15; i < len(text); i += 16 { // 2^53 has 16 digits
		from := i
		for digit(i) {
			i++
		}
		for from < i && digit(from-1) {
			from--
		}
		if i-from >= 16 && (from == 0 || text[from-1] != '.' && text[from-1] != '"') {
			return jsonHoldsLarge(v)
		}
	}
	return false
}

// jsonHoldsLarge reports whether an any within v has a number at which a float64 skips integers.
func jsonHoldsLarge(v reflect.Value) (found bool) {
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		inner := v.Elem()
		return v.Kind() == reflect.Interface && inner.CanFloat() && math.Abs(inner.Float()) >= 1<<53 || jsonHoldsLarge(inner)
	case reflect.Struct:
		for i, n := 0, v.NumField(); i < n && !found && (i > 0 || jsonObject(v.Type())); i++ { // a method may have made a cycle
			found = jsonHoldsLarge(v.Field(i))
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !found; i++ {
			found = jsonHoldsLarge(v.Index(i))
		}
	case reflect.Map:
		for entries := v.MapRange(); !found && entries.Next(); {
			found = jsonHoldsLarge(entries.Value())
		}
	}
	return found
}
