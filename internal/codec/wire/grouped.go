package wire

// Grouped returns the bytes of a value that a grouping hashes.
func Grouped(v []byte) []byte {
	if len(v) > 0 && v[0]&0xe0 == FixStr {
		return v[1:]
	}
	return groupedOther(v)
}

// groupedOther is Grouped for all but short strings. Grouped is inlined without it.
func groupedOther(v []byte) []byte {
	if len(v) == 0 {
		return nil
	}
	if Width[v[0]] != 0 && v[0] <= Int64 { // a number
		return v
	}
	if c, ok := Content(v); ok {
		return c
	}
	if timestamp, _, ok := Zoned(v); ok { // equal instants go to one task
		return timestamp
	}
	return v
}
