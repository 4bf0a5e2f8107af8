package sink

import "bytes"

// SteadyKey returns the function of a stream.KeyedSink for a key that user code computes. A value
// has no key if two calls differ, as with a fresh UUID: a replay must send it to the same task.
func SteadyKey[T any](key func(dst []byte, v T) []byte) func(dst []byte, v T) []byte {
	var last []byte // what the second call returned last
	return func(dst []byte, v T) []byte {
		out := key(dst, v)
		if own := out[len(dst):]; len(own) > 0 && !bytes.Equal(own, last) {
			if last = key(last[:0], v); !bytes.Equal(own, last) {
				last = last[:0]
				return dst
			}
		}
		return out
	}
}
