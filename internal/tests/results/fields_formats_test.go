package results

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/debezium"
	"github.com/askback/askback/format/parquet"
)

// A sample is a value, with its text in PostgreSQL and its JSON in an event of Debezium.
type sample[V any] struct {
	value        V
	stored, sent string
}

func is[V any](v V, stored, sent string) sample[V] { return sample[V]{v, stored, sent} }

// An entry is a line of the table. Its rows have the IDs 1, 2 and so on.
type entry struct {
	field              string // that a refusal names
	column, sqlType    string
	connectType        string
	refusing           string
	rows               []sample[any]
	formats            map[string]func(t *testing.T, row sample[any]) (read any, err error)
	postgresConnectors // see fields_postgres_test.go
}

func (e *entry) String() string {
	return fmt.Sprintf("%T in %s %s", e.rows[0].value, e.column, e.sqlType)
}

// field returns the entry of a field's type.
func field[V any](sqlType, connectType, refusing string, values ...sample[V]) entry {
	var rows []sample[one[V]]
	for i, v := range values {
		rows = append(rows, is(one[V]{int64(i + 1), v.value}, v.stored, v.sent))
	}
	return fieldsShape("Probe", "probe "+sqlType, connectType, refusing, rows...)
}

// fieldsShape returns the entry of a type of rows.
func fieldsShape[T any](field, column, connectType, refusing string, rows ...sample[T]) entry {
	e := entry{field: field, connectType: connectType, refusing: refusing, postgresConnectors: connectorsOf[T]()}
	e.column, e.sqlType, _ = strings.Cut(column, " ")
	for _, r := range rows {
		e.rows = append(e.rows, is[any](r.value, r.stored, r.sent))
	}
	through := func(f format.Format[T]) func(*testing.T, sample[any]) (any, error) {
		return func(t *testing.T, row sample[any]) (any, error) { return convert(t, f, f, row.value.(T)) }
	}
	e.formats = map[string]func(*testing.T, sample[any]) (any, error){
		"JSON": through(format.JSON[T]()), "CSV": through(format.CSV[T]()),
		"Avro": through(avro.Plain[T]("")), "Parquet": through(parquet.Format[T]()),
		"Debezium": func(t *testing.T, row sample[any]) (any, error) {
			change, err := fieldsRead(t, debezium.JSON[T](), e.event(row))
			return change.Row, err
		},
	}
	return e
}

func (e *entry) event(row sample[any]) string {
	const event = `{"schema":{"type":"struct","fields":[{"type":"struct","field":"after","fields":[` +
		`{"type":"int64","field":"id"},{%s,"optional":true,"field":%q}]}]},` +
		`"payload":{"op":"c","after":{"id":%d,%[2]q:%[4]s}}}`
	return fmt.Sprintf(event, e.connectType, e.column, reflect.ValueOf(row.value).Field(0).Int(), row.sent)
}

// fieldsRead decodes one record.
func fieldsRead[T any](t *testing.T, f format.Format[T], record string) (v T, err error) {
	ctx := t.Context()
	d, err := f.NewDecoder()
	if err == nil {
		err = d.Decode(ctx, []byte(record), &v)
	}
	return v, err
}

// convert writes a value with one format, and reads it with another.
func convert[W, R any](t *testing.T, from format.Format[W], to format.Format[R], v W) (R, error) {
	var result R
	ctx := t.Context()
	e, errEncoder := from.NewEncoder()
	d, errDecoder := to.NewDecoder()
	if err := cmp.Or(errEncoder, errDecoder); err != nil {
		return result, err
	}
	record, err := e.Append(ctx, nil, &v)
	if err != nil {
		return result, err
	}
	if err := d.Decode(ctx, throughFile(t, e, d, record), &result); err != nil {
		t.Errorf("%#v was written, and cannot be read: %v", v, err)
	}
	return result, nil
}

// checkRefusal compares what a format has refused with the table.
func (e *entry) checkRefusal(t *testing.T, name string, refusal error) {
	t.Helper()
	if (refusal != nil) != strings.Contains(e.refusing, name) {
		t.Errorf("%v: %s: the refusal is %v, and the table has %q", e, name, refusal, e.refusing)
	}
	if refusal == nil {
		return
	}
	text := strings.ToLower(strings.ReplaceAll(refusal.Error(), fmt.Sprintf("%T", e.rows[0].value), ""))
	if !strings.Contains(text, strings.ToLower(e.field)) {
		t.Errorf("%v: %s does not name the field: %v", e, name, refusal)
	}
}

func TestEachTypeInEachFormat(t *testing.T) {
	for _, e := range fieldsTable() {
		for name, through := range e.formats {
			var refusal error
			for _, row := range e.rows {
				got, err := through(t, row)
				refusal = cmp.Or(err, refusal)
				if err == nil && !reflect.DeepEqual(got, row.value) {
					t.Errorf("%v: %s makes %+v of %+v", &e, name, got, row.value)
				}
			}
			e.checkRefusal(t, name, refusal)
		}
	}
}
