package results

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"time"
	_ "time/tzdata" // the results do not depend on the zones that the machine has
)

// A value is what every stage reads and emits. With one type, few generic instances are compiled.
type value struct {
	Key   string
	N     int64
	At    time.Time
	Raw   raw
	Right bool // it is for the right side of a join
}

func (v value) key() string     { return v.Key }
func (v value) when() time.Time { return v.At }

// String shows all that a function can find out about the value. Values are compared by it.
func (v value) String() string {
	side := ""
	if v.Right {
		side = " right"
	}
	return stamp(v.At) + " " + v.Key + " " + strconv.FormatInt(v.N, 10) + " " + string(v.Raw) + side
}

// stamp shows a time with its zone. The offset of half a year later shows whether the zone still has its rules.
func stamp(at time.Time) string {
	return at.Format("2006-01-02T15:04:05.999999999Z07:00(MST") + at.AddDate(0, 6, 0).Format(",Z07)")
}

// owned returns the value with bytes of its own.
func (v value) owned() value {
	v.Raw = raw(string(v.Raw))
	return v
}

func quoted(format string, args ...any) raw { return raw(`"` + fmt.Sprintf(format, args...) + `"`) }

func hash(text string) int64 {
	h := fnv.New32a()
	h.Write([]byte(text))
	return int64(h.Sum32() >> 8)
}

func zone(name string) *time.Location {
	loc, err := time.LoadLocation(name)
	if err != nil {
		panic(err)
	}
	return loc
}

var (
	newYork   = zone("America/New_York")
	kathmandu = zone("Asia/Kathmandu")
	havana    = zone("America/Havana")      // its clocks change at midnight
	lordHowe  = zone("Australia/Lord_Howe") // its clocks change by half an hour
	zones     = []*time.Location{time.UTC, newYork, newYork, kathmandu, time.FixedZone("", -7*3600), time.FixedZone("EAT", 3*3600)}
)

// A keying is a way to compute the key of a value.
type keying struct {
	name string
	of   func(value) string
}

var keyings = []keying{
	{"Key", value.key},
	{"Key", value.key},
	{"Key", value.key},
	{"local day", func(v value) string { return v.At.Format("Jan02") }},
	{"local hour", func(v value) string { return "h" + strconv.Itoa(v.At.Hour()%3) }},
}

// canonical returns a function after which values of one key and instant are equal. It goes before steps for which
// the order of arrival decides between such values.
func canonical(by keying) func(value) value {
	return func(v value) value {
		key := by.of(v)
		h := hash(fmt.Sprint(key, v.At.UnixNano()))
		return value{key, h % 100, v.At.In(zones[h%int64(len(zones))]), quoted("c%x", h), h%2 == 0}
	}
}

// A summary is the accumulator of all aggregations. It does not depend on the order of its values.
type summary struct {
	Count, Sum int64
	Latest     value // without its N
}

func (s *summary) add(v value) { s.merge(&summary{1, v.N, v}) }

func (s *summary) merge(from *summary) {
	if from.Count == 0 {
		return
	}
	if s.Count == 0 {
		s.Latest = latest(from.Latest, from.Latest).owned()
	} else {
		s.Latest = latest(s.Latest, from.Latest).owned()
	}
	s.Count, s.Sum = s.Count+from.Count, s.Sum+from.Sum
}

// latest returns the later of two values, without its N.
func latest(a, b value) value {
	a.N, b.N = 0, 0
	if c := a.At.Compare(b.At); c > 0 || c == 0 && a.String() > b.String() {
		return a
	}
	return b
}

// result makes a value of a summary.
func (s summary) result(key string, at time.Time, more string) value {
	h := hash(s.Latest.String())
	return value{key, s.Sum, at.In(s.Latest.At.Location()), quoted("%d values%s, latest #%x", s.Count, more, h), h%2 == 0}
}

// windowResult makes a value of the result of a window.
func windowResult(key string, start, end time.Time, s summary) value {
	return s.result(key, end.Add(-1), " from "+start.UTC().Format(time.RFC3339Nano))
}

// pairResult makes a value of the result of a join. A side may be nil.
func pairResult(left, right *value, at time.Time) value {
	v := *cmp.Or(left, right)
	var sides [2]int64
	v.N = 0
	for i, side := range []*value{left, right} {
		if side != nil {
			sides[i] = hash(side.String())
			v.N += side.N
		}
	}
	return value{v.Key, v.N, at.In(v.At.Location()), quoted("#%x with #%x", sides[0], sides[1]), (sides[0]+sides[1])%2 == 0}
}

// difference returns the texts of the values that are in a more often than in b.
func difference(a, b []value) (only []string) {
	in := map[string]int{}
	for _, v := range b {
		in[v.String()]++
	}
	for _, v := range a {
		text := v.String()
		if in[text]--; in[text] < 0 {
			only = append(only, text)
		}
	}
	slices.Sort(only)
	return only
}

type raw = json.RawMessage
