package wire

// A TypedReader reads what typed steps write into values of one Go type.
type TypedReader interface {
	// Read sets all of what ptr points to, or nothing if it fails. The result shares nothing with v.
	Read(v []byte, ptr any) error
	// Renamed reports whether v may hold a field whose name in typed steps is not that in package msgpack.
	Renamed(v []byte) bool
}

// TypedReaderOf returns the reader for what ptr points to; nil if there is none. It is for package tuple, which cannot
// import package codec. That sets it, and is part of every program with a bolt.
var TypedReaderOf = func(ptr any) TypedReader { return nil }
