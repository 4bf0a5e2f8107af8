package keyed

import (
	"hash/maphash"
	"reflect"
	"testing"
)

// Keys that differ only in a byte that the hash leaves out would collide under every seed.
func TestEveryByteIsHashed(t *testing.T) {
	kind := keyKindOf(reflect.TypeFor[string](), maphash.MakeSeed())
	for size := range 18 {
		zeros := probeText(&kind, string(make([]byte, size)))
		for i := range size {
			key := make([]byte, size)
			if key[i] = 1; probeText(&kind, string(key)).hash == zeros.hash {
				t.Errorf("byte %d of %d does not change the hash", i, size)
			}
		}
	}
}
