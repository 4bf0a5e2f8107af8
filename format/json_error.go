package format

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/internal/stored/rules"
)

// A jsonError is an error of encoding/json with its place.
type jsonError struct {
	field string
	at    int // counted from 1
	cause error
	hint  string
}

func (e *jsonError) Error() string {
	text := fmt.Sprintf("byte %d: %s%s", e.at, jsonClip(strings.TrimPrefix(e.cause.Error(), "json: ")), e.hint)
	if e.field != "" {
		text = "field " + jsonClip(e.field) + ", " + text
	}
	return text
}

func (e *jsonError) Unwrap() error { return e.cause }

// jsonClip shortens what may quote a long part of a record.
func jsonClip(s string) string {
	if len(s) > 400 {
		s = s[:200] + "…" + s[len(s)-200:]
	}
	return strings.ToValidUTF8(s, "\ufffd")
}

// jsonExplain adds the field and the byte to the error of a text, which follows so many skipped bytes.
//
// Package encoding/json gives no place for an unknown field or for the error of an Unmarshaler, such
// as a time's. So we search for the shortest beginning of the text that fails in the same way.
func jsonExplain(ctx context.Context, text []byte, skipped int, err error, decode func([]byte) error) error {
	var syntax *json.SyntaxError
	if errors.As(err, &syntax) && !json.Valid(text) {
		at := min(max(int(syntax.Offset), 1), len(text))
		field, _, _ := jsonPlace(text[:at-1])
		return &jsonError{field, skipped + at, err, jsonHint(text, at-1)}
	}
	var ends []int // of values
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = jsonStringEnd(text, i)
		case ',', '}', ']':
			ends = append(ends, i)
		case '{', '[':
			ends = append(ends, i+1)
		}
	}
	ends = append(ends, len(text))
	want := err.Error()
	n := sort.Search(len(ends)-1, func(i int) bool {
		_, _, closers := jsonPlace(text[:ends[i]])
		got := decode(slices.Concat(text[:ends[i]], closers))
		return got != nil && got.Error() == want
	})
	field, start, _ := jsonPlace(text[:ends[n]])
	return &jsonError{field, skipped + start + 1, err, jsonRemedy(ctx, err, text[start:ends[n]])}
}

// jsonRemedy names the remedy for the usual values that do not fit their field.
func jsonRemedy(ctx context.Context, err error, value []byte) string {
	if _, ok := errors.AsType[*time.ParseError](err); ok || strings.HasPrefix(err.Error(), "Time.UnmarshalJSON") {
		return " (a time.Time needs RFC 3339, such as \"2026-03-04T05:06:07+01:00\": " +
			"read another form into a string or a number)"
	}
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok || wrong.Type == nil || wrong.Type.Kind() < reflect.Int || wrong.Type.Kind() > reflect.Float64 {
		return ""
	}
	if _, bad := strconv.ParseFloat(strings.Trim(string(value), "\" \t\r\n"), 64); bad == nil && wrong.Value == "string" {
		return " (read a number in quotes into a json.Number, or add the tag option \",string\")"
	}
	hasPoint := strings.HasPrefix(wrong.Value, "number") && bytes.ContainsAny(value, ".eE")
	if hasPoint && wrong.Type.Kind() < reflect.Float32 && rules.FromContext(ctx).JSONHintsAtPoints() {
		return " (it has a decimal point or an exponent: read it into a float64 or a json.Number)"
	}
	return ""
}

// jsonHint names the usual causes of a syntax error at an index.
func jsonHint(text []byte, at int) string {
	for _, h := range []struct{ prefix, hint string }{
		{"\x00\x00", " (it may be in the wire format of a schema registry: see format/avro and format/protobuf)"},
		{"\xff\xfe", " (the record is UTF-16: write it as UTF-8)"},
		{"\xfe\xff", " (the record is UTF-16: write it as UTF-8)"},
		{"{\x00", " (the record is UTF-16: write it as UTF-8)"},
		{"\x1f\x8b", " (the record is compressed with gzip)"},
	} {
		if bytes.HasPrefix(text, []byte(h.prefix)) {
			return h.hint
		}
	}
	switch rest := text[at:]; {
	case rest[0] == '\'':
		return " (JSON has strings in double quotes)"
	case bytes.HasPrefix(rest, []byte("NaN")), bytes.HasPrefix(rest, []byte("Infinity")):
		return " (JSON has no NaN and no Infinity)"
	case bytes.HasPrefix(rest, []byte("//")), bytes.HasPrefix(rest, []byte("/*")), rest[0] == '#':
		return " (JSON has no comments)"
	case (rest[0] == '}' || rest[0] == ']') && bytes.HasSuffix(bytes.TrimSpace(text[:at]), []byte(",")):
		return " (JSON has no comma after the last field or element)"
	}
	return ""
}

// jsonPlace returns where a valid beginning of JSON ends: the path of the last value, such as
// items[2].price, the index at which that begins, and the brackets that are still to be closed.
func jsonPlace(text []byte) (field string, start int, closers []byte) {
	type level struct {
		closer byte
		begin  int    // of the object or array
		key    []byte // with its quotes; nil before the next one
		index  int
		empty  bool
	}
	var open []level
	for i := 0; i < len(text); i++ {
		c, top := text[i], &level{}
		if len(open) > 0 {
			top = &open[len(open)-1]
		}
		switch {
		case jsonIsSpace(c), c == ':':
		case c == ',':
			top.key, top.index = nil, top.index+1
		case c == '}' || c == ']':
			start, open = top.begin, open[:max(len(open)-1, 0)]
		case c == '"':
			start, i = i, jsonStringEnd(text, i)
			if top.empty = false; top.closer == '}' && top.key == nil && i < len(text) {
				top.key = text[start : i+1]
			}
		case c == '{' || c == '[':
			start, top.empty = i, false
			open = append(open, level{closer: c + 2, begin: i, empty: true}) // in ASCII } follows { as ] follows [
		case i == 0 || jsonIsSpace(text[i-1]) || strings.IndexByte(":,[", text[i-1]) >= 0:
			start, top.empty = i, false
		}
	}
	var path strings.Builder
	for _, l := range open {
		closers = append(closers, l.closer)
		switch {
		case l.closer == ']' && !l.empty:
			path.WriteString("[" + strconv.Itoa(l.index) + "]")
		case l.key != nil:
			path.WriteString("." + string(l.key[1:len(l.key)-1]))
		}
	}
	slices.Reverse(closers)
	return strings.TrimPrefix(path.String(), "."), start, closers
}

// jsonUnwritable returns "field X: " for the field of a struct that encoding/json refuses, such as a
// NaN, or "".
func jsonUnwritable(v reflect.Value) string {
	var path []string
	for range 8 { // a value may be a cycle
		if v = reflect.Indirect(v); v.Kind() != reflect.Struct || jsonWriting.method(v.Type()) != "" {
			break
		}
		fields := jsonFields(v.Type())
		i := slices.IndexFunc(fields, func(f reflect.StructField) bool {
			if !f.IsExported() {
				return false
			}
			_, err := json.Marshal(v.FieldByIndex(f.Index).Addr().Interface())
			return err != nil
		})
		if i < 0 {
			break
		}
		path, v = append(path, fields[i].Name), v.FieldByIndex(fields[i].Index)
	}
	if path == nil {
		return ""
	}
	return "field " + strings.Join(path, ".") + ": "
}
