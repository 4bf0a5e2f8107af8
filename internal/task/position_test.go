package task

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/testkit/must"
)

// table returns a position of so many rows, of which each nth has moved.
func table(dst []byte, rows, nth int) []byte {
	dst = append(dst, stored.Core)
	for i := range rows {
		dst = fmt.Appendf(dst, `{"log":"/var/log/service-%d.log","moved":%v}`, i, i%nth == 0)
	}
	return dst
}

func TestLargePositionsAreStoredSmall(t *testing.T) {
	var last lastOwn
	var restored []byte
	for i, step := range []struct {
		nth  int
		full bool
		most int // bytes
	}{{1 << 30, true, 300_000}, {5000, false, 1000}, {2, false, 300_000}, {2, false, 20}, {3, true, 300_000}, {3, false, 20}} {
		part := last.next(table(last.buffer(), 20_000, step.nth), step.full)
		own, machine, _, err := cutSnapshot(stored.AppendText(stored.AppendText(nil, part), pack(table(nil, 1000, 7))))
		must.Do(t, err)
		restored = must.Get(ownAfter(restored, own))
		if !bytes.Equal(restored, table(nil, 20_000, step.nth)) || !bytes.Equal(machine, table(nil, 1000, 7)) || len(part) > step.most {
			t.Fatalf("snapshot %d has %d bytes, want at most %d, and restores %d", i, len(part), step.most, len(restored))
		}
	}
}

// A spout that logs ahead stores a small position with every few records.
func TestSmallPositionsAreStoredAsChanges(t *testing.T) {
	var last lastOwn
	var restored []byte
	var parts [][]byte
	moved := []int{1 << 30, 19, 18, 18, 17}
	for i, nth := range moved {
		parts = append(parts, last.next(table(last.buffer(), 20, nth), i == 0))
	}
	for i, part := range parts { // no later snapshot has overwritten it
		restored = must.Get(ownAfter(restored, part))
		if want := table(nil, 20, moved[i]); !bytes.Equal(restored, want) || i > 0 && len(part) > len(want)/5 {
			t.Fatalf("snapshot %d has %d bytes, and restores %q", i, len(part), restored)
		}
	}
}

func TestDamagedPackingIsRefused(t *testing.T) {
	whole := pack(table(nil, 20_000, 2))
	for _, damaged := range [][]byte{whole[:len(whole)-1], {stored.Packed, 0}, {stored.Packed, 5, 0xff, 0xff, 0xff, 0xff, 0x07}, {stored.Packed, 2, 9, 0}} {
		if part, err := unpack(damaged); err == nil {
			t.Errorf("%.8x gives %d bytes", damaged, len(part))
		}
	}
}
