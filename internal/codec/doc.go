// Package codec carries Go values in tuples, keys and state.
//
// A [Form] is derived once for a type, by reflection. It writes values into rows, and makes a [FormReader] for each stream
// that they are read from. A [KeyForm] does the same for keys, and a [Whole] for state. None of them reflects upon a
// value, except upon maps, interfaces and types with a form of their own. A Form and a KeyForm allocate nothing for numbers, booleans,
// times, []byte, and structs and arrays of these.
//
//	c, err := codec.Exact(reflect.TypeFor[Word]())   // when the topology is built; an error lists all that is wrong
//	c.Append(row, unsafe.Pointer(&word)); row.Emit() // for each tuple
//
//	r, err := c.Bind(input.Fields())                 // once for each input
//	err = r.Decode(t, unsafe.Pointer(&word))         // for each tuple
//
// A value that [Exact] wrote comes back as it was; package stream lists the exceptions. [For] and [WithOffsets] write
// the bytes of formats 1 and 2, for the replay of their logs. The readers of each form take the bytes of all three.
//
// # Types
//
// The exported fields of a struct are the fields of the tuple, in their order. A tag names one, `askback:"name"`, or
// leaves it out, `askback:"-"`; names are 1 to 64 of A-Z a-z 0-9 _ -. Any other type is the one field "value".
//
//	Go                                          in a tuple
//	bool, integers, floats, string              as Row.Bool, Int, Uint, Float and String write them
//	[]byte                                      a string; binary if it is empty and not nil
//	[n]byte                                     binary
//	time.Time                                   a timestamp; outside of UTC an extension with the zone (zone.go)
//	slices, arrays                              an array
//	maps                                        a map, in the order of the encoded keys
//	structs                                     a map by the names of the fields, in the order of the encoded names
//	pointers                                    nil, or what it points to
//	any                                         what it holds, if that is decoded JSON or the like (dynamic.go)
//
// The same holds for types that are defined as one of these, unless they have a form of their own. The first that applies is:
//
//	a codec given to Register                   binary
//	net.IP, big.Float, url.URL                  see standard.go
//	encoding.BinaryMarshaler and -Unmarshaler   binary
//	encoding.TextMarshaler and -Unmarshaler     a string
//	a generated protobuf message                binary, marshalled deterministically
//
// The fields of an embedded struct count as those of the struct around it. Unlike in encoding/json, two fields of one
// name are an error, however deep they are. An embedded time, and an embedded type with a tag or a form, is a field like
// any other: its methods are not the form of the struct around it. Any other embedded pointer is an error.
//
// The error lists the parts of a type that cannot be carried without a form: other interfaces, channels, functions, uintptr and
// unsafe pointers, complex numbers, types that contain themselves, fields that are not exported and would be lost, and
// types too wide, deep or large.
//
// # A type may gain fields
//
// A stream is read by the names of its fields, and a nested struct by those in the map. A field that is not there is
// read as its zero value, and one that the type does not have is ignored; so a type may gain, lose and reorder fields,
// and integers may change their width as long as the values fit. Renaming a field is losing one and gaining another:
// keep the old name in a tag. A tuple does not hold the names of its own fields, so it must be read with those that it was
// written with; [Form.Layout] tells whether two types agree in them.
//
// # The same value always gives the same bytes
//
// Replay and grouping depend on it, and a value that was read is written with the bytes that it came from. Maps are written
// in order. Every NaN is written alike, and is read as math.NaN. -0 and 0 differ as values, and are one key, as in a Go
// map. A nil slice or map differs from an empty one. A time loses its monotonic reading.
//
// # Hostile bytes
//
// Tuples come over a network, and so do keys in snapshots. A value of another type is an error that names the field and the
// type found. No bytes make a reader panic. They make it allocate no more than a fixed multiple of their length: the size
// of the largest type that stands in a slice, in a map or behind a pointer, which is at most 64 KiB, for each byte. The name
// of a zone makes it read that zone's file, and the process keeps at most 12,288 locations.
package codec
