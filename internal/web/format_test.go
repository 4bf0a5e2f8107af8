package web

import "testing"

func TestBytesText(t *testing.T) {
	for n, want := range map[int64]string{1023: "1023 B", 1536: "1.5 KiB", 999 << 10: "999 KiB", 1010 << 20: "1010 MiB", 2 << 40: "2 TiB"} {
		if got := bytesText(n); got != want {
			t.Errorf("%d: %s, want %s", n, got, want)
		}
	}
}
