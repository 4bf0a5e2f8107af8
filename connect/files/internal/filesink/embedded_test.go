package filesink

import (
	"encoding/hex"
	"math/big"
	"testing"
	"time"

	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

type (
	counted struct {
		time.Time
		Count int
	}
	hexID [2]byte
	// A dated has a text form of its own, and the AppendText of its time.
	dated struct {
		time.Time
		Place string
	}
)

func (i hexID) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, i[:]), nil }
func (d dated) MarshalText() ([]byte, error) { return []byte(d.Format("2006 ") + d.Place), nil }

// The methods of an embedded field do not stand for the struct around it.
func TestEmbeddedTextFormLosesNoField(t *testing.T) {
	when := time.Date(2026, 9, 21, 16, 13, 0, 0, time.FixedZone("", 7200))
	c := counted{when, 3}
	wantLine(t, c, "2026-09-21T14:13:00Z\t3")
	wantLine(t, struct{ counted }{c}, "2026-09-21T14:13:00Z\t3")
	wantLine(t, struct {
		Key   string
		Value counted
	}{"a", c}, "a\t2026-09-21T14:13:00Z\t3")
	wantLine(t, struct {
		N int
		hexID
	}{1, hexID{10, 11}}, "1\t0a0b")
	wantLine(t, struct {
		*big.Int
		None *big.Int
		When *time.Time
	}{big.NewInt(-5), nil, &when}, "-5\t\t2026-09-21T14:13:00Z")
	wantLine(t, dated{when, "Rome"}, "2026 Rome")
	wantLine(t, struct {
		time.Time
		cache int
	}{when, 1}, "2026-09-21T16:13:00+02:00")
}

func TestJSONLosesNoField(t *testing.T) {
	const hidden = "has the method MarshalJSON of an embedded field, which leaves out its other fields: name that field"
	refused(t, Sink[counted]("x", JSON()), "filesink.counted "+hidden)
	refused(t, Sink[struct{ All map[string][]*counted }]("x", JSON()), "filesink.counted "+hidden)
	refused(t, Sink[dated]("x", JSON()), "filesink.dated "+hidden)
	refused(t, Sink[map[string]big.Int]("x", JSON()), "big.Int would be written as {}")
	type pointing struct {
		*time.Time
		N int
	}
	refused(t, Sink[pointing]("x", JSON()), "filesink.pointing "+hidden)

	type sum struct{ N big.Int }
	type only struct {
		time.Time
		Cache int `json:"-"`
	}
	line := must.Get(must.Get(jsonOf[sum](new(Options)))(nil, sum{*big.NewInt(7)}))
	line = must.Get(must.Get(jsonOf[only](new(Options)))(line, only{}))
	if want := `{"N":7}"0001-01-01T00:00:00Z"`; string(line) != want {
		t.Errorf("%s, want %s", line, want)
	}
}

// refusesIfLost writes two different values. The type must be refused exactly if their lines are equal.
func refusesIfLost[T any](t *testing.T, json bool, a, b T) {
	t.Helper()
	earlier := must.Get(formatterOf[T](&Options{json: json, rules: rules.Eighth}))
	first, second := must.Get(earlier(nil, a)), must.Get(earlier(nil, b))
	o := &Options{json: json}
	_, err := must.Get(formatterOf[T](o))(nil, b)
	if lost := string(first) == string(second); lost != (err != nil || o.unwritten != nil) {
		t.Errorf("%T is written as %q and %q; the errors are %v, %v", a, first, second, err, o.unwritten)
	}
}

func TestNoFieldIsLostInSilence(t *testing.T) {
	type (
		Day     time.Time
		base    struct{ M int }
		withDay struct {
			Day
			N int
		}
		withTime struct {
			time.Time
			N int
		}
		withPointer struct {
			*base
			N int
		}
	)
	at := time.Unix(1, 0)
	for _, json := range []bool{false, true} {
		refusesIfLost(t, json, withDay{}, withDay{Day: Day(at)})
		refusesIfLost(t, json, withPointer{}, withPointer{base: &base{1}})
		refusesIfLost(t, json, time.Time{}, at)
		refusesIfLost(t, json, big.NewInt(1), big.NewInt(2))
	}
	refusesIfLost(t, false, withTime{}, withTime{Time: at})
	refusesIfLost[any](t, true, Day{}, Day(at))
	refusesIfLost[any](t, true, time.Time{}, at)
}

func TestRelease04EscapesNothing(t *testing.T) {
	type pair struct{ A, B string }
	write := must.Get(formatterOf[pair](&Options{rules: rules.Eighth}))
	if line := must.Get(write(nil, pair{`\`, "\n"})); string(line) != "\\\t\n" {
		t.Errorf("the line is %q", line)
	}
}
