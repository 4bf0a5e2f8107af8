package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
)

// This file refuses the values that the server would round or cut without an error. It reports all others itself.

// errUnfit marks the error of a value that depends on the type of its column.
var errUnfit = errors.New("the value does not fit")

// moneyOID has no constant in pgx.
const moneyOID = 790

// A modifier of a numeric or a varchar is its scale or its length, and this much more.
const modifierBase = 4

// fit returns the parameter of a value, unless the column would change it.
func (c columnType) fit(parameter any) (any, error) {
	if c.lenient || c.array || parameter == nil {
		return parameter, nil
	}
	text, isText := parameter.(string)
	scale, scaled := c.scale()
	remedy := ""
	switch {
	case scaled && (isText || scale < 0):
		if decimalsOf(textOf(parameter)) > scale {
			remedy = "round it in the program, or give the column more decimals"
		}
	case c.is(pgtype.Float4OID) && !survives(textOf(parameter), 32):
		remedy = "convert it to float32 in the program, or make the column double precision or numeric"
	case c.is(pgtype.Float8OID) && !survives(textOf(parameter), 64):
		remedy = "convert it to float64 in the program, or make the column numeric"
	case c.is(pgtype.VarcharOID) && c.modifier > 0 && strings.HasSuffix(text, " "): // the server cuts only spaces off
		if utf8.RuneCountInString(text) > c.modifier-modifierBase {
			remedy = "shorten it in the program, or make the column longer"
		}
	case c.is(pgtype.NameOID) && len(text) > maxName, c.is(pgtype.QCharOID) && len(textOf(parameter)) > 1:
		remedy = "shorten it in the program, or make the column text"
	}
	if remedy != "" {
		return nil, c.unfit(remedy)
	}
	return parameter, nil
}

func textOf(parameter any) string {
	if text, is := parameter.(string); is {
		return text
	}
	return fmt.Sprint(parameter)
}

func (c columnType) unfit(remedy string) error {
	return fmt.Errorf("%w the type %s: %s", errUnfit, c.declared, remedy)
}

// scale returns how many decimals a column keeps, if it has a fixed number. That may be negative.
func (c columnType) scale() (scale int, fixed bool) {
	if c.modifier > 0 && (c.is(pgtype.NumericOID) || c.is(moneyOID)) {
		const bits, sign = 0x7ff, 0x400
		return ((c.modifier-modifierBase)&bits ^ sign) - sign, true
	}
	return 0, c.integer()
}

// decimalsOf returns the least scale that holds a number: 1 for 2.50, and -2 for 300. It is very low for zero, and for
// a text that is no number.
func decimalsOf(text string) int {
	const none = -1 << 20
	mantissa, exponent, scientific := strings.Cut(strings.ToLower(strings.TrimSpace(text)), "e")
	shift, err := strconv.Atoi(exponent)
	whole, fraction, _ := strings.Cut(strings.TrimLeft(mantissa, "+-"), ".")
	digits := whole + fraction
	if scientific && err != nil || strings.Trim(digits, "0123456789") != "" || strings.Trim(digits, "0") == "" {
		return none
	}
	zeros := len(digits) - len(strings.TrimRight(digits, "0"))
	return len(fraction) - zeros - shift
}

// survives reports whether a float of some size is a number exactly, or is printed as that number.
func survives(text string, bits int) bool {
	text = strings.TrimSpace(text)
	f, err := strconv.ParseFloat(text, bits)
	shortest := strconv.FormatFloat(f, 'f', -1, bits)
	if err != nil || f == 0 || shortest == text { // the server refuses what is no number, or out of range
		return true
	}
	want, isNumber := new(big.Rat).SetString(text)
	if !isNumber { // such as Infinity
		return true
	}
	printed, _ := new(big.Rat).SetString(shortest)
	return want.Cmp(printed) == 0 || want.Cmp(new(big.Rat).SetFloat64(f)) == 0
}

// floatDigits is how many digits of a float64 are always right.
const floatDigits = 15

