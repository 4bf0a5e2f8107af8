package results

import (
	"database/sql"
	"encoding/json"
	"math"
	"net/netip"
	"time"

	"github.com/askback/askback/decimal"
)

type (
	// A one is a row with the field under test.
	one[V any] struct {
		ID    int64
		Probe V
	}

	Stamp struct{ time.Time }
	Money decimal.Decimal
	Visit struct {
		On    Day
		Price decimal.Decimal
	}
	Base struct{ Probe int64 }

	embedsStruct struct {
		ID int64
		Base
	}
	embedsPointer struct {
		ID int64
		*Base
	}
	embedsTime struct {
		ID int64
		time.Time
	}
	embedsDay struct {
		ID int64
		Day
	}
	tagged struct {
		ID    int64
		Probe decimal.Decimal `avro:",decimal(12,2)" parquet:",decimal(12,2)"`
	}
	dated struct {
		ID    int64
		Probe sql.Null[Day] `avro:",date" parquet:",date"`
	}
	plural struct {
		ID     int64
		TagIDs string
	}
)

// These methods are for tuples. No format knows them.
func (m Money) MarshalBinary() ([]byte, error)  { return decimal.Decimal(m).MarshalText() }
func (m *Money) UnmarshalBinary(b []byte) error { return (*decimal.Decimal)(m).UnmarshalText(b) }

