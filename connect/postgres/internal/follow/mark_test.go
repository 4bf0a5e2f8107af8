package follow

import (
	"reflect"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

func TestMarkOfRelease03(t *testing.T) {
	table := &source{
		Target: &Target{Step: "t", Fields: []Field{{Column: "v", Name: "V", Type: reflect.TypeFor[string]()}}},
		relation: relation{
			OID: 16390, Kind: "p", Membership: "730 16400", Key: []string{"id"},
			Parts: []part{{OID: 16390}, {OID: 16395, File: 16395, Attach: "728"}},
			Columns: []column{
				{Name: "id", Number: 1, Type: "23 -1 0", Version: "727"},
				{Name: "v", Number: 2, Type: "16384 -1 0", Version: "727", Inner: "16386a", Labels: []label{{OID: 16386}}},
			},
		},
		read: []string{"v", "id"},
	}
	var was mark
	must.Do(t, was.UnmarshalText([]byte("J2Ijax0X9VY3qZGrAAAAAAAAAAAAAAAFAg")))
	if was.Step != table.id() || was.From != 5 || was.Stage != copied || was.Empty {
		t.Errorf("it is read as %+v", was)
	}
	if !table.continues(was, table.mark()) {
		t.Error("an unchanged table is copied again")
	}
	table.Parts[1].File++
	if table.continues(was, table.mark()) {
		t.Error("a truncated partition goes unnoticed")
	}
}

func TestLabelsOfAnArray(t *testing.T) {
	renamed := label{Text: "new", origin: origin{XID: 9, Age: 50_000_000}}
	e := enumOf(column{Array: true, Labels: []label{{Text: "a"}, {Text: `b, "\`}, {Text: ""}, renamed}})
	for text, want := range map[string]bool{
		`{}`: true, `{{a,NULL},{"",a}}`: true, `[0:1]={"b, \"\\",a}`: true,
		`{a,b}`: false, `{"NULL"}`: false, `{"",b}`: false, `{new}`: false,
	} {
		if e.has([]byte(text), 8) != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}

func TestSlotThatAnUpgradeHasKept(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*reader, *slot)
		want   bool
	}{
		"kept":           {func(*reader, *slot) {}, true},
		"older tables":   {func(r *reader, _ *slot) { r.at.Plan.Next = 801 }, false},
		"release 0.3":    {func(r *reader, _ *slot) { r.at.Plan.Next = 0 }, false},
		"other database": {func(r *reader, _ *slot) { r.server.Database++ }, false},
		"other file":     {func(r *reader, _ *slot) { r.tables[0].File++ }, false},
		"being read":     {func(_ *reader, s *slot) { s.PID = 1 }, false},
		"shorter log":    {func(_ *reader, s *slot) { s.Confirmed = 1 }, false},
	} {
		table := &source{Target: &Target{Step: "t"}}
		r := &reader{tables: []*source{table}}
		r.at = Position{LSN: 5, Plan: &plan{Next: 750, Marks: []mark{table.mark()}}}
		s := slot{There: true, Here: true, Confirmed: 9}
		c.change(r, &s)
		if r.kept(s, upgrade{Next: 900, Tables: 100}) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}
