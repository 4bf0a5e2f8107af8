package files

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/connect/files/internal/fsys"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// newYears returns a folder whose tasks may know 8 files, and have read 40.
func newYears(t *testing.T, tasks int) *dropSite {
	s := &dropSite{T: t, dir: t.TempDir(), tasks: tasks}
	s.source = Watch(format.Text(), s.dir).Settle(0)
	s.source.Enrich(func(line *string, at Origin) { *line = strings.TrimPrefix(at.File, s.dir+"/") + ":" + *line })
	s.source.set.Most = 8
	var records []string
	for i := range 40 {
		name := fmt.Sprintf("%d/%02d", i%3, i)
		s.backdate(name, 100*time.Hour-time.Duration(i)*time.Minute)
		records = append(records, name+":"+name)
	}
	s.expect(records...)
	return s
}

// backdate delivers a file of some age, whose text is its name.
func (s *dropSite) backdate(name string, age time.Duration) {
	s.write(".new", name)
	must.Do(s, os.Chtimes(s.path(".new"), time.Time{}, time.Now().Add(-age)))
	s.write(name, "")
	s.rename(".new", name)
}

func TestWatchBeyondItsLimit(t *testing.T) {
	for _, tasks := range []int{1, 2} {
		outside := t.TempDir() // a file that is older than all others is moved in from there
		must.Do(t, os.WriteFile(filepath.Join(outside, "old"), []byte("old"), 0o666))
		must.Do(t, os.Chtimes(filepath.Join(outside, "old"), time.Time{}, time.Now().Add(-300*time.Hour)))
		s := newYears(t, tasks)
		s.backdate("1/late", 200*time.Hour)
		s.expect("1/late:1/late")

		s.h.Checkpoint()
		s.h.Kill("in")
		s.backdate("2/late", 200*time.Hour)
		s.expect("2/late:2/late")

		s.rename("0/00", "2/renamed")
		s.remove("0/03")
		s.expect()
		s.h.Restart()
		s.expect()

		s.deliver("0/06", "again")
		s.expect("0/06:again")

		s.h.Checkpoint()
		s.h.Kill("in")
		s.rename("1/01", "0/zz")
		s.remove("2/02")
		s.rename(filepath.Join("..", filepath.Base(outside), "old"), "2/02-old")
		s.expect("2/02-old:old")

		if must.Get(fsys.StatFile(s.dir)).Born == 0 {
			continue
		}
		s.write("1/04", "in place")
		s.fails("has changed after it was read")
		s.deliver("1/04", "anew")
		s.h.Restart()
		s.expect("1/04:anew")
	}
}

// A file that cannot be read becomes one dead letter. It stays where it is, and a corrected one is read.
func TestWatchGoesPastADamagedFile(t *testing.T) {
	s := &dropSite{T: t, dir: t.TempDir(), h: streamtest.New(t)}
	type order struct{ ID int }
	in := stream.From(s.h.Topology(), "in", Watch(format.CSV[order](), s.dir).Settle(0).Delete())
	got, dead := streamtest.Out(s.h, "out", in), streamtest.Out(s.h, "dead", stream.DeadLetters[[]byte](in))
	whole := string(compressed(t, []byte("id\n1\n")))
	s.write("a.csv.gz", whole[:12])
	s.write("b.csv", "other\n2\n")
	s.write("c.csv", "id\n3\n")
	s.out = streamtest.Out(s.h, "none", stream.Map(in, "text", func(o order) string { return fmt.Sprint(o) }))
	s.holds(".", "a.csv.gz", "b.csv")
	s.h.Kill("in")
	s.write("a.csv.gz", whole)
	s.write("b.csv", "id\n2\n")
	s.holds(".")
	if len(got.Values()) != 3 || len(dead.Values()) != 2 {
		t.Errorf("got %v, and the dead letters %v", got.Values(), dead.Values())
	}
}

