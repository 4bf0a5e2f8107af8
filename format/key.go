package format

// A KeyEncoder is an Encoder that can tell keys apart without I/O. A sink needs that to share
// keys among its tasks. Those of JSON, Text, Bytes, Func, Avro and Protobuf are such encoders.
type KeyEncoder[T any] interface {
	// AppendKey appends the same bytes for all values that have the same record, such as the record
	// without the id of its schema. Its result, also an error, follows from *v alone.
	AppendKey(dst []byte, v *T) ([]byte, error)
}

func (f funcs[T]) AppendKey(dst []byte, v *T) ([]byte, error) { return f.encode(dst, *v) }

func (e *jsonEncoder[T]) AppendKey(dst []byte, v *T) ([]byte, error) {
	out, _, err := e.write(dst, v)
	return out, err
}
