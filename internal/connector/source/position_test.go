package source

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/testkit/must"
)

type offset int64

func (o offset) At() int64 { return int64(o) }

func at(o offset) Position { return Position{int64(o), &o} }

func newTable() *table {
	t := &table{positions: reflect.TypeFor[offset]()}
	t.reset()
	return t
}

// Stored positions name the task of each partition, so these results never change.
func TestOwner(t *testing.T) {
	var got []int
	for _, group := range []string{"orders/0", "orders/1", "orders/2", "orders/3", "app.log", "7", "", "x99999999999"} {
		got = append(got, Owner(group, 4))
	}
	if want := []int{2, 3, 0, 1, 3, 0, 1, 1}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	tasks := make([]int, 4)
	for i := range 4000 {
		tasks[Owner(fmt.Sprintf("logs/%d.log", i), 4)]++
	}
	if slices.Min(tasks) < 900 {
		t.Errorf("files by task: %v", tasks)
	}
}

const golden = "706172746974696f6e73312002011005ffffffffffffffffff010400036f6c64036c6f67000004120516013702036e6577036c6f67" +
	"01000000000001300304646f6e6500000100000000013104057175696574000002000000000130"

// A damaged position is refused, where it would else give a table that no reads lead to.
func TestPositionOfNoTable(t *testing.T) {
	type part = partition
	first := &part{name: "a"}
	for name, c := range map[string]struct {
		all  []*part
		want error
	}{
		"a name again, behind its end": {[]*part{{name: "a", ended: true}, {id: 1, name: "a"}}, nil},
		"ids far apart":                {[]*part{first, {id: 1 << 63, name: "b"}, {id: 1<<63 + 1, name: "c"}, {id: 1<<63 + 2, name: "d", after: first}}, nil},
		"a name twice":                 {[]*part{first, {id: 1, name: "a"}}, errPosition},
		"a name that follows itself":   {[]*part{first, {id: 1, name: "a", after: first}}, errPosition},
		"ids that begin again":         {[]*part{{id: math.MaxUint64, name: "b"}, first}, errPosition},
	} {
		stored, read := newTable(), newTable()
		for _, p := range c.all {
			p.at = at(0)
		}
		stored.all, stored.nextID = c.all, c.all[len(c.all)-1].id+1
		if err := read.decode(must.Get(stored.appendPosition(nil, 2)), 2); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestLossIsKeptByARescale(t *testing.T) {
	stored, read := newTable(), newTable()
	stored.notes.lost = "a.log"
	must.Do(t, read.decode(must.Get(stored.appendPosition(nil, 2)), 2))
	var heir kept
	heir.inherit(read.notes)
	heir.inherit(kept{})
	if heir.lost != "a.log" {
		t.Errorf("the notes are %+v", heir)
	}
}

func FuzzPosition(f *testing.F) {
	sample := newTable()
	old := &partition{name: "old", group: "log", at: at(7), base: 2, clock: eventtime.Clock{Next: 9, Last: -3, Leap: 11}}
	sample.add(old)
	sample.add(&partition{id: 2, name: "new", group: "log", after: old, at: at(0)})
	sample.add(&partition{id: 3, name: "done", ended: true, at: at(1)})
	sample.add(&partition{id: 4, name: "quiet", idle: true, at: at(0)})
	sample.listed, sample.atOnce = true, 16
	position := must.Get(sample.appendPosition(nil, 2))
	if got := hex.EncodeToString(position); got != golden {
		f.Errorf("the stored form has changed: %s", got)
	}
	f.Add(position)
	f.Fuzz(func(t *testing.T, data []byte) {
		first, second := newTable(), newTable()
		if err := first.decode(data, 2); err != nil {
			if bytes.Equal(data, position) {
				t.Fatal(err)
			}
			return
		}
		again := must.Get(first.appendPosition(nil, 2))
		must.Do(t, second.decode(again, 2))
		if twice := must.Get(second.appendPosition(nil, 2)); !bytes.Equal(again, twice) || bytes.Equal(data, position) && !bytes.Equal(again, data) {
			t.Errorf("%x became %x, and %x", data, again, twice)
		}
	})
}
