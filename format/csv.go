package format

import (
	"context"
	"time"

	"github.com/askback/askback/format/internal/csv"
)

// CSV is the format of structs as rows of a table. The manual is docs/connect/formats.md.
//
// The header of a file says which column belongs to which field. A column's name is the field's,
// or that of its tag. Case, spaces, underscores and hyphens do not count, and other columns are
// ignored:
//
//	type Sale struct {
//		SoldAt   time.Time                       // "sold_at", "Sold At"
//		Amount   float64  `csv:"Amount (EUR)"`
//		Discount *float64                        // nil if the cell is empty
//		Note     string   `csv:",optional"`      // the column may be missing
//		Returned int      `csv:",omitzero"`      // zero if the cell is empty
//		Cache    []int    `csv:"-"`
//	}
//
// A field is a string, a []byte, a number, a decimal.Decimal, a bool, a time.Time, a time.Duration, a UUID as
// [16]byte, a type with the methods UnmarshalText and MarshalText, a pointer or an sql.Null type of one of these, or
// a struct of such fields.
//
// Numbers may be spelled as 1,234.5, 1.234,5, 1 234,5, 1'234.5, 1.2e3, (5) or 5-, and booleans as true, yes, on, t, y
// or 1. Dates may be spelled as 2026-03-14, 20260314, 14.03.2026, 3/14/2026 or 14 Mar 2026, with or without a time and
// an offset. For these types NULL, NA, N/A and \N count as empty. A cell such as ="000417" is read as 000417.
//
// A value with two readings, such as 03/04/2026 or 1.234, is an error that names the option which decides it. So is \N
// in a field of text, NULL in a pointer to one, and a row whose texts stand in single quotes.
//
// The header is the first of 50 rows that names all required columns, and may have 512 KiB. Repeated headers are
// skipped, and one with other columns fails the job. An unclosed quote makes its own line a bad record. A followed file
// waits for the next quote to find that out; rotate it to continue at once.
//
// A written file begins with a header, and has UTF-8, line feeds and times in RFC 3339. It reads back as the same
// values; NaN, infinity and a row of only nil strings are refused. Text that a spreadsheet would take for a formula is
// written behind an apostrophe, which reading takes away; see NoFormulaGuard.
func CSV[T any](options ...CSVOption) Format[T] {
	f := new(csvFormat[T])
	for _, o := range options {
		if o.set != nil {
			o.set(&f.options)
		}
	}
	return f
}

type csvFormat[T any] struct{ options csv.Options }

func (f *csvFormat[T]) NewDecoder() (Decoder[T], error) {
	d := new(csvDecoder[T])
	core, err := csv.NewDecoder(f.options, &d.value)
	if err != nil {
		return nil, err
	}
	d.splitter, d.core = core, core
	return d, nil
}

func (f *csvFormat[T]) NewEncoder() (Encoder[T], error) {
	e := new(csvEncoder[T])
	core, err := csv.NewEncoder(f.options, &e.value)
	if err != nil {
		return nil, err
	}
	e.FileEncoder, e.core = core, core
	return e, nil
}

type csvDecoder[T any] struct {
	splitter
	core  *csv.Decoder
	value T // the places of the fields are in it
}

func (d *csvDecoder[T]) Decode(ctx context.Context, record []byte, v *T) error {
	var zero T
	d.value = zero
	if err := d.core.Read(ctx, record); err != nil {
		return err
	}
	*v = d.value
	err := d.core.CheckBreaks(record)
	if err != nil {
		*v = zero
	}
	return err
}

type csvEncoder[T any] struct {
	FileEncoder
	core  *csv.Encoder
	value T // likewise
}

func (e *csvEncoder[T]) Append(ctx context.Context, dst []byte, v *T) ([]byte, error) {
	e.value = *v
	return e.core.AppendRow(ctx, dst)
}

// A CSVOption changes how CSV reads or writes. Of two that contradict each other the later counts.
type CSVOption struct{ set func(*csv.Options) }

// Columns names the columns of records that have no header, such as those of Kafka, in their
// order. A name that no field has stands for a column that is ignored. No header is written.
func Columns(names ...string) CSVOption {
	names = append([]string{}, names...) // not nil
	return CSVOption{func(o *csv.Options) { o.Columns = names }}
}

// Separator sets the character between cells. A space stands for each run of spaces and tabs. By
// default the header shows whether it is a comma, a semicolon, a tab or a pipe. In writing, and with
// Columns, the default is a comma.
func Separator(c rune) CSVOption { return CSVOption{func(o *csv.Options) { o.Separator = c }} }

// Comment skips the lines of a file that begin with a prefix, such as "#". With "" there are none.
func Comment(prefix string) CSVOption {
	return CSVOption{func(o *csv.Options) { o.Comment, o.Settled = prefix, o.Settled|csv.AboutComments }}
}

