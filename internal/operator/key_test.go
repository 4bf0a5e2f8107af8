package operator

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/tuple"
)

// Stored state depends on the text and the hash of a key, so each short cut for integers must give the same.
func TestIntegerKeys(t *testing.T) {
	edges := rapid.Custom(func(t *rapid.T) int64 {
		return 1<<rapid.SampledFrom([]int{0, 7, 8, 16, 32, 63}).Draw(t, "bits") + rapid.Int64Range(-2, 1).Draw(t, "beside")
	})
	rapid.Check(t, func(t *rapid.T) {
		keys := rapid.SliceOfN(rapid.OneOf(rapid.Int64(), edges), 1, BatchLen).Draw(t, "keys")
		by := KeyBy(func(n int64) int64 { return n })
		texts, k := by.Keyer().Texts(&Batch{Len: len(keys), first: RefTo(&keys[0]), size: 8}), by.Keyer()
		for i, n := range keys {
			want := wire.AppendInt(nil, n)
			hash, err := k.hash(RefTo(&n))
			if text := k.Text(RefTo(&n)); !bytes.Equal(text, want) || !bytes.Equal(texts[i], want) || hash != tuple.Hash(want) || err != nil {
				t.Fatalf("key %d is %x, in a batch %x, with hash %x, %v; want %x with %x", n, text, texts[i], hash, err, want, tuple.Hash(want))
			}
		}
	})
}
