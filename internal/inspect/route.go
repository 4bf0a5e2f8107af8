package inspect

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/internal/codec/short"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/tuple"
)

// A route tells which tasks have an entry of user code.
type route struct {
	scope savepoint.Scope
	keyed.Home
}

// The texts of Row.Route.
const (
	routeKey    = "key"
	routeAll    = "all"
	routeHash   = "hash %x"
	routeShared = "shared %x"
	routeTask   = "task %d of %d"
)

// ofUser reports whether user code has chosen the table's keys.
func (t *table) ofUser() bool { return t.Key != "" || t.isRaw() && t.Form != "" }
func (t *table) isRaw() bool  { return strings.HasPrefix(t.Name, "state.Map[") }

// ownHash returns the hash of tuples whose grouping key is that of an entry.
func (t *table) ownHash(key []byte) uint64 {
	if t.layout != nil && t.layout.kind == "digits" {
		key, _ = (&layout{kind: "integer"}).appendOne(nil, string(key))
	}
	return tuple.Hash(key)
}

// showRoute adds the route to a row, unless it goes without saying.
func (t *table) showRoute(r *Row, e *savepoint.Entry) {
	switch {
	case !t.ofUser():
		return
	case e.Claim == keyed.Copied:
		r.Route = routeAll
	case e.Claim == keyed.Shared:
		r.Route = fmt.Sprintf(routeShared, e.Hash)
		r.note("tuples of several keys share it")
	case e.Claim == keyed.Known && e.Hash != t.ownHash(e.Key):
		r.Route = fmt.Sprintf(routeHash, e.Hash)
	case e.Scope == savepoint.OfKey && t.Scope == savepoint.OfKey:
	case e.Claim == keyed.Known:
		r.Route = routeKey
	default:
		if r.Route = fmt.Sprintf(routeTask, t.taskOf(e), t.step.Tasks); t.Use.Has(keyed.HasUnknown) && !t.Use.Pinned() {
			r.note("its grouping key is unknown")
		}
	}
}

// parseRoute returns the route that a row gives; nil if it gives none.
func (t *table) parseRoute(r *Row, key []byte) (_ *route, err error) {
	to, task, tasks := &route{Home: keyed.Home{Hash: t.ownHash(key), Claim: keyed.Known}}, 0, 0
	scans := func(format string, into ...any) bool {
		_, err := fmt.Sscanf(r.Route, format, into...)
		return err == nil
	}
	switch {
	case r.Group == nil && r.Route == "":
		return nil, nil
	case !t.ofUser():
		if r.Group == nil && r.Route == routeKey {
			return nil, nil
		}
		return nil, errors.New(`the step keeps its state by the grouping key: leave "group" and "route" out`)
	case t.layout.kind == "text" && bytes.Equal(r.Group, r.Key) && strings.Contains(r.Note, noteKeyBytes):
	case r.Group != nil:
		to.Hash, err = groupHash(t.step, r.Group)
	case r.Route == routeKey, scans(routeHash, &to.Hash):
	case r.Route == routeAll:
		return &toAll, nil
	case scans(routeShared, &to.Hash):
		to.Claim = keyed.Shared
	case scans(routeTask, &task, &tasks) && tasks == t.step.Tasks && task >= 0 && task < tasks:
		to = &route{savepoint.OfTask, keyed.Home{Hash: savepoint.TaskHash(task, tasks)}}
	default:
		err = fmt.Errorf(`%.80q is no route in a step of %d tasks: give the grouping key as "group"`, r.Route, t.step.Tasks)
	}
	return to, err
}

var toAll = route{savepoint.OfTask, keyed.Home{Claim: keyed.Copied}}

// usualRoute returns that of a new entry whose row gives none: as the program has used the table.
func (t *table) usualRoute(key []byte) (*route, error) {
	to := &route{Home: keyed.Home{Hash: t.ownHash(key)}}
	switch {
	case t.Use == keyed.Tracked|keyed.Broadcast:
		return &toAll, nil
	case t.Use == keyed.Tracked|keyed.Keyed, t.Use&^keyed.Guessed == keyed.Tracked|keyed.Keyed|keyed.Batched:
		to.Claim = keyed.Known
		return to, nil
	case t.Scope == savepoint.OfKey:
		return to, nil
	case t.step.Tasks == 1:
		return &route{savepoint.OfTask, keyed.Home{Hash: savepoint.TaskHash(0, 1)}}, nil
	}
	return nil, errors.New(`it is not known which task needs the entry: give the grouping key of its tuples as "group", or "route":"all" for a broadcast`)
}

// give gives the route to an entry of one of so many tasks, and reports whether that task has it.
func (r *route) give(e *savepoint.Entry, task, tasks int) bool {
	if e.Scope, e.Hash, e.Claim = r.scope, r.Hash, r.Claim; r.Claim == keyed.Copied {
		e.Hash = savepoint.TaskHash(task, tasks)
	}
	has, _ := e.For(task, tasks)
	return has
}

// groupHash returns the hash of a grouping key: one of KeyBy, a field of GroupBy, or a list of such fields.
func groupHash(s *savepoint.Step, group json.RawMessage) (hash uint64, err error) {
	text, err := typedKey(group)
	if err != nil || !json.Valid(group) {
		return 0, errors.New("group: want a key")
	}
	if i := slices.IndexFunc(s.Settings.Keys, func(l string) bool { return l != "" && parseLayout(l) != nil }); i >= 0 {
		keys, err := parseLayout(s.Settings.Keys[i]).parse(text)
		if err != nil {
			return 0, fmt.Errorf("group: %w", err)
		}
		return tuple.Hash(keys[0]), nil
	}
	var fields []json.RawMessage
	if json.Unmarshal(group, &fields) != nil || len(fields) == 0 {
		fields = []json.RawMessage{group}
	}
	for _, field := range fields {
		text, _ := typedKey(field)
		v := []byte(text)
		if field[0] != '"' {
			if v, err = (&layout{kind: "integer"}).appendOne(nil, text); err != nil {
				return 0, errors.New("group: want a text, an integer, or a list of these")
			}
		}
		if len(fields) == 1 {
			return tuple.Hash(v), nil
		}
		hash = short.Fold(hash, len(v), tuple.Hash(v))
	}
	return short.Mix(hash), nil
}

// typedKey returns a key that is shown as JSON as a user types it.
func typedKey(key json.RawMessage) (string, error) {
	text := string(key)
	if text == "" || text == "null" {
		return "", errors.New("the key is missing")
	}
	_ = json.Unmarshal(key, &text) // any other than a text is typed as it is
	return text, nil
}
