package inspect

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/operator/window"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
)

// A table is one of a step, with what its entries mean to a user.
type table struct {
	savepoint.Table
	step        *savepoint.Step
	number      int // in its step
	kind, title string
	layout      *layout  // nil: it has no keys of the user's
	keys        [][]byte // those of a lookup

	formText string // of the last entry
	form     shape.Form
	known    bool
	ends     func(start int64) (end int64, whole bool)
}

// kinds are those of the tables that steps name themselves. All others of theirs are bookkeeping.
var kinds = map[string]string{
	"results": kindValue, "rows": kindValue, "slices": kindWindow, "windows": kindWindow, "sessions": kindSession,
	"left": kindHeld, "right": kindHeld, "held": kindHeld, "passed": kindSeen, "combined": kindPartial,
	"clock": kindTime, "process.time": kindTime, "watermark": kindTime,
	"Position()": kindPosition, "Snapshot()": kindSnapshot, savepoint.Fields: kindSnapshot, "ranges": kindSlice,
}

func tablesOf(s *savepoint.Step) []*table {
	all := make([]*table, len(s.Tables))
	for i, of := range s.Tables {
		t := &table{Table: of, step: s, number: i, kind: kinds[of.Name], title: of.Name}
		if len(s.Settings.Keys) > 0 && of.Scope != savepoint.OfStep {
			t.layout = parseLayout(s.Settings.Keys[0])
		}
		raw, isRaw := strings.CutPrefix(of.Name, "state.Map[")
		switch {
		case of.Key != "": // the user has named it
			if t.kind, t.layout = kindValue, parseLayout(of.Key); of.Timers {
				t.kind = kindTimer
			} else if isLifetimes(s, of.Name) {
				t.kind = kindInternal
			}
		case isRaw && of.Form != "":
			keys, name, _ := strings.Cut(raw, "] ")
			if t.kind, t.title, t.layout = kindValue, name, (&layout{kind: "digits"}); keys == "string" {
				t.layout.kind = "text"
			}
		case strings.HasPrefix(of.Name, "process.held"):
			if t.kind, t.title = kindHeld, "held"; of.Scope != savepoint.OfKey {
				t.layout = nil
			}
		case t.kind == kindPosition, of.Name == "Leave()" && s.Role == savepoint.Source:
			t.kind, t.title, t.layout = kindPosition, "position", nil
		case of.Name == savepoint.Fields:
			t.title, t.layout = "fields", nil
		case t.kind == kindSnapshot:
			t.title, t.layout = "snapshot", nil
		case t.kind == kindTime:
			t.title = "time"
		case of.Name == "slices":
			t.title = "windows"
		case t.kind == "":
			t.kind = kindInternal
		}
		all[i] = t
	}
	return all
}

// taskOf returns the task that has written an entry.
func (t *table) taskOf(e *savepoint.Entry) int {
	if e.Scope == savepoint.OfTask {
		return int(uint32(e.Hash))
	}
	return savepoint.Owner(e.Hash, t.step.Tasks)
}

// isLifetimes reports whether a table tells when the keys of another one expire.
func isLifetimes(s *savepoint.Step, name string) bool {
	return slices.ContainsFunc([]string{".written", ".unstamped", ".fallback"}, func(suffix string) bool {
		of, ok := strings.CutSuffix(name, suffix)
		return ok && s.Table(of) != nil && s.Table(of+".fallback") != nil
	})
}

// show puts the rows of an entry, and reports whether more are wanted.
func (t *table) show(e *savepoint.Entry, put func(Row) bool) bool {
	if e.Form == "" && t.Form != "" { // see operator.Instance.List
		return put(Row{Kind: t.kind, State: t.title, Note: "a task that runs is not asked for it: a savepoint has it"})
	}
	if t.kind == kindInternal {
		return put(t.internal(e))
	}
	if t.kind == kindPosition {
		return t.positions(e, put)
	}
	r := t.row(e)
	t.showRoute(&r, e)
	note := func(i int) int64 {
		if i < len(e.Notes) {
			return e.Notes[i]
		}
		return 0
	}
	switch set := &t.step.Settings; {
	case t.kind == kindTimer:
		var ns int64
		if json.Unmarshal(r.Value, &ns) == nil {
			r.At, r.Value = timeOf(ns), nil
		}
	case t.kind == kindWindow && set.Kind == meaning.LastValues:
		lastValues(&r)
	case t.kind == kindWindow && set.Kind != meaning.AllTime:
		if t.ends == nil {
			t.ends = window.SliceEnds(*set)
		}
		end, whole := t.ends(note(0))
		if r.Start, r.End = timeOf(note(0)), timeOf(end); !whole {
			r.Kind = kindSlice
		}
	case t.kind == kindSlice: // of AggregateOver, with its first and its last time
		r.Start, r.End = timeOf(note(1)), timeOf(note(2)+1)
		if note(2) > note(1) {
			r.note("it includes the later slices before its end")
		}
	case t.kind == kindSession:
		r.Start, r.End = timeOf(note(1)), timeOf(note(2)+int64(set.Size))
	case t.kind == kindHeld && t.title == "held":
		r.At = timeOf(note(1))
	case t.kind == kindSeen:
		r.At = timeOf(note(0))
	case t.kind == kindSnapshot:
		r.note("bytes that only the program can read")
	}
	return put(r)
}

