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
	var c Strings
	for i := range 20_000 { // many share a place
		want := strings.Repeat("x", i%15) + strconv.Itoa(i%3000)
		b := []byte(want)
		got := c.Of(b)
		if clear(b); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	if first := c.Of([]byte("web")); unsafe.StringData(first) != unsafe.StringData(c.Of([]byte("web"))) {
		t.Error("the string was made twice")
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
	reader.Use(new(Strings))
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
		want := value{list(), "name", list()}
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
