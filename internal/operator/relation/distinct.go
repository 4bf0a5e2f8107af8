package relation

import (
	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/operator"
)

// distinctRows returns an itemizer of one task that gives equal rows one key. The data ends with the row; see tail.
//
// The key is the encoding of the row with its decimals trimmed, since SQL does not tell 1.5 from 1.50.
func distinctRows(t *operator.Type) Itemizer {
	rows, decimals, trimmed := newCoder(t), decimalsOf(t.Type, nil), t.Make()
	return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
		data, err = rows.appendTail(data, row)
		if err != nil {
			return key, data, err
		}
		if decimals == nil {
			return append(key, tail(data)...), data, nil
		}
		if err := rows.decode(tail(data), trimmed); err != nil { // a copy that shares no pointer with the row
			return key, data, err
		}
		decimals(trimmed, func(d *decimal.Decimal) { *d = d.Trim() })
		key, err = rows.append(key, trimmed)
		return key, data, err
	}
}