// row returns the key and the value of an entry.
func (t *table) row(e *savepoint.Entry) Row {
	r := Row{Kind: t.kind, State: t.title}
	if t.layout != nil || len(e.Key) > 0 {
		var opaque bool
		if r.Key, opaque = t.layout.show(e.Key); opaque {
			r.note(noteKeyBytes)
		}
	}
	if e.Form == "" && len(e.Value) == 0 {
		return r
	}
	if t.parseForm(e.Form) {
		if text, err := t.form.JSON(e.Value); err == nil {
			if r.Value = plainJSON(text); bytes.Contains(text, []byte(`"0x`)) && writesItself(t.form.Shape) {
				r.note("what only the program can read is shown as bytes")
			}
			return r
		}
	}
	r.Value = hexJSON(e.Value)
	r.note("only the program can read the value: it is shown as bytes")
	return r
}

const noteKeyBytes = "the key is shown as bytes"

// parseForm sets t.form, and reports whether the text is one.
func (t *table) parseForm(text string) bool {
	if t.formText != text {
		t.formText = text
		t.form, t.known = shape.Parse(text)
	}
	return t.known
}

func (t *table) internal(e *savepoint.Entry) Row {
	r := t.row(e)
	if r.Kind, r.State = kindInternal, t.Name; len(e.Notes) > 0 {
		r.note(fmt.Sprint("notes ", e.Notes))
	}
	return r
}

func (r *Row) note(text string) {
	if r.Note != "" {
		r.Note += "; "
	}
	r.Note += text
}

// writesItself reports whether a part of a shape is stored as its type likes.
func writesItself(s *shape.Shape) bool {
	return s != nil && (slices.Contains([]shape.Kind{shape.Binary, shape.Msgpack, shape.Protobuf, shape.Registered}, s.Kind) ||
		writesItself(s.Key) || writesItself(s.Elem) || slices.ContainsFunc(s.Fields, func(f shape.Field) bool { return writesItself(f.Shape) }))
}

// lastValues takes the accumulators out of the next window of a key.
func lastValues(r *Row) {
	var w struct {
		Fresh  int
		Slices []json.RawMessage
	}
	if json.Unmarshal(r.Value, &w) != nil || len(w.Slices) == 0 {
		return
	}
	if r.Value = w.Slices[0]; len(w.Slices) > 1 {
		all, _ := json.Marshal(w.Slices)
		r.Value = plainJSON(all)
		r.note("its slices, the oldest first")
	}
	r.note(numeral.Plural(w.Fresh, "value") + " since the last result")
}

func hexJSON(b []byte) json.RawMessage { return []byte(`"0x` + hex.EncodeToString(b) + `"`) }

func textJSON(text string) json.RawMessage {
	quoted, _ := json.Marshal(text) // a text never fails
	return plainJSON(quoted)
}

// plainJSON escapes all letters of a JSON text that cannot be printed, and takes back the escapes that are for HTML.
func plainJSON(text []byte) json.RawMessage {
	out := make([]byte, 0, len(text))
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		switch {
		case r == '\\':
			n = min(2, len(text))
			if letter, ok := forHTML[string(text[:min(6, len(text))])]; ok {
				out, n = append(out, letter), 6
			} else {
				out = append(out, text[:n]...)
			}
		case unicode.IsPrint(r):
			out = utf8.AppendRune(out, r)
		case r < ' ': // between values
		default:
			for _, half := range utf16.AppendRune(nil, r) {
				out = fmt.Appendf(out, `\u%04x`, half)
			}
		}
		text = text[n:]
	}
	return out
}

var forHTML = map[string]byte{`\u003c`: '<', `\u003e`: '>', `\u0026`: '&'}

// KeyText returns the key of a row as one types it: a text without its quotes, unless a reader would need them.
func KeyText(key json.RawMessage) string {
	text := string(key)
	if inner := strings.Trim(text, `"`); len(inner) == len(text)-2 && inner != "" && !strings.Contains(inner, `\`) && strings.TrimSpace(inner) == inner {
		return inner
	}
	return text
}

// When returns the times of a row in words.
func (r *Row) When() string {
	switch {
	case !r.Start.IsZero():
		return r.Start.Format(time.RFC3339Nano) + " to " + r.End.Format(time.RFC3339Nano)
	case !r.At.IsZero():
		return r.At.Format(time.RFC3339Nano)
	}
	return ""
}
