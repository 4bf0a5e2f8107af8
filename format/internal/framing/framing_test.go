package framing

import (
	"fmt"
	"strings"
	"testing"
)

func TestSplit(t *testing.T) {
	var f Delimited
	for _, record := range []string{"", "a\n", strings.Repeat("x", 200)} {
		text := f.AppendRecord(nil, []byte(record))
		for shown := 1; shown < len(text); shown++ {
			if size, _, err := f.Split(text[:shown], false); size != 0 || err != nil {
				t.Fatalf("%d of %d bytes: size %d, %v", shown, len(text), size, err)
			}
			if _, _, err := f.Split(text[:shown], true); !strings.Contains(fmt.Sprint(err), "cut off") {
				t.Fatalf("cut off at %d: %v", shown, err)
			}
		}
		if size, got, err := f.Split(append(text, 9), false); size != len(text) || got == nil || string(got) != record || err != nil {
			t.Errorf("%q: size %d, %q, %v", record, size, got, err)
		}
	}
	for _, length := range []string{"\xff\xff\xff\xff\x7f", strings.Repeat("\xff", 11)} {
		if _, _, err := f.Split([]byte(length), false); !strings.Contains(fmt.Sprint(err), "beyond the limit") {
			t.Errorf("the length %q: %v", length, err)
		}
	}
}

// A record lies within its frame, and more text does not change it.
func FuzzSplit(f *testing.F) {
	for _, text := range []string{"\x00", "\x02ab\x01", "\x81\x00a", "\xff\xff\xff\xff\x7f"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var d Delimited
		size, record, err := d.Split(text, false)
		if err != nil || size == 0 {
			return
		}
		if size > len(text) || !strings.HasSuffix(string(text[:size]), string(record)) {
			t.Fatalf("size %d, record %q", size, record)
		}
		if n, again, err := d.Split(text[:size], true); n != size || string(again) != string(record) || err != nil {
			t.Fatalf("alone it has the size %d, not %d: %v", n, size, err)
		}
	})
}
