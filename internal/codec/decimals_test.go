package codec

import (
	"bytes"
	"reflect"
	"testing"
	"unsafe"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/testkit/must"
)

func TestDecimalsKeepTheirScaleButAreOneKey(t *testing.T) {
	type priced struct{ Price decimal.Decimal }
	typ := reflect.TypeFor[priced]()
	keys, err := KeyFor(typ)
	must.Do(t, err)
	values, err := WholeFor(typ)
	must.Do(t, err)
	identity := IdentityFor(typ).Form
	for _, text := range []string{"0.0", "-10.50", "123456789012345678901234567890.10"} {
		short, long := priced{decimal.MustParse(text)}, priced{decimal.MustParse(text + "00")}
		if !bytes.Equal(keys.Append(nil, unsafe.Pointer(&short)), keys.Append(nil, unsafe.Pointer(&long))) {
			t.Errorf("%v and %v are two keys", short, long)
		}
		a, _ := identity.Append(nil, unsafe.Pointer(&short))
		b, _ := identity.Append(nil, unsafe.Pointer(&long))
		if !bytes.Equal(a, b) {
			t.Errorf("%v and %v are distinct", short, long)
		}
		kept, err := values.Append(nil, unsafe.Pointer(&long))
		must.Do(t, err)
		var restored priced
		must.Do(t, values.Decode(kept, unsafe.Pointer(&restored)))
		if restored != long {
			t.Errorf("%v comes back as %v", long, restored)
		}
	}
}

func TestDecimalsAllocateNothing(t *testing.T) {
	c := decimalOf(nil, false)
	price, buf := decimal.MustParse("-1234.50"), make([]byte, 0, 64)
	allocations := testing.AllocsPerRun(10, func() {
		price = price.Mul(decimal.FromInt(3)).Add(decimal.New(5, 1)).Round(2)
		buf, _ = c.write(buf[:0], unsafe.Pointer(&price))
		_, _ = c.read(buf, unsafe.Pointer(&price))
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
