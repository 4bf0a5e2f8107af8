package relation

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/state"
)

// A badField is a field that its source could not decode. A base table keeps the rest of the row,
// for a later patch, and emits a fault for each such field in place of the row.
type badField struct {
	Field string // "": the whole row
	Error string
}

func (s *base) openBad(ctx bolt.Context) (err error) {
	if !s.x.Rules().KeepsBadRows() {
		return nil
	}
	s.bad, err = state.Open[string, []badField](ctx, "bad")
	if err == nil {
		s.x.Exports(operator.ByKey("bad", s.bad))
	}
	return err
}

// badFields returns those of a key; nil if its row is good.
func (s *base) badFields(key []byte) []badField {
	if s.bad == nil || s.bad.Len() == 0 {
		return nil
	}
	fields, _ := s.bad.Peek(key)
	return fields
}

// updateBad applies a record to the bad fields of its key, and returns them.
func (s *base) updateBad(r *Record, were []badField) (are []badField) {
	named := strings.Split(string(r.Keep), ",")
	for _, f := range were {
		switch {
		case r.Op == opFault && f.Field != string(r.Keep):
			are = append(are, f)
		case r.Op == opPut && len(r.Keep) > 0 && (f.Field == "" || slices.Contains(named, f.Field)):
			are = append(are, f)
		}
	}
	if r.Op == opFault {
		are = append(are, badField{string(r.Keep), string(r.Row)})
	}
	if are == nil {
		s.bad.Delete(operator.View(r.Key))
	} else {
		*s.bad.At(r.Key) = are
	}
	return are
}

// lackKept marks the fields that a patch keeps of a row that is not there, and returns all bad fields of its key.
func (s *base) lackKept(r *Record, bad []badField) []badField {
	const text = "table %q: a patch keeps the field %s of a row that is not there: write that column anew, " +
		"have the source send whole rows, or leave the field out of the row type; %s of key %.100q"
	for field := range strings.SplitSeq(string(r.Keep), ",") {
		bad = append(bad, badField{field, fmt.Sprintf(text, s.Name, field, withhold.AtTuple, r.Key)})
	}
	*s.bad.At(r.Key) = bad
	return bad
}

// emitKey emits the faults of a key, or else its row if it has one.
func (s *base) emitKey(key []byte, row operator.Ref, bad []badField, n, round int64) {
	for _, f := range bad {
		s.out.emitFault(newFault(errors.New(f.Error), s.Name, key, []byte(f.Field)), n, round)
	}
	if bad == nil && row != nil {
		s.emit(row, n, round)
	}
}

func (s *base) emitAllBad(n, round int64) {
	if s.bad == nil {
		return
	}
	for key, fields := range s.bad.All() {
		s.emitKey([]byte(key), nil, fields, n, round)
	}
}

func (s *base) clearBad() {
	if s.bad == nil {
		return
	}
	for key := range s.bad.All() {
		s.bad.Delete(key)
	}
}
