package format

import "encoding/json"

// JSON is the format of values as encoding/json reads and writes them: in a file, one on each line.
func JSON[T any]() Format[T] {
	return Func(
		func(record []byte) (v T, err error) {
			err = json.Unmarshal(record, &v)
			return v, err
		},
		func(dst []byte, v T) ([]byte, error) {
			record, err := json.Marshal(v)
			return append(dst, record...), err
		})
}