// HeaderPrefix declares that the header is the line that begins with a prefix, such as "#Fields:" in
// the logs of IIS and CloudFront. Its names may be separated by spaces.
func HeaderPrefix(prefix string) CSVOption {
	return CSVOption{func(o *csv.Options) { o.HeaderPrefix = prefix }}
}

// ShortRows reads the cells that a row lacks at its end as NULL. An optional field stays zero.
func ShortRows() CSVOption { return CSVOption{func(o *csv.Options) { o.ShortRows = true }} }

// LongRows ignores the cells of a row that follow its last column, as in logs whose writer adds fields at the end. A
// value that has the separator must then stand in quotes, or it moves the later values to wrong fields.
func LongRows() CSVOption { return CSVOption{func(o *csv.Options) { o.LongRows = true }} }

// Null sets the word for a missing value, such as `\N` or "-". Without quotes around it, it is nil in a
// pointer, "" in a string, and an error in a number. An empty cell is then the empty string. With "" no word
// is special in a field of text.
func Null(word string) CSVOption {
	return CSVOption{func(o *csv.Options) { o.Null, o.Settled = word, o.Settled|csv.AboutNull }}
}

// Quotes declares whether cells may stand in double quotes, as they may by default. If not, a cell is
// the text between its separators, with its quotes, spaces and apostrophes. Either way, single quotes are then text.
func Quotes(on bool) CSVOption {
	return CSVOption{func(o *csv.Options) { o.NoQuotes, o.Settled = !on, o.Settled|csv.AboutQuotes }}
}

// BackslashEscapes declares whether a backslash escapes the next character, as in the text exports of
// MySQL and PostgreSQL. If so, cells keep their spaces and apostrophes, and Null is `\N` by default.
func BackslashEscapes(on bool) CSVOption {
	return CSVOption{func(o *csv.Options) { o.Escapes = on }}
}

// NoFormulaGuard writes text such as =A1 without an apostrophe before it. In reading it takes none
// away, and keeps ="000417" as it is. A spreadsheet that opens the file computes such cells.
func NoFormulaGuard() CSVOption { return CSVOption{func(o *csv.Options) { o.NoGuard = true }} }

// DecimalPoint declares that 1,234.5 is how numbers are written. So 1.234 is less than two.
func DecimalPoint() CSVOption { return CSVOption{func(o *csv.Options) { o.Decimal = '.' }} }

// DecimalComma declares that 1.234,5 is how numbers are written. So 1,234 is less than two.
func DecimalComma() CSVOption { return CSVOption{func(o *csv.Options) { o.Decimal = ',' }} }

// DayFirst reads 03/04/2026 and 03/04/26 as 3 April. Two digits are a year from 1969 to 2068.
func DayFirst() CSVOption { return CSVOption{func(o *csv.Options) { o.Order = csv.DayFirst }} }

// MonthFirst reads 03/04/2026 and 03/04/26 as 4 March. Two digits are a year from 1969 to 2068.
func MonthFirst() CSVOption { return CSVOption{func(o *csv.Options) { o.Order = csv.MonthFirst }} }

// TimeLayout reads times by a layout of package time, in place of the usual spellings. The layouts
// "unix" and "unixmilli" are seconds and milliseconds since 1970, and "excel" is a spreadsheet's
// days since 30 December 1899. RFC 3339 is still read, and written. A layout with a gap, such as a
// day without a year, fails the job at the first cell that it reads.
func TimeLayout(layout string) CSVOption {
	return CSVOption{func(o *csv.Options) { o.Layout = layout }}
}

// Zone sets the time zone of dates and times that have no offset; without it they are errors. All
// times are returned and written in this zone. time.Local is refused, since it differs between
// machines.
//
// A time that the clocks skip is an error. So is one that they show twice, unless EarlierTime is
// given.
func Zone(zone *time.Location) CSVOption {
	return CSVOption{func(o *csv.Options) { o.Zone, o.HasZone = zone, true }}
}

// EarlierTime reads a time that the clocks of the Zone show twice, as when summer time ends, as
// the first of the two.
func EarlierTime() CSVOption { return CSVOption{func(o *csv.Options) { o.Earlier = true }} }

// KeepTotals reads a row that has only numbers behind a word such as "Total" as a record. Without it
// that is an error, since a sum over the file would count everything twice.
func KeepTotals() CSVOption { return CSVOption{func(o *csv.Options) { o.KeepTotals = true }} }

// Windows1252 reads a row that is not UTF-8 as Windows-1252, which includes the letters of
// Latin-1. Excel saves "CSV" so in western Europe and the Americas. What is written is always
// UTF-8.
func Windows1252() CSVOption { return CSVOption{func(o *csv.Options) { o.Windows1252 = true }} }
