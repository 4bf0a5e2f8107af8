package follow

import (
	"database/sql"
	"encoding/binary"
	"net"
	"reflect"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/askback/askback/decimal"
)

// The columns of a row of pgoutput account for each byte that was taken.
func FuzzTuple(f *testing.F) {
	f.Add([]byte("\x00\x03nut\x00\x00\x00\x02abN"))
	f.Add([]byte("\x00\x01t\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, message []byte) {
		var columns tuple
		rest := columns.parse(message)
		if rest == nil {
			return
		}
		size := 2
		for _, text := range columns {
			size++
			if text != nil && (len(text) != 1 || &text[0] != &unchanged[0]) {
				size += 4 + len(text)
			}
		}
		if len(columns) != int(binary.BigEndian.Uint16(message)) || size+len(rest) != len(message) {
			t.Fatalf("%q, and then %q", columns, rest)
		}
	})
}

// A message is taken or refused. The reader has no table, since one needs a server.
func FuzzMessage(f *testing.F) {
	f.Add(byte('B'), make([]byte, 20))
	f.Add(byte('R'), []byte("\x00\x00\x00\x01public\x00t\x00d\x00\x01\x01id\x00\x00\x00\x00\x17\xff\xff\xff\xff"))
	f.Add(byte('I'), []byte("\x00\x00\x00\x01N\x00\x01n"))
	f.Add(byte('T'), []byte("\x00\x00\x00\x01\x00\x00\x00\x00\x01"))
	f.Fuzz(func(t *testing.T, kind byte, message []byte) {
		if len(message) < 4 || kind == 'C' { // next refuses the first, and a commit may ask the server
			return
		}
		r := &reader{input: new(input)}
		_ = r.apply(t.Context(), kind, message, 0)
	})
}

// The text of a column is converted or refused.
func FuzzColumn(f *testing.F) {
	var decoders []func(text []byte)
	for _, c := range []struct {
		into any
		of   column
		seed string
	}{
		{int16(0), column{Base: pgtype.NumericOID}, "12.00"},
		{decimal.Decimal{}, column{Base: pgtype.NumericOID}, "-1.50"},
		{time.Time{}, column{Base: pgtype.TimestamptzOID}, "2026-01-05 12:00:00.5+00 BC"},
		{sql.NullTime{}, column{Base: pgtype.DateOID}, "2026-01-05"},
		{time.Second, column{Base: pgtype.IntervalOID}, "1 day 02:03:04.5"},
		{[2]byte{}, column{Base: pgtype.ByteaOID}, `\x00ff`},
		{net.HardwareAddr{}, column{Base: pgtype.MacaddrOID}, "08:00:2b:01:02:03"},
		{[]*string{}, column{Base: pgtype.TextOID, Array: true}, `[0:1]={"a\"",NULL}`},
		{[][2]int{}, column{Base: pgtype.Int4OID, Array: true}, "{{1,2},{3,4}}"},
		{map[string]any{}, column{Base: pgtype.JSONBOID}, `{"a": [1.5]}`},
	} {
		of := reflect.TypeOf(c.into)
		decode := newDecoder(of, c.of)
		f.Add(uint8(len(decoders)), []byte(c.seed))
		decoders = append(decoders, func(text []byte) { _ = decode(reflect.New(of).UnsafePointer(), text) })
	}
	f.Add(uint8(7), []byte("[1:2000000000]={a}"))
	f.Add(uint8(7), []byte("[1:3]={a}"))
	f.Fuzz(func(_ *testing.T, which uint8, text []byte) { decoders[int(which)%len(decoders)](text) })
}