// float returns the text of a finite float: its shortest one, or for a column that would round that, the text without
// the error of binary arithmetic. So 0.1 + 0.2 fits numeric(10, 2).
func (c columnType) float(f float64, bits int) string {
	scale, scaled := c.scale()
	switch {
	case c.lenient && c.integer():
		whole, _, _ := strings.Cut(strconv.FormatFloat(f, 'f', -1, 64), ".")
		return whole
	case c.is(pgtype.Float8OID):
		bits = 64
	case c.is(pgtype.Float4OID) && float64(float32(f)) == f:
		bits = 32
	}
	text := strconv.FormatFloat(f, 'f', -1, bits)
	if c.lenient || bits == 32 || !c.is(pgtype.Float4OID) && (!scaled || decimalsOf(text) <= scale) {
		return text
	}
	whole, _, _ := strings.Cut(strings.TrimPrefix(text, "-"), ".")
	if len(whole)+scale >= floatDigits { // an error of the last digit cannot be told from a decimal
		return text
	}
	f, _ = strconv.ParseFloat(strconv.FormatFloat(f, 'e', floatDigits-1, 64), 64) // it is a number
	return strconv.FormatFloat(f, 'f', -1, 64)
}

// interval returns the parameter for a number of nanoseconds.
func (c columnType) interval(negative bool, nanoseconds uint64) (any, error) {
	if !c.lenient && nanoseconds%c.intervalUnit() != 0 {
		return nil, c.unfit("round it in the program, as with Round(time.Microsecond), or make the column bigint")
	}
	text := strconv.FormatUint(nanoseconds/1000, 10) + " microseconds"
	if negative {
		text = "-" + text
	}
	return text, nil
}

// intervalUnit returns the least duration that an interval keeps. Its modifier has its fields, and then its decimals.
func (c columnType) intervalUnit() uint64 {
	const hour, minute, second = 1 << 26, 1 << 27, 1 << 28
	switch {
	case c.modifier <= 0:
		return uint64(time.Microsecond)
	case c.modifier&second != 0:
		unit := uint64(time.Second)
		for range min(c.modifier&0xffff, 6) {
			unit /= 10
		}
		return unit
	case c.modifier&minute != 0:
		return uint64(time.Minute)
	case c.modifier&hour != 0:
		return uint64(time.Hour)
	}
	return 1<<64 - 1 // it keeps no hours
}

// document returns the JSON of a value, unless that lacks some of its data.
func (c columnType) document(v reflect.Value) (string, error) {
	text, err := c.jsonOf(v)
	if err != nil || c.watch == nil {
		return text, err
	}
	if lost := c.watch.Lost(methodsOf(v), c.source); lost != nil {
		*c.watch = codec.JSONWatch{} // it reports each type only once
		return "", bolt.Permanent(fmt.Errorf("the value loses data when it is written as JSON: %w", lost))
	}
	return text, nil
}

// unmapped names the embedded fields of a row that have data but no column. It returns nil if there are none.
func unmapped(row reflect.Type) error {
	return codec.Mapping{Tag: "db", Inlines: inlined}.Lost(row, "")
}

// refuseUnmapped returns the error of a row with such fields.
func (f *values) refuseUnmapped(d *database) error {
	if f == nil || f.unmapped == nil || !d.refusesRisks() {
		return nil
	}
	return bolt.Permanent(fmt.Errorf("%v loses data when it is written as a row: %w", f.place.Type(), f.unmapped))
}

// sameTypes returns an outage if a column has another type than values were checked for. The task then restarts.
func (s *core) sameTypes(ctx context.Context, q querier) error {
	now, err := s.db.declarations(ctx, q, &s.Config)
	if err != nil {
		return err
	}
	for i, column := range now {
		if column.declared != s.types[i].declared && column.declared != "" { // the next write reports one that is gone
			return bolt.Outage(fmt.Errorf("column %q %w", s.Columns[i].Name, errAltered))
		}
	}
	return nil
}

// reviewTypes is sameTypes outside of a transaction.
func (s *core) reviewTypes(ctx context.Context) error {
	return s.retry(ctx, func(ctx context.Context) error { return s.sameTypes(ctx, s.db.conn) })
}
