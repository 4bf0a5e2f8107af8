package connect

import (
	"fmt"
	"io"
	"testing"
)

// A replay joins batches of which a part is emitted.
func TestJoinedBatchesKeepTheirRecords(t *testing.T) {
	for taken := range 5 {
		batches := [2]Batch[int, Offset]{{origins: origins{keep: true}}, {origins: origins{keep: true}}}
		for i := range 8 {
			if b := &batches[i/4]; i%3 == 0 {
				b.Reject("", nil, io.EOF, Offset(i))
			} else {
				b.AddRecord(Place{"a:", int64(i)}, fmt.Append(nil, i*i), i, Offset(i))
			}
		}
		b := &batches[0]
		b.taken = taken
		for b.join(&batches[1]); b.taken < len(b.values); b.taken++ {
			if i := b.values[b.taken]; i > 0 {
				if where, raw := b.record(); where != fmt.Sprint("a:", i) || string(raw) != fmt.Sprint(i*i) {
					t.Errorf("after %d, value %d is from %s: %q", taken, i, where, raw)
				}
			}
		}
	}
}
