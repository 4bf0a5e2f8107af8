package keyed_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

var (
	noon  = time.Date(2026, 3, 2, 12, 0, 0, 5, time.UTC)
	tokyo = noon.In(time.FixedZone("", 9*3600))
)

type (
	day     time.Time
	common  struct{ ID int }
	Exposed struct{ ID, More int }
	stamped struct {
		time.Time
		Count  int
		hidden string
	}
	// A versioned has the methods of an embedded field, and replaces them.
	versioned[T any] struct {
		time.Time
		calls func() T
		n     int
	}
	packed struct{ n int }
	level  int // it can be written as text, and not read
)

func (v versioned[T]) MarshalBinary() ([]byte, error) { return []byte(strconv.Itoa(v.n)), nil }
func (v *versioned[T]) UnmarshalBinary(b []byte) (err error) {
	v.n, err = strconv.Atoi(string(b))
	v.calls = nil
	return err
}

func (p packed) MarshalMsgpack() ([]byte, error)  { return msgpack.Marshal(p.n) }
func (p *packed) UnmarshalMsgpack(b []byte) error { return msgpack.Unmarshal(b, &p.n) }
func (l level) MarshalText() ([]byte, error)      { return []byte("level"), nil }

func TestWhatTravelsComesBack(t *testing.T) {
	roundTrip(t, noon, tokyo, time.Time{})
	roundTrip(t, day(noon), day(tokyo))
	roundTrip(t, stamped{tokyo, 3, "h"})
	roundTrip(t, []stamped{{tokyo, 3, "h"}}, nil, []stamped{})
	roundTrip(t, map[time.Time]*time.Time{noon: &tokyo, tokyo: nil}, nil, map[time.Time]*time.Time{})
	roundTrip(t, struct {
		common
		At time.Time
	}{common{1}, tokyo})
	roundTrip(t, map[int]json.RawMessage{1: nil, 2: {}, 3: []byte("{}")})
	roundTrip(t, big.NewInt(-7), nil)
	roundTrip(t, map[netip.Addr]bool{netip.MustParseAddr("::1"): true})
	roundTrip(t, struct {
		At   time.Time
		Call func()   `askback:"-"`
		lock chan int `askback:"-"`
	}{At: tokyo, lock: nil})
}

// These types cannot travel, or not with all their fields.
func TestWhatTheFirstReleaseKeptComesBack(t *testing.T) {
	roundTrip(t, versioned[int]{n: 4})
	roundTrip(t, []versioned[string]{{n: 4}})
	roundTrip(t, packed{3})
	roundTrip(t, map[level][]*packed{2: {{3}, nil}})
	roundTrip(t, nil, new((*int)(nil)), new(new(5)))
	roundTrip(t, nil, new([]int(nil)), &[]int{})
	roundTrip(t, []*[10_000]int{{9999: 1}})
	roundTrip(t, [][][][][][][][][][][][][][][][][][][][][][][][][][][][][][][][][][]time.Time{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{{tokyo}}}}}}}}}}}}}}}}}}}}}}}}}}}}}}}}}})
	type pointing struct {
		*Exposed
		At time.Time
	}
	roundTrip(t, pointing{}, pointing{&Exposed{1, 2}, tokyo})
	roundTrip(t, struct {
		Exposed
		ID *int
	}{Exposed{1, 2}, new(3)})
	roundTrip(t, struct {
		Local  map[string]int `askback:"-"`
		Named  int            `askback:"Local"`
		Größe  int            `msgpack:"size,omitempty"`
		Latest time.Time
	}{map[string]int{"a": 1}, 2, 3, tokyo})
	type cached struct {
		At    time.Time
		Cache []int `msgpack:"-" askback:"transient"`
	}
	if got, err := reread[cached, cached](t, cached{tokyo, []int{1}}); err != nil || !reflect.DeepEqual(got, cached{At: tokyo}) {
		t.Errorf("%v, %v", got, err)
	}
	type sent struct {
		_     codec.Sent
		Value cached
	}
	roundTrip(t, sent{Value: cached{tokyo, []int{1}}})
}

func TestWhatWouldBeLostIsRefused(t *testing.T) {
	type twice struct {
		A *int `msgpack:"B"`
		B int
	}
	if _, err := state.Open[int, twice](state.NewStore(), "m"); !errors.Is(err, state.ErrValue) || !strings.Contains(err.Error(), "twice has two fields of the name B") {
		t.Error(err)
	}
}

