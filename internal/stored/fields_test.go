package stored

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
)

// A record reads as it was written, and each of its beginnings is refused.
func TestReader(t *testing.T) {
	whole := AppendText(binary.AppendVarint([]byte{7, 1, 2, 1, 2}, -300), "text")
	for n := range len(whole) + 1 {
		r := Reader{B: whole[:n]}
		got := fmt.Sprintln(r.Byte(), r.LittleEndian(2), r.BigEndian(2), r.Varint(), string(r.Text()))
		if r.Done() != (n == len(whole)) || len(r.B) > 0 || r.Done() && got != "7 513 258 -300 text\n" {
			t.Errorf("%d of %d bytes: read %q, and left %+v", n, len(whole), got, r)
		}
	}
}

func TestCutText(t *testing.T) {
	for _, size := range []int{0, 1, 127, 128} {
		whole := AppendText(nil, strings.Repeat("a", size))
		text, rest, ok := CutText(append(whole, 'b'))
		if !ok || len(text) != size || cap(text) != size || string(rest) != "b" {
			t.Errorf("%d bytes: got %q, %q, %v", size, text, rest, ok)
		}
		if _, _, ok := CutText(whole[:len(whole)-1]); ok {
			t.Errorf("%d bytes: a text that is cut short is read", size)
		}
	}
}
