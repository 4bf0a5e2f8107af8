package codec

import (
	"math/rand/v2"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"github.com/askback/askback/tuple"
)

func TestStringsThatComeAgainNeedNoMemory(t *testing.T) {
	c := Strings{Blocks: true}
	for i := range 20_000 { // many share a place
		want := strings.Repeat("x", i%15) + strconv.Itoa(i%3000)
		b := []byte(want)
		got := c.Of(b)
		if clear(b); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	for range admitted {
		c.Of([]byte("web"))
	}
	if first := c.Of([]byte("web")); unsafe.StringData(first) != unsafe.StringData(c.Of([]byte("web"))) {
		t.Error("the string was made twice")
	}
}

func TestValuesOfOneBlockLeaveEachOtherAlone(t *testing.T) {
	c := Strings{Blocks: true}
	var got, want [][]string
	for i := range 10_000 {
		list, copied := c.List(i%6), []string{}
		for k := range list {
			text := strings.Repeat("x", (i+k)%70) + strconv.Itoa(i)
			list[k], copied = c.Of([]byte(text)), append(copied, text)
		}
		got, want = append(got, list), append(want, copied)
		if i > 0 {
			_ = append(got[i-1], "more")
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Error("a later value has changed an earlier one")
	}
}

func TestStringsShareBlocksOnlyIfAsked(t *testing.T) {
	for blocks, want := range map[bool]float64{false: 8, true: 1} {
		c, id, kept := &Strings{Blocks: blocks}, make([]byte, blockSize/8), make([]string, 8)
		if got := testing.AllocsPerRun(100, func() {
			for i := range kept {
				kept[i] = c.Of(id)
			}
		}); got != want {
			t.Errorf("Blocks %v: %v allocations for 8 strings, want %v", blocks, got, want)
		}
	}
}

func TestListsOfStringsComeBack(t *testing.T) {
	type value struct {
		Tags []string
		Name string
		More []string
	}
	form, _ := Exact(reflect.TypeFor[value]())
	tuples, _ := form.Tuples()
	reader, err := form.Bind(tuples.Fields)
	if err != nil {
		t.Fatal(err)
	}
	reader.Use(&Strings{Blocks: true})
	r := rand.New(rand.NewPCG(1, 2))
	list := func() []string {
		if r.IntN(8) == 0 {
			return nil
		}
		all := make([]string, r.IntN(18))
		for i := range all {
			all[i] = strings.Repeat("t", r.IntN(34))
		}
		return all
	}
	for range 1000 {
		want := value{list(), strings.Repeat("n", r.IntN(300)), list()}
		b, _ := form.Write(nil, unsafe.Pointer(&want))
		var scanned, decoded value
		if n := reader.Scan(b[:r.IntN(len(b))], unsafe.Pointer(&scanned), make([]uint32, 1)); n != 0 {
			t.Fatalf("a part of %q was scanned", want)
		}
		n := reader.Scan(b, unsafe.Pointer(&scanned), make([]uint32, 1))
		parsed, _ := tuple.Parse(tuples.Fields, b)
		err := reader.Decode(parsed, unsafe.Pointer(&decoded))
		if clear(b); n != 1 || err != nil || !reflect.DeepEqual(scanned, want) || !reflect.DeepEqual(decoded, want) {
			t.Fatalf("%q was scanned as %q (%d), and decoded as %q (%v)", want, scanned, n, decoded, err)
		}
	}
}