func TestReadPolicies(t *testing.T) {
	type order struct{ ID int }
	s := &dropSite{T: t, dir: t.TempDir()}
	s.write("bad.parquet", "PAR1 is all that is right")
	h := streamtest.New(t)
	in := stream.From(h.Topology(), "in", Read(parquet.Format[order](), s.dir))
	streamtest.Out(h, "out", in)
	dead := streamtest.Out(h, "dead", stream.DeadLetters[[]byte](in))
	h.Finish()
	if all := dead.Values(); len(all) != 1 || all[0].ID != s.path("bad.parquet") {
		t.Errorf("the dead letters are %v", all)
	}

	s.remove("bad.parquet")
	s.backdate("old", 48*time.Hour)
	s.write("p", "p")
	s.write("q", "q")
	s.write("r", "r")
	from := Read(format.Text(), s.dir).Since(time.Now().Add(-time.Hour)).SkipLost()
	h = streamtest.New(t)
	got := streamtest.Out(h, "out", stream.From(h.Topology(), "in", from.Enrich(func(*string, Origin) {
		s.remove("q")
	})))
	h.Finish()
	if !slices.Equal(got.Values(), []string{"p", "r"}) {
		t.Errorf("got %q", got.Values())
	}
}

// A folder gives its value only to a record that lacks the column.
func TestFolderColumns(t *testing.T) {
	type sale struct {
		ID      int
		Country *string
		Day     time.Time `json:"dt" csv:"dt,omitzero"`
		Hour    int       `json:",omitzero" csv:",omitzero"`
	}
	for _, c := range []struct {
		format     format.Format[sale]
		name, text string
		want       string
	}{
		{format.JSON[sale](), "country=DE/dt=2026-03-04/hour=15/a", `{"id":1,"x":{"hour":2}}`, "1 DE 2026-03-04 15"},
		{format.JSON[sale](), "country=DE/dt=2026-03-04/hour=15/a", `{"id":1,"country":null,"HOUR" :0}`,
			"1 nil 2026-03-04 0"},
		{format.JSON[sale](), "country=__HIVE_DEFAULT_PARTITION__/hour=NULL/a", `{"id":1}`, "1 nil 0001-01-01 0"},
		{format.CSV[sale](), "country=a%3Db/dt=2026-03-04/hour=15/a", "id\n1\n", "1 a=b 2026-03-04 15"},
		{format.CSV[sale](), "country=DE/dt=2026-03-04/hour=15/a", "id,hour\n1,0\n", "1 DE 2026-03-04 0"},
		{format.CSV[sale](), "country=DE/dt=NULL/hour=NULL/a", "id\n1\n", "1 DE 0001-01-01 0"},
		// As DuckDB, polars and pyarrow write an empty text, and a time with a zone.
		{format.CSV[sale](), "country=/dt=2026-03-04%2004%3A30%3A00%2B00/a", "id,hour\n1,0\n", "1  2026-03-04 0"},
		{format.CSV[sale](), "country=DE/dt=2026-03-04%2010%3A00%3A00.000000+05%3A30/a", "id,hour\n1,0\n",
			"1 DE 2026-03-04 0"},
		{format.CSV[sale](), "country=DE/dt=2026-03-04%2004%3A30%3A00.000000Z/a", "id,hour\n1,0\n",
			"1 DE 2026-03-04 0"},
	} {
		s := &dropSite{T: t, dir: t.TempDir()}
		s.write(c.name, c.text)
		h := streamtest.New(t)
		got := streamtest.Out(h, "out", stream.From(h.Topology(), "in", Read(c.format, s.dir)))
		h.Finish()
		v, country := got.Values()[0], "nil"
		if v.Country != nil {
			country = *v.Country
		}
		if text := fmt.Sprint(v.ID, " ", country, " ", v.Day.Format(time.DateOnly), " ", v.Hour); text != c.want {
			t.Errorf("%s in %s is %s, want %s", c.text, c.name, text, c.want)
		}
	}
}

// A file that is known by name moves to where no round looks. It is not forgotten before that place is listed.
func TestWatchFollowsAFileIntoAnOldFolder(t *testing.T) {
	s := &dropSite{T: t, dir: t.TempDir(), tasks: 1}
	s.source = Watch(format.Text(), s.dir).Settle(0)
	s.source.Enrich(func(line *string, at Origin) { *line = filepath.Base(at.File) + ":" + *line })
	s.source.set.Most, s.source.set.ForgetAfter = 8, 0
	s.write("a/0000", "")
	for i := range 3000 { // three pages of names that are not read
		must.Do(t, os.Link(s.path("a/0000"), s.path(fmt.Sprintf("a/%04d", i+1))))
	}
	s.deliver("new", "1")
	s.expect("new:1")
	s.rename("new", "a/0000-done")
	for range 40 { // each page has its turn
		s.expect()
	}
}
