package format

import (
	"cmp"
	"fmt"
)

// The methods in this file tell a sink of files how to name a format's files, and which rows may share one.

// Extension returns that of JSON lines.
func (*jsonFormat[T]) Extension() string { return ".jsonl" }

// Extension returns that of a table.
func (f *csvFormat[T]) Extension() string {
	if f.options.Separator == '\t' {
		return ".tsv"
	}
	return ".csv"
}

// Dialect returns what, besides a header, must be equal for rows to go into one file.
func (f *csvFormat[T]) Dialect() string {
	o := f.options
	return fmt.Sprintf("%q %q %q %t %t %t %t", o.Columns, cmp.Or(o.Separator, ','), o.Null, o.NoQuotes, o.Escapes, o.NoGuard, o.Decimal == ',')
}

// Extension returns that of lines of text.
func (funcs[T]) Extension() string { return ".txt" }

// EncodeFunc returns the function that writes the lines.
func (f funcs[T]) EncodeFunc() any { return f.encode }
