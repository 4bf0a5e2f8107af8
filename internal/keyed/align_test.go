package keyed_test

import (
	"sync/atomic"
	"testing"
	"unsafe"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
)

// A hits is aligned to 8 bytes on machines of 32 bits, too.
type hits struct{ n atomic.Int64 }

func (h *hits) MarshalBinary() ([]byte, error) { return []byte{byte(h.n.Load())}, nil }

func (h *hits) UnmarshalBinary(b []byte) error {
	h.n.Store(int64(b[0]))
	return nil
}

// Values are where the type of their entry has them.
func TestAlignedValues(t *testing.T) {
	m := must.Get(state.Open[int, hits](state.NewStore(), "m"))
	for i := range 20 {
		m.Entry(i).n.Add(int64(i))
	}
	for i := range 20 {
		if h := m.Entry(i); h.n.Load() != int64(i) || uintptr(unsafe.Pointer(h))%8 != 0 {
			t.Errorf("entry %d is %d, at %p", i, h.n.Load(), h)
		}
	}
	if at := (*keyed.Map)(m).Inside().ValueOffset; at != keyed.CellSize {
		t.Errorf("the value is at %d in its entry, and not at %d", keyed.CellSize, at)
	}
}
