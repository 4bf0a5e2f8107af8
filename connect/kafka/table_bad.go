package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/base/withhold"
)

// A fieldsError is about some fields of a change event. Its edit and its other fields are valid.
type fieldsError struct {
	error
	fields []string
}

func (e fieldsError) BadFields() []string { return e.fields }

// badFields returns the fields that an error is about; nil if it is about the whole record.
func badFields(err error) []string {
	if err == nil { // before the variable below is allocated
		return nil
	}
	var some interface{ BadFields() []string }
	if !errors.As(err, &some) {
		return nil
	}
	return some.BadFields()
}

// wholeTable is the key under which a table is bad as a whole. No change event has it, so only a clear heals it.
const wholeTable = "primary key"

// judge turns the event in the first slot into a failure of its key, unless its record gives that key a valid row.
// Cause is the error of decoding the record, or nil. Judge returns an error if the record has no usable key.
func (r *tableReader) judge(ctx context.Context, t *track, cause error, limit sizes.Limit) error {
	e := (*edit)(r.Slot(0))
	if cause != nil && badFields(cause) == nil {
		if err := r.findKey(ctx, t, cause, limit); err != nil {
			return err
		}
		r.fail(t, e, describeBad(e.Key, nil, cause), nil)
		return nil
	}
	if e.Op == opClear {
		r.bad, t.Seen, t.Origin = nil, 0, 0
		r.load.Bad, r.load.Patched, r.load.Shape = false, false, shape{}
		r.settle()
		return nil
	}
	if t.event != nil {
		if altered, err := r.altered(t, e); altered || err != nil {
			return err
		}
	}
	if len(e.Keep) > 0 && !r.load.Patched {
		r.load.Patched = true
		r.settle()
	}
	if cause == nil && len(r.bad) == 0 {
		return nil
	}

	fields := badFields(cause)
	before, wasBad := r.bad[e.Key]
	kept := slices.DeleteFunc(slices.Clone(e.Keep), func(field string) bool {
		return !wasBad || before != nil && !slices.Contains(before, field)
	})
	if len(kept) > 0 {
		cause = fmt.Errorf("it keeps the large values of the fields %v, which the record before it did not give: "+
			"write these columns anew, or %s", kept, sendLarge)
		fields = slices.Concat(kept, fields)
	}
	if len(kept) > 0 && before == nil { // the key may have no row to patch
		fields = nil
	}
	if cause != nil {
		r.fail(t, e, describeBad(e.Key, fields, cause), fields)
	} else if wasBad {
		delete(r.bad, e.Key)
		r.noteBad()
	}
	return nil
}

// findKey sets the event to a delete of the key of a record that cannot be decoded. It returns cause if there is none.
func (r *tableReader) findKey(ctx context.Context, t *track, cause error, limit sizes.Limit) error {
	tombstone := t.head
	tombstone.value = nil
	err := limit.Check(len(tombstone.key))
	if err == nil {
		err = t.decode(ctx, &tombstone, r.Slot(0))
	}
	if err == nil || stopsReading(ctx, err) {
		return err
	}
	return cause
}

// describeBad returns what is wrong with the record of a key. Users' data follows the mark of package withhold.
func describeBad(key string, fields []string, cause error) string {
	if !strconv.CanBackquote(key) {
		key = strconv.Quote(key)
	}
	text := strings.ReplaceAll(cause.Error(), "\n", "; ")
	what := "row"
	if len(fields) > 0 {
		what = "field " + strings.Join(fields, ", ")
	}
	return fmt.Sprintf("gives no valid %s: write its key again, or change the row type; %s of key %.100s: %.1000s",
		what, withhold.AtTuple, key, text)
}

// fail makes an edit the failure of its key. Without fields the whole record is at fault.
//
// The reason and the fields precede the rest of Keep: logs hold edits, so these can gain no field.
func (r *tableReader) fail(t *track, e *edit, what string, fields []string) {
	why := fmt.Sprintf("kafka: table %q: record %s%d %s", r.name, t.prefix, t.head.offset, what)
	e.Op = opPutFail
	if fields == nil {
		e.Op = opFail
	}
	e.Keep = append([]string{why, strings.Join(fields, ",")}, e.Keep...)
	if r.bad == nil {
		r.bad = map[string][]string{}
	}
	r.bad[strings.Clone(e.Key)] = fields
	r.noteBad()
}

// failure returns what fail has stored in an edit. The one field "" stands for the whole row.
func (e *edit) failure() (why string, fields, keep []string) {
	return e.Keep[0], strings.Split(e.Keep[1], ","), e.Keep[2:]
}

// noteBad has the position tell whether there are bad keys. The next start then reads their records again.
func (r *tableReader) noteBad() {
	bad := len(r.bad) > 0
	if bad != r.load.Bad {
		r.load.Bad = bad
		r.settle()
	}
}
