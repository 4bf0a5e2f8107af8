package relation

import (
	"bytes"
	"cmp"
	"database/sql"
	"fmt"
	"maps"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

func random(t *testing.T) *rand.Rand {
	seed := uint64(time.Now().UnixNano())
	t.Log("seed", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

func TestSumOfFloatsIsExact(t *testing.T) {
	r := random(t)
	for range 300 {
		var s sum
		exact, values := new(big.Rat), []float64{math.MaxFloat64, math.MaxFloat64, math.SmallestNonzeroFloat64, math.NaN(), math.Inf(1), math.Inf(-1)}
		for _, f := range values {
			s.add(floating, math.Float64bits(f), 2)
		}
		if got := s.quotient(floating, 1, 53); !math.IsNaN(got) {
			t.Fatalf("with NaN: %v", got)
		}
		for range 20 {
			f, n := math.Ldexp(r.NormFloat64(), r.IntN(200)-100), 1+r.Int64N(5)
			s.add(floating, math.Float64bits(f), n)
			exact.Add(exact, new(big.Rat).Mul(new(big.Rat).SetFloat64(f), big.NewRat(n, 1)))
			stored := reader(s.append(nil))
			s = sum{}
			s.read(&stored)
		}
		for i := len(values) - 1; i >= 0; i-- {
			s.add(floating, math.Float64bits(values[i]), -2)
		}
		for _, n := range []int64{1, 7} {
			if want, _ := new(big.Rat).Quo(exact, big.NewRat(n, 1)).Float64(); s.quotient(floating, n, 53) != want {
				t.Fatalf("divided by %d: got %v, want %v", n, s.quotient(floating, n, 53), want)
			}
		}
	}
}

func TestRunsAddUpToTheirRound(t *testing.T) {
	r := random(t)
	for _, size := range []int{10, 300, runSize} {
		store := state.NewStore()
		h, want := held{bags: must.Get(bag.Open(store, "rounds", 64)), runSize: size}, [2]map[[2]byte]int64{{}, {}}
		for range 2000 {
			round, item, n := r.IntN(2), [2]byte{byte(r.IntN(20)), byte(r.IntN(20))}, 1-2*r.Int64N(2)
			if want[round][item] += n; want[round][item] == 0 {
				delete(want[round], item)
			}
			h.take(operator.RefTo(&Item{item[:1], item[1:], n, int64(1 + round)}))
		}
		for round := h.first(2); round != 0; round = h.first(2) {
			var c changes
			got := map[[2]byte]int64{}
			for h.close(round, &c); c.nextKey(); {
				for c.next() {
					got[[2]byte{c.key[0], c.data[0]}] = c.n
				}
			}
			if h.drop(round); !maps.Equal(got, want[round-1]) {
				t.Errorf("runs of %d bytes, round %d: got %v, want %v", size, round, got, want[round-1])
			}
		}
		if store.Len() != 0 {
			t.Errorf("runs of %d bytes: %d nodes are left", size, store.Len())
		}
	}
}

func TestOrderOfBytesIsThatOfValues(t *testing.T) {
	type value struct {
		Text  string
		Small int8
		Float float32
		At    time.Time
		Pair  [2]uint16
	}
	r := random(t)
	floats := []float64{math.Inf(-1), -2, -1e-30, 0, 1e-30, 3, math.Inf(1)}
	draw := func() value {
		return value{[]string{"", "\x00", "\x00\x01", "\x01", "a", "a\x00", "\xff"}[r.IntN(7)], int8(r.IntN(3) - 1), float32(floats[r.IntN(7)]),
			time.Unix(r.Int64N(3)-1, r.Int64N(2)), [2]uint16{uint16(r.IntN(2)) << 8, uint16(r.IntN(2))}}
	}
	for _, sign := range []int{1, -1} {
		order := must.Get(OrderOf(reflect.TypeFor[value](), sign < 0))
		for range 100_000 {
			a, b := draw(), draw()
			want := cmp.Or(cmp.Compare(a.Text, b.Text), cmp.Compare(a.Small, b.Small), cmp.Compare(a.Float, b.Float), a.At.Compare(b.At),
				cmp.Compare(a.Pair[0], b.Pair[0]), cmp.Compare(a.Pair[1], b.Pair[1]))
			if got := bytes.Compare(order(nil, operator.RefTo(&a)), order(nil, operator.RefTo(&b))); got != sign*want {
				t.Fatalf("%+v and %+v: got %d, want %d", a, b, got, sign*want)
			}
		}
	}
	if orderFloat(math.NaN()) <= orderFloat(math.Inf(1)) || orderFloat(math.Copysign(0, -1)) != orderFloat(0) {
		t.Error("NaN is not the greatest, or the zeros differ")
	}
}

func randomDecimal(r *rand.Rand) decimal.Decimal {
	if r.IntN(20) == 0 {
		return specials[r.IntN(3)]
	}
	d := decimal.New(r.Int64N(41)-20, r.IntN(6)-2)
	if r.IntN(10) == 0 {
		return d.Add(decimal.New(r.Int64N(3)-1, -30))
	}
	return d
}

func TestOrderOfDecimalsAddressesAndNil(t *testing.T) {
	type value struct {
		Price   *decimal.Decimal
		Address netip.Addr
	}
	r := random(t)
	addresses := []string{"", "9.0.0.1", "10.0.0.1", "::1", "::ffff:9.0.0.1", "fe80::1", "fe80::1%a", "fe80::1%ab"}
	draw := func() (v value) {
		v.Address, _ = netip.ParseAddr(addresses[r.IntN(len(addresses))])
		if r.IntN(8) > 0 {
			v.Price = new(randomDecimal(r))
		}
		return v
	}
	order := must.Get(OrderOf(reflect.TypeFor[value](), false))
	for range 50_000 {
		a, b := draw(), draw()
		want := a.Address.Compare(b.Address)
		switch {
		case a.Price != nil && b.Price != nil:
			want = cmp.Or(a.Price.Cmp(*b.Price), want)
		case a.Price != nil:
			want = -1
		case b.Price != nil:
			want = 1
		}
		got := bytes.Compare(order(nil, operator.RefTo(&a)), order(nil, operator.RefTo(&b)))
		if got != want {
			t.Fatalf("%v and %v: got %d, want %d", a, b, got, want)
		}
	}
}

type (
	scaled struct{ digits, scale int }
	cents  struct{ n int64 }
	chain  struct{ Next *chain }
)

func (s scaled) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%de-%d", s.digits, s.scale), nil
}
func (c cents) MarshalText() ([]byte, error) { return fmt.Append(nil, c.n), nil }

func TestPrivateFieldsAreAnOrderOnlyIfPlain(t *testing.T) {
	type plain struct{ day, hour int }
	type stamped struct {
		time.Time
		serial int
	}
	for _, v := range []any{plain{1, 2}, cents{}, stamped{serial: 1}, sql.NullTime{}} {
		_, err := OrderOf(reflect.TypeOf(v), false)
		if err != nil {
			t.Errorf("%T: %v", v, err)
		}
	}
	for _, v := range []any{
		scaled{}, &scaled{}, struct{ S scaled }{}, big.NewInt(1), big.NewRat(1, 2), chain{}, struct{ p *int }{nil},
	} {
		_, err := OrderOf(reflect.TypeOf(v), false)
		if err == nil || !strings.Contains(err.Error(), "order") {
			t.Errorf("%T: got %v", v, err)
		}
	}
}

func TestSumOfDecimalsForgetsWhatLeaves(t *testing.T) {
	r := random(t)
	var present []decimal.Decimal
	var stored reader
	for range 5000 {
		var s decimalSum
		s.read(&stored)
		if r.IntN(8) < len(present) {
			i := r.IntN(len(present))
			s.add(present[i], -2)
			present = slices.Delete(present, i, i+1)
		} else {
			present = append(present, randomDecimal(r))
			s.add(present[len(present)-1], 2)
		}
		var want decimal.Decimal
		for _, d := range present {
			want = want.Add(d).Add(d)
		}
		if s.value() != want {
			t.Fatalf("twice %v: got %v, want %v", present, s.value(), want)
		}
		stored = s.append(nil)
	}
}