// Earlier releases stored keys with pointers. Such a type is refused, and the remedy keeps the state.
func TestPointersAsKeys(t *testing.T) {
	type user struct{ Name string }
	type cached struct {
		Cache map[*user]int `askback:"-"`
	}
	some := map[*user]int{{"a"}: 1}
	for _, under := range []rules.Rules{rules.First, rules.Eighth} {
		if err := reopen[int, int](t, under, 1, some, some); !errors.Is(err, state.ErrKind) || !strings.Contains(err.Error(), "T in place of *T") {
			t.Errorf("rules %d: %v", under, err)
		}
		must.Do(t, reopen[int, int](t, under, 1, some, map[user]int{}))
		if err := reopen[int, int](t, under, 1, map[*user]int{}, some); !errors.Is(err, state.ErrValue) {
			t.Errorf("rules %d, without an entry: %v", under, err)
		}
		must.Do(t, reopen[int, int](t, under, 1, cached{some}, cached{}))
	}
}

func TestATagRenamesAField(t *testing.T) {
	type before struct{ Old int }
	type after struct {
		New int `askback:"Old"`
	}
	if got, err := reread[before, after](t, before{1}); err != nil || got.New != 1 {
		t.Errorf("plain: %v, %v", got, err)
	}
	if got, err := reread[*before, *after](t, &before{1}); err != nil || got.New != 1 {
		t.Errorf("by the codec: %v, %v", got, err)
	}
}

func TestATypeGainsAnEmbeddedTime(t *testing.T) {
	if got, err := reread[struct{ Count int }, stamped](t, struct{ Count int }{3}); err != nil || got != (stamped{Count: 3}) {
		t.Errorf("%v, %v", got, err)
	}
}

// upgrade stores a value under earlier rules, which must write the kind of that time. It goes on from there under the
// latest rules with an increment, and restores the chain.
func upgrade[V any](t *testing.T, kind string, old, read, later V) {
	t.Helper()
	s := (*state.Store)(keyed.NewStore(rules.Second))
	m := must.Get(state.Open[int, V](s.Within("step"), "m"))
	m.Put(1, old)
	m.Put(2, old)
	full := snap(t, s, true)
	if _, sections, _ := keyed.Parse(full); sections[0].Value() != kind {
		t.Errorf("%T is stored as %s, want %s", old, sections[0].Value(), kind)
	}
	s = restore(t, full)
	m = must.Get(state.Open[int, V](s.Within("step"), "m"))
	m.Put(2, later)
	m.Put(3, later)
	m = must.Get(state.Open[int, V](restore(t, full, snap(t, s, false)).Within("step"), "m"))
	for key, want := range []V{read, later, later} {
		if got, _ := m.Get(key + 1); !reflect.DeepEqual(got, want) {
			t.Errorf("entry %d is %s, want %s", key+1, fmt.Sprint(got), fmt.Sprint(want))
		}
	}
}

func TestEarlierKindsGoOn(t *testing.T) {
	upgrade(t, keyed.BinaryName, noon, noon, tokyo)
	upgrade(t, keyed.BinaryName, stamped{noon, 3, "h"}, stamped{Time: noon}, stamped{tokyo, 4, "i"})
	upgrade(t, keyed.MsgpackName, []time.Time{tokyo}, []time.Time{noon}, []time.Time{tokyo})
	upgrade(t, keyed.MsgpackName, map[time.Time]int{noon: 1}, map[time.Time]int{noon: 1}, map[time.Time]int{tokyo: 2})
	upgrade(t, keyed.MsgpackName, []packed{{1}}, []packed{{1}}, []packed{{2}})
	upgrade(t, "{ID:int}", common{1}, common{1}, common{2})
	upgrade(t, keyed.WholeName, day(tokyo), day(tokyo), day(noon))
	type held[T any] struct {
		_     codec.Sent
		Value T
		Met   bool
	}
	upgrade(t, keyed.BinaryName, held[time.Time]{Value: tokyo, Met: true}, held[time.Time]{Value: noon, Met: true}, held[time.Time]{Value: tokyo})
	upgrade(t, keyed.BinaryName, held[common]{Value: common{1}}, held[common]{Value: common{1}}, held[common]{Value: common{2}, Met: true})
}

// BenchmarkKinds writes and reads values by the codec, and as formats 1 and 2 did.
func BenchmarkKinds(b *testing.B) {
	type bid struct {
		Auction, Price int64
		Channel        string
		At             time.Time
	}
	set := map[int64]bool{}
	for i := range int64(10_000) {
		set[i*7919] = true
	}
	for name, v := range map[string]any{"set": &set, "bid": &bid{1, 2, "web", noon}, "bids": &[100]bid{}} {
		t, p := reflect.TypeOf(v).Elem(), reflect.ValueOf(v).UnsafePointer()
		for _, kind := range []keyed.ValueKind{must.Get(keyed.ValueKindOf(t)), keyed.MsgpackKind(t)} {
			data := must.Get(kind.Write(nil, p))
			b.Run(name+"/write/"+kind.Name(), func(b *testing.B) {
				for b.Loop() {
					data = must.Get(kind.Write(data[:0], p))
				}
			})
			b.Run(name+"/read/"+kind.Name(), func(b *testing.B) {
				for b.Loop() {
					if err := kind.Read(data, reflect.New(t).UnsafePointer()); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