// fieldsTable returns the types. Each line has the column's type in PostgreSQL and in Kafka Connect, and the formats that
// refuse the type or one of its values. Each value is followed by its text in PostgreSQL and its JSON from Debezium.
func fieldsTable() []entry {
	const (
		micros   = `"type":"int64","name":"io.debezium.time.MicroTimestamp"`
		zoned    = `"type":"string","name":"io.debezium.time.ZonedTimestamp"`
		date     = `"type":"int32","name":"io.debezium.time.Date"`
		span     = `"type":"int64","name":"io.debezium.time.MicroDuration"`
		cents    = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}`
		document = `"type":"string","name":"io.debezium.data.Json"`
		text     = `"type":"string"`
		long     = `"type":"int64"`

		null     = "NULL"
		atText   = "2031-03-01 05:06:07.089+00"
		atMicros = "1930107967089000"
		wide     = "-123456789012345678901234567890.123456789"
		id       = "0190a5c4-0000-0000-0000-0000000000ff"
	)
	at, day := time.Date(2031, 3, 1, 5, 6, 7, 89e6, time.UTC), Day(time.Date(2031, 3, 1, 0, 0, 0, 0, time.UTC))
	number := decimal.MustParse
	return []entry{
		field("bool", `"type":"int16"`, "", is(true, "true", "1"), is(false, "false", "0")),
		field("int2", `"type":"int16"`, "", is(int8(-128), "-128", "-128")),
		field("int8", long, "", is(int64(math.MinInt64), "-9223372036854775808", "-9223372036854775808")),
		field("numeric", text, "Avro", is(uint64(math.MaxUint64), "18446744073709551615", `"18446744073709551615"`)),
		field("float4", `"type":"float"`, "", is(float32(0.1), "0.1", "0.1")),
		field("float8", `"type":"double"`, "JSON CSV",
			is(1.234, "1.234", "1.234"), is(math.Inf(1), "Infinity", `"Infinity"`)),
		field("text", text, "", is("", "", `""`), is(` =é,"`, ` =é,"`, `" =é,\""`)),
		field("bytea", `"type":"bytes"`, "CSV", is([]byte{0, 0xff}, `\x00ff`, `"AP8="`)),
		field("uuid", text, "", is([16]byte{0x01, 0x90, 0xa5, 0xc4, 15: 0xff}, id, `"`+id+`"`)),
		field("inet", text, "", is(netip.MustParseAddr("10.0.0.1"), "10.0.0.1/32", `"10.0.0.1"`)),

		field("numeric", text, "",
			is(number("12.50"), "12.50", `"12.50"`), is(number("-1.005"), "-1.005", `"-1.005"`),
			is(number(wide), wide, `"`+wide+`"`), is(number("NaN"), "NaN", `"NaN"`)),
		field("numeric", cents, "", is(Money(number("-12.50")), "-12.50", `"+x4="`)),
		field("numeric", cents, "", is(new(number("0.00")), "0.00", `"AA=="`), is[*decimal.Decimal](nil, null, "null")),
		fieldsShape("Probe", "probe numeric", text, "Avro Parquet",
			is(tagged{1, number("-12.50")}, "-12.50", `"-12.50"`), is(tagged{2, number("1.005")}, "1.005", `"1.005"`),
			is(tagged{3, number("12345678901.00")}, "12345678901.00", `"12345678901.00"`)),

		field("timestamptz", zoned, "", is(at, atText, `"2031-03-01T05:06:07.089Z"`)),
		field("date", date, "", is(day, "2031-03-01", "22339")),
		field("text", zoned, "", is(Day(at), "2031-03-01T05:06:07.089Z", `"2031-03-01 05:06:07.089+00"`)),
		field("timestamptz", micros, "", is(Stamp{at}, atText, atMicros)),
		field("interval", span, "Parquet", is(90*time.Second, "00:01:30", "90000000")),

		field("int8", long, "", is(new(int64(0)), "0", "0"), is[*int64](nil, null, "null")),
		field("int8", long, "", is(sql.NullInt64{Valid: true}, "0", "0"), is(sql.NullInt64{}, null, "null")),
		field("text", text, "", is(sql.NullString{Valid: true}, "", `""`), is(sql.NullString{}, null, "null")),
		field("timestamptz", micros, "",
			is(sql.NullTime{Time: at, Valid: true}, atText, atMicros), is(sql.NullTime{}, null, "null")),
		field("numeric", cents, "",
			is(sql.Null[decimal.Decimal]{V: number("-12.50"), Valid: true}, "-12.50", `"+x4="`),
			is(sql.Null[decimal.Decimal]{}, null, "null")),
		fieldsShape("Probe", "probe date", date, "",
			is(dated{1, sql.Null[Day]{V: day, Valid: true}}, "2031-03-01", "22339"), is(dated{ID: 2}, null, "null")),

		field("int8[]", `"type":"array","items":{`+long+`}`, "CSV", is([]int64{1, -2}, "{1,-2}", "[1,-2]")),
		field("date[]", `"type":"array","items":{`+date+`}`, "CSV", is([]Day{day}, "{2031-03-01}", "[22339]")),
		field("jsonb", document, "", is(Visit{day, number("12.50")}, `{"On": "2031-03-01T00:00:00Z", "Price": 12.50}`,
			`"{\"on\":\"2031-03-01 00:00:00+00\",\"price\":12.50}"`)),
		field("jsonb", document, "CSV Avro Parquet",
			is(map[string]any{"a": 0.1, "b": json.Number("1790123456789012345")}, `{"a": 0.1, "b": 1790123456789012345}`,
				`"{\"a\":0.1,\"b\":1790123456789012345}"`)),
		field("jsonb", document, "CSV Avro Parquet", is[any](json.Number("9007199254740993"), "9007199254740993",
			`"9007199254740993"`), is[any](nil, null, "null")),

		fieldsShape("Probe", "probe int8", long, "", is(embedsStruct{1, Base{7}}, "7", "7")),
		fieldsShape("Base", "probe int8", long, "CSV Parquet Debezium PostgreSQL", is(embedsPointer{1, &Base{7}}, "7", "7")),
		fieldsShape("Time", "time timestamptz", micros, "JSON", is(embedsTime{1, at}, atText, atMicros)),
		fieldsShape("Day", "day date", date, "", is(embedsDay{1, day}, "2031-03-01", "22339")),
		fieldsShape("TagIDs", "tag_ids text", text, "", is(plural{1, "a"}, "a", `"a"`)),
		fieldsShape("TagIDs", "tag_i_ds text", text, "", is(plural{1, "a"}, "a", `"a"`)),
		fieldsShape("TagIDs", "tagIds text", text, "", is(plural{1, "a"}, "a", `"a"`)),
	}
}
